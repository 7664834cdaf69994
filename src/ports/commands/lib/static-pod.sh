# shellcheck shell=sh
# Functions that wait until a static pod has terminated.
. ./own-processes.sh

# find_pod NAME looks for a process with this name in a static pod. It sets `$pid` to the process and `$cgroup` to the pod's cgroup, which is empty if none is
# found.
find_pod() {
  own_cgroups
  pid=
  cgroup=
  for process in /proc/[0-9]*; do
    read -r name <"$process/comm" && [ "$name" = "$1" ] || continue
    cgroup=$(sed -nE "s#^[0-9]+:(memory|name=systemd|):($own_static)/.*#\\2#p" "$process/cgroup" | head -n 1)
    pid=${process#/proc/}
    [ -z "$cgroup" ] || return 0
  done 2>/dev/null
}

has_cgroup() {
  for root in /sys/fs/cgroup/memory /sys/fs/cgroup/systemd /sys/fs/cgroup; do
    [ ! -d "$root$cgroup" ] || return 0
  done
  return 1
}

# let_go ROUND waits until the kubelet has cleaned up the pod from find_pod. It polls in rounds of 30 ms, kills the process in round ROUND (0 means never), and
# gives up 30 s later. If the wait times out or returns too early, the only harm is that the new pod is delayed by the kubelet's back-off.
#
# The function waits for the pod's cgroup to disappear. The kubelet's pod worker removes the cgroup last, up to 1 s after the process has exited. But the
# kubelet's periodic cleanup (every 2 s) may remove it earlier, so the function always waits at least 1 s after the process has exited.
let_go() {
  [ -n "$cgroup" ] || return 0
  round=0
  gone=0
  while [ $round -lt $(($1 + 1000)) ]; do
    round=$((round + 1))
    [ -d "/proc/$pid" ] || gone=$((gone + 1))
    [ $round -ne "$1" ] || kill -KILL "$pid" 2>/dev/null
    [ $gone -lt 34 ] || has_cgroup || break
    sleep 0.03
  done
  sleep 0.1
}
