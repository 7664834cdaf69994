#!/bin/sh
# Kills containers that read addresses only at their start. The kubelet starts them again.
# Arguments: the server that kube-proxy's kubeconfig must name first, or nothing; then the names of processes.
. ../lib/kill-in-pods.sh
server=$1
shift

is_stale() {
  [ -n "$server" ] && grep -LsF -e "$server" /var/lib/kubelet/pods/*/volumes/kubernetes.io~configmap/kube-proxy/kubeconfig.conf | grep -q .
}

# A kubelet updates volumes when it starts, and otherwise only about once a minute.
! is_stale || systemctl restart kubelet.service || exit 1
seconds=0
while is_stale && [ $seconds -lt 150 ]; do
  sleep 1
  seconds=$((seconds + 1))
done
kill_in_pods "$own_pods" "$@"
