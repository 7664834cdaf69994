# shellcheck shell=sh
# Functions for the commands that delete the state of containerd and the kubelet.
. ./remove-tree.sh
. ./own-processes.sh

# end_shims SOCKET kills the shims of a stopped containerd, which keep running without it, and what is left of their pods.
end_shims() {
  for process in /proc/[0-9]*; do
    is_shim "$process" "$1" && kill -KILL "${process#/proc/}"
  done 2>/dev/null
  tries=0
  while pod_processes "$1"; [ -n "$pids" ] && [ $tries -lt 50 ]; do
    # shellcheck disable=SC2086
    kill -KILL $pids 2>/dev/null
    sleep 0.1
    tries=$((tries + 1))
  done
}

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
    kubelet/config.yaml | kubelet/instance-config.yaml | kubelet/kubeadm-flags.env | kubelet/*.damaged | kubelet/*.damaged.~*~) ;;
    # These are the logs of pods, named NAMESPACE_NAME_UID, and the links to them.
    pods/*_*_????????????????????????????????*) ;;
    containers/*_*_*.log) ;;
    *) return 1 ;;
  esac
}

# unmount_left FOLDER unmounts the left mounts, the deepest first, and sets `$real` to the folder with its links resolved.
unmount_left() {
  real=$(readlink -f -- "$1") || exit 1
  left_mounts "$1" "$real" | sort -r | while read -r point; do
    point=$(printf %b "$point")
    umount -- "$point" || umount -l -- "$point"
  done 2>/dev/null
}
