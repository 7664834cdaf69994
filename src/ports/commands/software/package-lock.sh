#!/bin/sh
# Prints `PID|NAME|FILE` for the first process that holds one of the lock files.
# Arguments: lock files.
for file do
  inode=$(stat -c %i -- "$file" 2>/dev/null) || continue
  while read -r _ kind _ _ process at _; do
    case $kind:$at in
      POSIX:*:"$inode") ;;
      *) continue ;;
    esac
    for opened in "/proc/$process/fd/"*; do
      [ "$opened" -ef "$file" ] || continue
      printf '%s|%s|%s\n' "$process" "$(cat "/proc/$process/comm")" "$file"
      exit 0
    done
  done </proc/locks
done
exit 0
