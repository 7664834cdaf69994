#!/bin/sh
# Kills the static pods that know old addresses, and copies etcd's data. The kubelet cannot do that: it stops no pod until it has reached an API server.
# Arguments: etcd's data directory, or nothing for no copy; and the name of the copy in it.
. ../lib/flush.sh
. ../lib/kill-in-pods.sh
. ../lib/remove-tree.sh
data=$1
copy=$data/$2
umask 077

if [ -n "$data" ]; then
  remove "$copy/unfinished" || exit 1
  needed=$(du -sk -- "$data/member" | cut -f 1)
  free=$(df -Pk -- "$data" | awk 'NR == 2 { print $4 }')
  # etcd needs space for two more files of its log.
  [ "$free" -gt $((needed + 131072)) ] || {
    echo "$data has $((free / 1024)) MiB free, and needs $((needed / 1024 + 128)) MiB for a copy of etcd's data" >&2
    exit 1
  }
fi
# etcd's log survives a kill just as it survives a power failure.
kill_in_pods "$own_static" etcd kube-apiserver kube-controller kube-scheduler kube-vip haproxy keepalived
[ -n "$data" ] || exit 0
mkdir -p -- "$copy" && cp -a --reflink=auto -- "$data/member" "$copy/unfinished" || exit 1
flush "$copy"/unfinished/*/* "$copy"/unfinished/* && remove "$copy/member" && mv -T -- "$copy/unfinished" "$copy/member" && flush "$copy" "$data"
