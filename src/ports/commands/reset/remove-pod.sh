#!/bin/sh
# Removes the containers of pods. For etcd's pod, it also removes the kubelet's folder and logs of the pod.
# Arguments: containerd's socket, the filter for the containers, and whose pods these are: etcd or all.
. ../lib/remove-tree.sh
socket=$1
filter=$2
whose=$3

client() {
  ctr --connect-timeout 3s --address "$socket" -n k8s.io "$@" 2>/dev/null
}

# remove_container ID kills a container, and removes it with its network namespace, its sandbox and its files.
remove_container() {
  for namespace in $(client containers info "$1" | grep -o '/run/netns/cni-[0-9A-Za-z-]*' | sort -u); do
    umount -- "$namespace" 2>/dev/null
    rm -f -- "$namespace"
  done
  client tasks kill -a -s KILL "$1"
  client tasks rm -f "$1" >/dev/null
  memory=/run/containerd/io.containerd.grpc.v1.cri/sandboxes/$1/shm
  ! mountpoint -q "$memory" || umount "$memory"
  client sandboxes rm -f "$1" >/dev/null
  client containers rm "$1" >/dev/null
  for kind in containers sandboxes; do
    for root in /run /var/lib; do
      remove "$root/containerd/io.containerd.grpc.v1.cri/$kind/$1"
    done
  done
}

if command -v ctr >/dev/null && [ -S "$socket" ] && client version >/dev/null; then
  for container in $(client containers ls -q "$filter") keelson-founding; do
    remove_container "$container"
  done
  left=$(client containers ls -q "$filter")
  [ -z "$left" ] || {
    printf 'containers of pods remain:\n%s\n' "$left" >&2
    exit 71
  }
fi
[ "$whose" = etcd ] || exit 0
for pod in /var/lib/kubelet/pods/*; do
  case ${pod##*/} in
    # A uid with dashes is not a static pod. Such pods are skipped, because they may also have a container called etcd.
    *-*) ;;
    *) [ ! -d "$pod/containers/etcd" ] || remove "$pod" || exit 1 ;;
  esac
done
remove /run/keelson/founding.log /var/log/containers/etcd-*_kube-system_etcd-*.log /var/log/pods/kube-system_etcd-*
