#!/bin/sh
# Runs `kubeadm init` with the configuration on stdin, and stops it early if the API server is in a crash loop.
# Arguments: passed on to kubeadm.
. ../lib/kubeadm-config.sh
. ../lib/kubeadm-files.sh
remove_empty_files || exit 1
kubeadm "$@" --config "$config" 2>&1 &
init=$!

newest_log() {
  # shellcheck disable=SC2012
  ls -t /var/log/pods/kube-system_kube-apiserver-*/kube-apiserver/*.log 2>/dev/null | head -n 1
}

# Stops kubeadm when the kubelet has started the API server five times, which takes over a minute and means that the server keeps crashing. kubeadm itself would
# wait for four minutes. The output of `sleep` is redirected, so that a leftover `sleep` does not keep the script's output open.
watch_server() {
  last=$(newest_log)
  starts=0
  while sleep 1 >/dev/null 2>&1; do
    log=$(newest_log)
    if [ "$log" != "$last" ]; then
      last=$log
      starts=$((starts + 1))
    fi
    if [ $starts -ge 5 ]; then
      echo 'keelson: kube-apiserver ends again and again; kubeadm need not wait for it'
      kill "$init"
      exit
    fi
  done
}

# The trap is removed while the subshell starts. A subshell that still has its parent's trap would ignore an early `kill`.
trap - TERM
(watch_server) &
watcher=$!
end_by_signals
wait "$init"
code=$?
kill "$watcher" 2>/dev/null
sync_kubeadm_files
exit $code
