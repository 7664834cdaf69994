#!/bin/sh
# Kills the processes of all pods. Fails if any of them still runs after 10 s.
# Argument: containerd's socket.
. ../lib/end-slices.sh
own_cgroups || exit 1
tries=0
while pod_processes "$1"; [ -n "$pids" ]; do
  [ $tries -lt 100 ] || {
    echo "these processes of pods do not end:$pids" >&2
    exit 70
  }
  # shellcheck disable=SC2086
  kill -KILL $pids 2>/dev/null
  sleep 0.1
  tries=$((tries + 1))
done
end_slices
exit 0
