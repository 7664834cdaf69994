#!/bin/sh
# Deletes keelson's own files from the machine, except those of the lock. This is the last command of a reset.
# Arguments: the machine's record, the folder of the lock, then paths whose file systems are flushed.
. ../lib/remove-tree.sh
record=$1
state=$2
shift 2
records=$(dirname -- "$record")
for entry in "$records"/* "$records"/.[!.]*; do
  [ "$entry" = "$record" ] || remove "$entry" || exit 1
done
for entry in "$state"/* "$state"/.[!.]*; do
  case ${entry##*/} in
    # The lock's files stay: writes of an earlier lock holder must still be refused, and the fencing wrapper is using these files right now.
    fence | lock | last | .flock) ;;
    *) remove "$entry" || exit 1 ;;
  esac
done
for path in /etc "$state" "$@"; do
  [ ! -d "$path" ] || sync -f -- "$path" || exit 1
done
rm -f -- "$record" &&
  { [ ! -d "$records" ] || [ -L "$records" ] || rmdir -- "$records"; } &&
  sync -f -- /etc
