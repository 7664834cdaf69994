#!/bin/sh
# Stops the pods on the pod network, and removes that network from the machine. The kubelet starts the pods again on the next network, as after a reboot.
# Arguments: containerd's socket, whose traces to remove (flannel, cilium or none), and whether flannel's pod installed its plug-in (yes or no).
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
socket=$1
network=$2
. ../lib/remove-tree.sh
. ../lib/remove-rules.sh
. ../lib/remove-policy-rules.sh
. ../lib/remove-flannel.sh
. ../lib/remove-cilium.sh

client() {
  ctr --address "$socket" -n k8s.io "$@"
}

# outside ID|PID... prints those containers that run outside the host's network.
outside() {
  for task do
    namespace=$(readlink "/proc/${task#*|}/ns/net") && [ "$namespace" != "$host_network" ] && echo "$task"
  done 2>/dev/null
}

# stop SECONDS FLAGS... signals the containers in `$tasks`, and fails if some still run after that time.
stop() {
  left=$1
  shift
  for task in $tasks; do client tasks kill "$@" "${task%|*}" 2>/dev/null; done
  # shellcheck disable=SC2086
  while tasks=$(outside $tasks); [ -n "$tasks" ]; do
    [ "$left" -gt 0 ] || return 1
    left=$((left - 1))
    sleep 1
  done
}

# running IDS prints the containers on the pod network, except those with these ids.
running() {
  listed=$(client tasks ls) || return 1
  # shellcheck disable=SC2046
  outside $(printf '%s\n' "$listed" | but=$1 awk 'NR > 1 && $3 != "STOPPED" && !index(ENVIRON["but"], $1) { print $1 "|" $2 }')
  return 0
}

host_network=$(readlink /proc/1/ns/net) && client version >/dev/null || exit 1
# The CNI file goes first, so that no pod returns to the old network. The pause lets containerd notice, and finish the pods that it is starting.
case $network in
  flannel) rm -f -- /etc/cni/net.d/10-flannel.conflist || exit 1 ;;
  cilium) rm -f -- /etc/cni/net.d/05-cilium.conflist || exit 1 ;;
esac
sleep 3
# The sandboxes go last, because containers that share the pod's processes die with theirs.
sandboxes=$(client containers ls -q 'labels."io.cri-containerd.kind"==sandbox') && tasks=$(running "$sandboxes") || exit 1
stop 30 -s TERM
tasks=$(running '') || exit 1
stop 30 -a -s KILL || {
  echo "these containers do not end: $(printf '%s' "$tasks" | tr '\n' ' ')" >&2
  exit 70
}
case $network in
  flannel) remove_policy_rules && remove_rules flannel yes && remove_flannel "$3" ;;
  cilium) remove_cilium ;;
esac
exit 0
