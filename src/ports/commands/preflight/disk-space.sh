#!/bin/sh
# Prints the mount point, the free space and the free inodes of each path's file system.
# Arguments: paths.
for path do
  found=$path
  while [ ! -e "$found" ]; do
    found=$(dirname -- "$found")
  done
  # For root, a folder is unwritable only if its file system is mounted read-only.
  if [ -w "$found" ]; then access=rw; else access=ro; fi
  printf '%s|%s|%s|%s\n' "$path" "$(stat -c %m -- "$found")" $access "$(stat -f -c '%T|%S|%b|%a|%c|%d' -- "$found")"
done
