#!/bin/sh
# Moves the data that a restore has set aside into an encrypted archive. The data stays unless all of the archive is on the disk.
# Arguments: etcd's data directory, the archive, then the recipients of age.
. ../lib/flush.sh
. ../lib/remove-tree.sh
data=$1
archive=$2
shift 2
for recipient do
  set -- "$@" -r "$recipient"
  shift
done
umask 077
cd -- "$data" 2>/dev/null || exit 0
# The data may be gone already, or a part of it, after an interrupted attempt. Each attempt has another archive.
ls -d .etcd-before-* >/dev/null 2>&1 || exit 0
folder=$(dirname -- "$archive")
mkdir -p -- "$folder" || exit 1
needed=$(du -skc .etcd-before-* | awk 'END { print $1 }')
free=$(df -Pk -- "$folder" | awk 'NR == 2 { print $4 }')
[ "$free" -gt $((needed + 262144)) ] || {
  echo "$folder has $((free / 1024)) MiB of free space, and the data takes $((needed / 1024)) MiB" >&2
  exit 1
}
partial=$archive.partial
# The pipe has only the exit code of age.
{ tar -cf - .etcd-before-* || : >"$partial.torn"; } | age "$@" >"$partial" &&
  [ ! -e "$partial.torn" ] && flush "$partial" && mv -- "$partial" "$archive" && flush "$folder" || {
  rm -f -- "$partial" "$partial.torn"
  exit 1
}
for entry in "$data"/.etcd-before-*; do
  remove "$entry" || exit 1
done
flush "$data"
echo "$archive"
