#!/bin/sh
# Unpins the images that keelson has pinned, except those that are named and those that a container uses. Arguments: containerd's socket, then image names.
socket=$1
shift
client() {
  ctr --address "$socket" -n k8s.io "$@"
}
pinned=$(client images ls -q 'labels."keelson.dev/pinned"==true') || exit
for image in $pinned; do
  case " $* " in *" $image "*) continue ;; esac
  users=$(client containers ls -q "image==\"$image\"") || exit
  [ -n "$users" ] || client images label "$image" io.cri-containerd.pinned= keelson.dev/pinned= >/dev/null || exit
done
