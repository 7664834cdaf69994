#!/bin/sh
# Removes partly transferred files and the kept copies of a damaged kubelet.conf, and then those of keelson's own folders that are empty.
# Arguments: the number of folders with half-sent files, these folders, then keelson's own folders.
count=$1
shift
while [ "$count" -gt 0 ]; do
  count=$((count - 1))
  folder=$1
  shift
  [ -d "$folder" ] && [ ! -L "$folder" ] || continue
  for file in "$folder"/.keelson-* "$folder"/kubelet.conf.damaged*; do
    [ ! -f "$file" ] || rm -f -- "$file" || exit 1
  done
done
for folder do
  [ -d "$folder" ] && [ ! -L "$folder" ] || continue
  # A folder that is a mount point stays. Failures are ignored here.
  mountpoint -q -- "$folder" || rmdir --ignore-fail-on-non-empty -- "$folder"
done
exit 0
