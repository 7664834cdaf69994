#!/bin/sh
# Imports an image archive into the kubelet's namespace, and pins the image. Arguments: containerd's socket, the image's name, and the archive.
socket=$1
name=$2
archive=$3
images() {
  ctr --address "$socket" -n k8s.io images "$@"
}
# A worker that awaits its upgrade may run an old containerd. --local exists since 1.7, and --sync-fs since 2.1.
known=$(images import --help) || exit
set -- --digests=false
case $known in *--local*) set -- "$@" --local ;; esac
case $known in
  *--sync-fs*) images import "$@" --sync-fs "$archive" ;;
  *) images import "$@" "$archive" && sync ;;
esac || exit
images label "$name" io.cri-containerd.pinned=pinned keelson.dev/pinned=true >/dev/null
