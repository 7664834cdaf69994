#!/bin/sh
# Prints `replayed` if the member would replay v2 requests at its next start. etcd 3.5 writes such requests into its log, and etcd 3.7 panics when it reads one.
# A member replays its log from its newest Raft snapshot on. No v2 request follows a snapshot whose cluster version is 3.6 or later.
# Arguments: DATA_DIR
LC_ALL=C
export LC_ALL
member=$1/member
grep -qas -e '/0/members/[0-9a-f]*/attributes' -e '/0/version' -- "$member"/wal/*.wal || exit 0
# The names of snapshots sort by their age.
for file in "$member"/snap/*.snap; do
  newest=$file
done
grep -qas '"Path":"/0/version"[^}]*"Value":"3\.[6-9]' -- "$newest" || echo replayed
