#!/bin/sh
# Deletes the state folders of containerd and the kubelet.
# Arguments: containerd's socket if containerd is stopped permanently (otherwise empty), then the folders.
. ../lib/node-state.sh
[ -z "$1" ] || end_shims "$1"
shift

for given do
  [ -d "$given" ] || continue
  unmount_left "$given"
  if [ ! -L "$given" ]; then
    remove "$given" || exit 1
    continue
  fi
  # A folder behind a symbolic link belongs to the user. So only the entries of the kubelet, kubeadm and containerd are removed from it.
  vacant "$real" || exit 1
  for entry in "$real"/* "$real"/.[!.]*; do
    [ -e "$entry" ] || [ -L "$entry" ] || continue
    if is_of_program "${given##*/}/${entry##*/}"; then
      remove "$entry" || exit 1
    else
      printf 'kept|%s\n' "$entry"
    fi
  done
done
