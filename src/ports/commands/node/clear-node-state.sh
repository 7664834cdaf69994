#!/bin/sh
# Deletes the state of containerd and the kubelet, and nothing else in their folders.
# Argument: containerd's socket.
. ../lib/node-state.sh
end_shims "$1"

# folder_of KEY DEFAULT prints a folder of containerd. A damaged containerd cannot tell it, so its file is asked next.
folder_of() {
  given=$({ containerd config dump || cat /etc/containerd/config.toml; } 2>/dev/null |
    sed -n "/^ *\[/q; s/^ *$1 *= *[\"']\(\/.*\)[\"'].*/\1/p")
  printf '%s\n' "${given:-$2}"
}

for folder in "$(folder_of state /run/containerd)" "$(folder_of root /var/lib/containerd)"; do
  [ -d "$folder" ] || continue
  unmount_left "$folder"
  remove "$folder"/io.containerd.* "$folder/tmpmounts" || exit 1
done
remove /run/containerd/runc/k8s.io || exit 1

kubelet=/var/lib/kubelet
[ -d $kubelet ] || exit 0
unmount_left $kubelet
for entry in "$kubelet"/*; do
  case ${entry##*/} in
    # Volumes and their drivers keep data in the first two, and users in the third. The kubelet starts with the others.
    pods | plugins | checkpoints | config.yaml | instance-config.yaml | kubeadm-flags.env) ;;
    *) ! is_of_program "kubelet/${entry##*/}" || remove "$entry" || exit 1 ;;
  esac
done
# The kubelet fills these volumes from the API. It finds the others again, as after a reboot.
for pod in "$kubelet"/pods/*/; do
  remove "${pod}containers" "${pod}etc-hosts" "${pod}plugins" "${pod}volume-subpaths" || exit 1
  for kind in configmap downward-api projected secret; do
    remove "${pod}volumes/kubernetes.io~$kind" || exit 1
  done
done
