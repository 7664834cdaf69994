#!/bin/sh
# Copies a member's data, and starts a temporary single-member etcd on the copy.
# Arguments: containerd's socket, etcd's image, its data directory, the folder of its certificates, the URL to serve, the name of the copy beside the data, and
# the id of the cluster.
. ../lib/remove-tree.sh
. ../lib/newest-aside.sh
. ../lib/founding.sh
socket=$1
image=$2
data=$3
pki=$4
url=$5
copy=$data/$6
cluster=$7
umask 077

# Prefers the data that an interrupted restore has set aside. The member's current data is used instead if it exists and does not come from that restore.
newest_aside "$data" "$cluster" member/wal
from=$data
if [ -n "$aside" ]; then
  [ -d "$data/member/wal" ] && [ ! -e "$data/member/.restored-instead-of-$cluster" ] || from=$aside
fi
end_founding
forget
remove "$copy" || exit 1
mkdir -p /run/keelson
# The script prints `none` if there is no data. The member may have lost its data before an interrupted restore.
[ -d "$from/member/wal" ] || {
  mkdir -- "$copy" && echo none
  exit
}
needed=$(du -sk -- "$from/member" | cut -f 1)
free=$(df -Pk -- "$data" | awk 'NR == 2 { print $4 }')
[ "$free" -gt $((needed + 65536)) ] || {
  echo "$data has $((free / 1024)) MiB of room, and a copy of etcd's data takes $((needed / 1024)) MiB" >&2
  exit 1
}
mkdir -- "$copy" && cp -a --reflink=auto -- "$from/member" "$copy/member" || {
  remove "$copy"
  exit 1
}
client run --detach --net-host --log-uri "file://$founding_log" --mount "$(mount_of "$data" rw)" --mount "$(mount_of "$pki" ro)" "$image" "$container" \
  etcd --name survivor --data-dir "$copy" --force-new-cluster --listen-client-urls "$url" --advertise-client-urls "$url" \
  --listen-peer-urls "unix://$copy/peer" --client-cert-auth --trusted-ca-file "$pki/ca.crt" --cert-file "$pki/server.crt" \
  --key-file "$pki/server.key" >&2
