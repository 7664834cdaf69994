#!/bin/sh
# Removes the manifest of a control plane component, and waits until its process has exited.
# Arguments: the manifest, and the name of the component's process.
. ../lib/flush.sh
. ../lib/static-pod.sh
target=$1
component=$2
find_pod "$component"
rm -f -- "$target"
[ ! -d "${target%/*}" ] || flush "${target%/*}"
let_go 10
[ -z "$cgroup" ] || [ ! -d "/proc/$pid" ] || {
  echo "$component (process $pid) does not end" >&2
  exit 1
}
