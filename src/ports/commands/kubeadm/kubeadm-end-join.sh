#!/bin/sh
# Runs the second part of a control plane's `kubeadm join`.
# Arguments: three for kubeadm, then the address of the machine's API server.
. ../lib/kubeadm-config.sh
. ../lib/kubeadm-files.sh
. ../lib/server-ready.sh

# Restarts the kubelet as soon as the machine's API server is ready. The kubelet requests its certificate from that server, and backs off for 2, 4, 8 and 16 s
# while the server starts. The restart resets the back-off, so the kubelet sends its request at once. Containers keep running.
restart_kubelet_in_time() {
  tries=0
  while [ $tries -lt 400 ]; do
    tries=$((tries + 1))
    if server_is_ready "$1"; then exec systemctl restart kubelet.service; fi
    sleep 0.3
  done
}

# The trap is removed while the subshell starts. A subshell that still has its parent's trap would ignore an early `kill`.
trap - TERM
(restart_kubelet_in_time "$4") >/dev/null 2>&1 &
watcher=$!
end_by_signals
kubeadm "$1" "$2" "$3" --config "$config" 2>&1
code=$?
kill "$watcher" 2>/dev/null
sync_kubeadm_files
exit $code
