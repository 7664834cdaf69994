#!/bin/sh
# Pins those of the named images that containerd has. With `only`, also unpins all others that keelson has pinned, unless a container uses them.
# Arguments: containerd's socket, `only` or `also`, then image names.
socket=$1
mode=$2
shift 2
client() {
  ctr --address "$socket" -n k8s.io "$@"
}
pinned=$(client images ls -q 'labels."keelson.dev/pinned"==true') || exit
# An image that somebody else has pinned does not get keelson's label, so keelson never unpins it.
safe=$(client images ls -q 'labels."io.cri-containerd.pinned"==pinned') || exit
for image in $(client images ls -q); do
  case " $* " in *" $image "*) ;; *) continue ;; esac
  printf '%s\n' "$safe" | grep -qxF -e "$image" ||
    client images label "$image" io.cri-containerd.pinned=pinned keelson.dev/pinned=true >/dev/null || exit
done
[ "$mode" = only ] || exit 0
for image in $pinned; do
  case " $* " in *" $image "*) continue ;; esac
  users=$(client containers ls -q "image==\"$image\"") || exit
  [ -n "$users" ] || client images label "$image" io.cri-containerd.pinned= keelson.dev/pinned= >/dev/null || exit
done
