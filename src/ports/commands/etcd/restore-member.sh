#!/bin/sh
# Creates a member's data from a snapshot.
# Arguments: containerd's socket, the image that restores, etcd's data directory, the snapshot, the member's name and URL, the new cluster's token, the number by which the
# revision is raised, the id of the cluster that the data replaces (or nothing), all members, the token of the restore (or nothing), and etcdutl or etcdctl.
. ../lib/flush.sh
. ../lib/remove-tree.sh
. ../lib/founding.sh
. ../lib/restore-snapshot.sh
socket=$1
image=$2
data=$3
snapshot=$4
member=$5
url=$6
cluster_token=$7
bump=$8
former=$9
all=${10}
token=${11}
tool=${12}
new=$data/.etcd-restored
umask 077
if [ -n "$token" ]; then
  # Another container name is used, because the member keeps running during the restore, and may be in the bootstrap container.
  container=$container-data
else
  end_founding
fi
forget
remove "$new"* || exit 1
restore_snapshot client run --rm --mount "$(mount_of "$data" rw)" --mount "$(mount_of "${snapshot%/*}" ro)" "$image" "$container" </dev/null >&2 || {
  code=$?
  forget
  remove "$new" "${snapshot%/*}"
  exit $code
}
[ -d "$new/member/wal" ] || {
  echo "$tool has made no data" >&2
  exit 1
}
[ -z "$former" ] || printf %s "$token" >"$new/member/.restored-instead-of-$former" || exit 1
# If a restore token is given, the member is still running. So the new data is placed beside the member's data instead of replacing it.
target=$data/member
[ -z "$token" ] || target=$data/.etcd-restored-$token
# The data gets its final name only when it is complete.
sync -f -- "$new" && mv -T -- "$new/member" "$target" && flush "$data" && remove "$new" "${snapshot%/*}"
