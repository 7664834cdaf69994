#!/bin/sh
# Puts back the manifests that an interrupted command has removed. The script must exit at the first failure, so that the next boot runs it again.
# Arguments: the folder of systemd's units, containerd's socket if a member may still run in its bootstrap container, then FROM TO for each manifest.
umask 077
units=$1
socket=$2
unfinished=$0
shift 2
. ../lib/unfinished.sh
. ../lib/founding.sh
. ../lib/place-manifest.sh
if [ -n "$socket" ]; then
  founders
  if [ -n "$pids" ]; then
    end_founding
    forget
  fi
fi
while [ $# -gt 0 ]; do
  # An existing manifest is never overwritten.
  [ -e "$2" ] || [ ! -f "$1" ] || place "$1" "$2" || exit 1
  shift 2
done
end_unfinished
