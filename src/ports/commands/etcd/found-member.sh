#!/bin/sh
# Starts an etcd member in the bootstrap container, without the kubelet.
# Arguments: containerd's socket, etcd's image, its data directory, the folder of its certificates, then etcd's own command line.
. ../lib/founding.sh
. ../lib/proxy.sh
. ../lib/pull-image.sh
socket=$1
image=$2
data=$3
pki=$4
shift 4
umask 077

# Starts the container. If that fails, `$why` contains the error message.
start() {
  : >"$founding_log"
  why=$(client run --detach --net-host --log-uri "file://$founding_log" --mount "$(mount_of "$data" rw)" --mount "$(mount_of "$pki" ro)" "$image" "$container" "$@" 2>&1)
}

end_founding
mkdir -p /run/keelson
# The first attempt is made without any checks, because each check would take as long as the start. Usually the image exists, and no old container is left.
start "$@" && exit 0
forget
start "$@" && exit 0
forget
if ! client images ls -q "name==$image" | grep -qxF -e "$image"; then
  said=$(pull_image "$socket" "$image") || {
    echo "containerd has no image $image, and cannot pull it: $(printf %s "$said" | tail -n 1 | cut -c 1-500)" >&2
    exit 71
  }
  start "$@" && exit 0
  forget
fi
printf '%s\n' "$why" >&2
exit 1
