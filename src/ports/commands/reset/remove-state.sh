#!/bin/sh
# Deletes the state folders of containerd and the kubelet.
# Arguments: containerd's socket if containerd is stopped permanently (otherwise empty), then the folders.
. ../lib/remove-tree.sh
. ../lib/own-processes.sh
socket=$1
shift

if [ -n "$socket" ]; then
  # The shims are killed, because they keep running after their containerd has exited.
  for process in /proc/[0-9]*; do
    is_shim "$process" "$socket" && kill -KILL "${process#/proc/}"
  done 2>/dev/null
  tries=0
  while pod_processes "$socket"; [ -n "$pids" ] && [ $tries -lt 50 ]; do
    # shellcheck disable=SC2086
    kill -KILL $pids 2>/dev/null
    sleep 0.1
    tries=$((tries + 1))
  done
fi

# left_mounts PATH REAL prints the mounts that containers and the kubelet have left in a folder. REAL is PATH with its links resolved. The mounts are the root
# file systems and shared memory of containers, and the volumes of pods. Volumes may be disks or host folders, which must not be emptied. All other mounts
# belong to others, and are not printed.
left_mounts() {
  for place in "$2"/io.containerd.* "$2/tmpmounts"; do
    mounts_in "$place" '^(overlay|tmpfs|nsfs)$'
  done
  case $1 in
    */kubelet)
      mounts_in "$2/pods"
      mounts_in "$2/plugins"
      ;;
  esac
}

# is_of_program FOLDER/NAME succeeds if the entry NAME in a folder called FOLDER belongs to the kubelet, kubeadm or containerd.
is_of_program() {
  case $1 in
    containerd/io.containerd.* | containerd/tmpmounts) ;;
    kubelet/pods | kubelet/pods-api | kubelet/pod-resources | kubelet/plugins | kubelet/plugins_registry) ;;
    kubelet/device-plugins | kubelet/pki | kubelet/checkpoints | kubelet/image_manager) ;;
    kubelet/*_manager_state | kubelet/*_pods_state | kubelet/dra_health_state | kubelet/graceful_node_shutdown_state) ;;
    kubelet/config.yaml | kubelet/instance-config.yaml | kubelet/kubeadm-flags.env) ;;
    # These are the logs of pods, named NAMESPACE_NAME_UID, and the links to them.
    pods/*_*_????????????????????????????????*) ;;
    containers/*_*_*.log) ;;
    *) return 1 ;;
  esac
}

for given do
  [ -d "$given" ] || continue
  real=$(readlink -f -- "$given") || exit 1
  # The deepest mounts are unmounted first.
  left_mounts "$given" "$real" | sort -r | while read -r point; do
    point=$(printf %b "$point")
    umount -- "$point" || umount -l -- "$point"
  done 2>/dev/null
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
