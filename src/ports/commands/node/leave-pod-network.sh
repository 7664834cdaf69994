#!/bin/sh
# Stops the pods on the pod network, and removes that network from the machine. The kubelet starts the pods again on the next network, as after a reboot.
# Arguments: containerd's socket, whose traces to remove (flannel, cilium or none), whether flannel's pod installed its plug-in (yes or no), and the longest
# grace period in seconds.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
socket=$1
network=$2
longest=$4
. ../lib/deadline.sh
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

# recorded KEY PATTERN prints the value of a key in the JSON of `$metadata`, if it matches the pattern.
recorded() {
  printf '%s\n' "$metadata" | sed -n "s/.*\"$1\":\"\($2\)\".*/\1/p"
}

# ask_to_stop ID sends a container its stop signal, and sets `deadline` to the end of its pod's grace period. `ctr tasks kill` does not know the signal of a
# pod's container. Both values are in the record of containerd's CRI plug-in: `Metadata` in internal/cri/store/container of containerd.
ask_to_stop() {
  metadata=$(client containers info "$1" | sed -n '/"io.cri-containerd.container.metadata": {/,/}/s/^ *"value": "\(.*\)".*/\1/p' | base64 -d)
  signal=$(recorded StopSignal '[A-Za-z0-9+-]*')
  grace=$(recorded io.kubernetes.pod.terminationGracePeriod '[0-9]*')
  client tasks kill -s "${signal:-TERM}" "$1" || client tasks kill -s TERM "$1"
  # The kubelet, too, gives each container at least 2 s.
  [ "${grace:=30}" -ge 2 ] || grace=2
  [ "$grace" -le "$longest" ] || grace=$longest
  set_deadline "$grace"
} 2>/dev/null

# await ID|PID waits until a container has ended, or `deadline` has passed.
await() {
  while [ -n "$(outside "$1")" ] && ! is_late; do sleep 1; done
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
asked=
for task in $tasks; do
  ask_to_stop "${task%|*}"
  asked="$asked $deadline@$task"
done
for one in $asked; do
  deadline=${one%%@*}
  await "${one#*@}"
done
tasks=$(running '') || exit 1
for task in $tasks; do client tasks kill -a -s KILL "${task%|*}" 2>/dev/null; done
set_deadline 30
for one in $tasks; do await "$one"; done
# shellcheck disable=SC2086
tasks=$(outside $tasks)
[ -z "$tasks" ] || {
  echo "these containers do not end: $(printf '%s' "$tasks" | tr '\n' ' ')" >&2
  exit 70
}
case $network in
  flannel) remove_policy_rules && remove_rules flannel yes && remove_flannel "$3" ;;
  cilium) remove_cilium ;;
esac
exit 0
