#!/bin/sh
# Prints `version|VERSION` for the containerd that answers, and `failed|PLUGIN` for each plug-in for the kubelet that it could not load.
# Argument: containerd's socket. Prints nothing while containerd does not answer.
plugins=$(ctr --address "$1" plugins ls 2>/dev/null) || exit 0
ctr --address "$1" version 2>/dev/null | awk '/^Server/ { server = 1 } server && $1 == "Version:" { sub(/^v/, "", $2); print "version|" $2 }'
printf '%s\n' "$plugins" | awk '/cri/ && $NF == "error" { print "failed|" $1 "." $2 }'
