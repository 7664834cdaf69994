#!/bin/sh
# Stops the kubelet, the pods and containerd. Pods that outlast their time are left to end-pods.sh.
# Argument: containerd's socket.
. ../lib/deadline.sh
. ../lib/own-processes.sh

stop() {
  systemctl unmask "$1" 2>/dev/null
  systemctl stop "$1" || ! systemctl is-active --quiet "$1" || exit 1
  systemctl reset-failed "$1" 2>/dev/null
}

stop kubelet.service
pod_processes "$1"
# shellcheck disable=SC2086
[ -z "$pids" ] || { kill -TERM $pids; kill -CONT $pids; } 2>/dev/null
set_deadline 30
while pod_processes "$1"; [ -n "$pids" ] && ! is_late; do sleep 1; done
stop containerd.service
exit 0
