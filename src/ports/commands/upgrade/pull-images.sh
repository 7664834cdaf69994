#!/bin/sh
# Pulls the images that containerd does not have yet.
# Arguments: containerd's socket, then images.
. ../lib/proxy.sh
. ../lib/pull-image.sh
socket=$1
shift
for image do
  ! ctr --address "$socket" --namespace k8s.io images ls -q "name==$image" | grep -qxF -e "$image" || continue
  said=$(pull_image "$socket" "$image") || {
    printf '%s: %s\n' "$image" "$(printf %s "$said" | tail -n 1 | cut -c 1-500)" >&2
    exit 71
  }
done
