#!/bin/sh
# Copies a member's data, and starts a temporary single-member etcd on the copy.
# Arguments: containerd's socket, etcd's image, its data directory, the folder of its certificates, the URL to serve, the name of the copy beside the data, and
# the id of the cluster. Two more arguments make it read the database without the WAL: the image that restores, and etcdutl or etcdctl.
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
tool_image=$8
tool=$9
umask 077

# Prefers the data that an interrupted restore has set aside. The member's current data is used instead if it exists and does not come from that restore.
newest_aside "$data" "$cluster" member/wal
from=$data
if [ -n "$aside" ]; then
  [ -d "$data/member/wal" ] && [ ! -e "$data/member/.restored-instead-of-$cluster" ] || from=$aside
fi
end_founding
forget
# The directory exists even if all else fails, because it tells keelson that this member has been tried.
remove "$copy" && mkdir -p -- "$copy" /run/keelson && : >"$founding_log" || exit 1
if [ -z "$tool" ]; then
  # The script prints `none` if there is no data. The member may have lost its data before an interrupted restore.
  [ -d "$from/member/wal" ] || {
    echo none
    exit
  }
  source=$from/member copies=1
else
  source=$from/member/snap/db copies=2
fi
size=$(du -sk -- "$source") || exit 1
needed=$((${size%%[!0-9]*} * copies))
free=$(df -Pk -- "$data" | awk 'NR == 2 { print $4 }')
[ "$free" -gt $((needed + 65536)) ] || {
  echo "$data has $((free / 1024)) MiB of free space, and a copy of etcd's data needs $((needed / 1024 + 64)) MiB" >&2
  exit 1
}

# Makes a member with an empty WAL from the copied database. A database that is no snapshot has no hash at its end.
from_database() {
  client run --rm --mount "$(mount_of "$data" rw)" "$tool_image" "$container" \
    "$tool" snapshot restore "$copy/db" --skip-hash-check --data-dir "$copy/new" </dev/null >&2 &&
    mv -- "$copy/new/member" "$copy/member" && rm -- "$copy/db"
}

cp -a --reflink=auto -- "$source" "$copy/" && { [ -z "$tool" ] || from_database; } || {
  forget
  remove "$copy"/*
  exit 1
}
client run --detach --net-host --log-uri "file://$founding_log" --mount "$(mount_of "$data" rw)" --mount "$(mount_of "$pki" ro)" "$image" "$container" \
  etcd --name survivor --data-dir "$copy" --force-new-cluster --listen-client-urls "$url" --advertise-client-urls "$url" \
  --listen-peer-urls "unix://$copy/peer" --client-cert-auth --trusted-ca-file "$pki/ca.crt" --cert-file "$pki/server.crt" \
  --key-file "$pki/server.key" >&2
