#!/bin/sh
# Written by keelson.
# Backs up etcd. By hand:
#   systemctl start keelson-backup         makes a backup now
#   /etc/keelson/backup/job list           lists the backups on the targets: target, name, bytes
#   /etc/keelson/backup/job get NAME FILE  fetches one
#
# A timer starts it on every machine with a member. A lock in etcd lets them take turns. Each keeps its backup in /var/lib/keelson/backup/kept, and the
# first one also sends it to the targets.
# keelson also runs `list` and `get` on the operator's computer, in a folder of its own.
set -u
umask 077
here=${KEELSON_BACKUP:-/etc/keelson/backup}
state=${KEELSON_BACKUP:-/var/lib/keelson/backup}
# ssh splits this option at blanks, and replaces what follows a percent sign.
known=\"$(printf %s "$state/known_hosts" | sed 's/[\\"]/\\&/g; s/%/%%/g')\"
work=$state/work
# shellcheck source=/dev/null
. "$here/settings"
# These are the settings.
: "${needs?}" "${cluster?}" "${cluster_uid?}" "${etcd_cluster_id?}" "${kubernetes_version?}" "${member?}" "${socket?}"
: "${keep_last?}" "${keep_daily?}" "${keep_weekly?}"
. ./reasons.sh
. ./etcd-tools.sh
. ./backup-names.sh
. ./backup-targets.sh
. ./backup-ssh.sh
. ./backup-s3.sh
. ./backup-folder.sh
. ./backup-sending.sh
. ./backup-kept.sh

# --- The backup itself

# NAME RECORD. Stores a record for keelson status.
remember() {
  printf '%s\n' "$2" >"$state/.$1" && mv "$state/.$1" "$state/$1"
}

fail() {
  remember failed.json "{\"at\":\"$(now)\",\"why\":\"$1\"}"
  echo "$1" >&2
  rm -rf "$work"
  exit 1
}

# Takes the lock in etcd, which starts this program once more, as `locked`.
run() {
  began=$(date +%s)
  # This file says that `locked` has begun.
  rm -rf "$work" "$state/.began"
  mkdir -p "$work"
  for program in age $needs; do
    command -v "$program" >/dev/null || fail "$program is missing on this machine"
  done
  open_tools /run/keelson/backup || fail "$(why)"
  status=$(etcdctl endpoint status -w json 2>"$work/why") || fail "etcd does not answer: $(why)"
  # The leader has the most to do. So another member gets the lock before it.
  if [ "$(number leader "$status")" = "$(number member_id "$status")" ]; then
    sleep 5
  fi
  for attempt in 1 2 3; do
    etcdctl lock --ttl 60 keelson/locks/backup "$0" locked "$began" 2>"$work/why.lock"
    code=$?
    if [ -e "$state/.began" ] || [ "$attempt" -eq 3 ]; then
      break
    fi
    # etcd gives no lock while it elects a leader.
    sleep 5
  done
  if [ ! -e "$state/.began" ]; then
    cp "$work/why.lock" "$work/why"
    fail "etcd gives no lock: $(why)"
  fi
  rm -rf "$work"
  exit "$code"
}

# BEGAN, in seconds since 1970. Runs while this machine has the lock.
locked() {
  : >"$state/.began"
  last_record=$(etcdctl get --print-value-only keelson/backup 2>/dev/null)
  if stands_for_this_one "$1" "$(number ended "$last_record")"; then
    remember last.json "$last_record"
    rm -f "$state/failed.json"
    make_own
    exit 0
  fi
  make_own
  # Without targets, the backup has arrived.
  [ -n "$(targets)" ] || : >"$work/sent"
  send
}

make_own() {
  prove
  pack
  keep
}

# BEGAN ENDED. Whether another machine was at work when this one began. Then the targets have its backup, and need no second one.
stands_for_this_one() {
  [ -n "$2" ] || return 1
  [ "$2" -ge "$1" ] || return 1
  # A time that is still to come was written by a clock that was ahead.
  [ "$2" -le $(($(date +%s) + 300)) ]
}

# Takes a snapshot, and proves it: an etcd that only this program reaches gets the restored data, and must have the same hash as the cluster at this revision.
prove() {
  status=$(etcdctl endpoint status -w json 2>"$work/why") || fail "etcd does not answer: $(why)"
  version=$(printf %s "$status" | sed 's/.*"version":"\([0-9.]*\)".*/\1/')
  find_etcdutl
  check_space
  for attempt in 1 2 3; do
    rm -rf "$work/etcd.db" "$work/proof"
    at=$(now)
    etcdctl snapshot save "$work/etcd.db" >/dev/null 2>"$work/why" || fail "etcd gives no snapshot: $(why)"
    found=$("$etcdutl" snapshot status "$work/etcd.db" -w json 2>"$work/why") ||
      fail "the snapshot cannot be read: $(why)"
    revision=$(number revision "$found")
    # This fails when etcd has been compacted beyond the revision.
    hash_of_member=$(etcdctl endpoint hashkv --rev "$revision" -w json 2>"$work/why") || continue
    restore
    # etcd may have been compacted since the snapshot. It has another hash then.
    if [ "$(number compact_revision "$hash_of_member")" != "$(number compact_revision "$hash_of_restored")" ]; then
      continue
    fi
    if [ "$(number hash "$hash_of_member")" != "$(number hash "$hash_of_restored")" ]; then
      fail 'a restored snapshot differs from etcd: this member has other data than it gives, or its disk is bad'
    fi
    ! is_outvoted || fail 'the data of this member differs from that of the others'
    return
  done
  fail "etcd was compacted during each of $attempt snapshots"
}

# Whether most members agree on another hash than this member's. A member applies no write while it hashes, so the others are spared a large database.
is_outvoted() {
  [ "$(number dbSizeInUse "$status")" -le 2147483648 ] || return 1
  etcdctl endpoint hashkv --cluster --rev "$revision" -w json 2>/dev/null | tr '{' '\n' |
    grep "\"compact_revision\":$(number compact_revision "$hash_of_member")[,}]" | grep -o '"hash":[0-9]*' | sort | uniq -c |
    awk -v own="\"hash\":$(number hash "$hash_of_member")" '{ all += $1 } $2 != own && $1 > most { most = $1 } END { exit !(most > 1 && most * 2 > all) }'
}

# Sets $etcdutl. The images that Kubernetes built itself lack it. The etcdctl of 3.5 has the same commands, and 3.6 needs a further image.
find_etcdutl() {
  etcdutl=$tools/usr/local/bin/etcdutl
  [ ! -x "$etcdutl" ] || return 0
  case $version in
    3.5.*) etcdutl=$tools/usr/local/bin/etcdctl ;;
    *)
      further=$(sed -n 's/^ *image: *//p' "$manifest" | head -n 1 | sed 's/@.*//; s/:[^:/]*$//'):3.6.5-0
      # `release_tools` finds this mount by its name.
      mkdir -p "$tools-further"
      ctr --address "$socket" -n k8s.io images mount "$further" "$tools-further" >/dev/null 2>"$work/why" ||
        fail "the image of etcd has no etcdutl, and the image $further cannot be opened: $(why)"
      etcdutl=$tools-further/usr/local/bin/etcdutl
      ;;
  esac
}

# Puts the hash of the restored data into $hash_of_restored.
restore() {
  # etcd requires an advertised URL. This one is a placeholder: the temporary etcd listens only on Unix sockets.
  peer=http://127.0.0.1:1
  "$etcdutl" snapshot restore "$work/etcd.db" \
    --data-dir "$work/proof" \
    --name proof \
    --initial-cluster "proof=$peer" \
    --initial-advertise-peer-urls "$peer" >/dev/null 2>"$work/why" || fail "the snapshot cannot be restored: $(why)"
  "$tools/usr/local/bin/etcd" \
    --data-dir "$work/proof" \
    --name proof \
    --listen-client-urls "unix://$work/client" \
    --advertise-client-urls "$peer" \
    --listen-peer-urls "unix://$work/peer" \
    --initial-cluster "proof=$peer" \
    --initial-advertise-peer-urls "$peer" >"$work/proof.log" 2>&1 &
  pid=$!
  tries=0
  until hash_of_restored=$(ask_restored endpoint hashkv --rev "$revision" -w json 2>"$work/why"); do
    tries=$((tries + 1))
    if [ $tries -ge 300 ] || ! kill -0 $pid 2>/dev/null; then
      kill $pid 2>/dev/null
      fail "an etcd with the restored data does not start: $(why)"
    fi
    sleep 1
  done
  kill $pid
  wait $pid
  rm -rf "$work/proof"
}

# Runs in a subshell, because these settings are not for the member.
ask_restored() (
  unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  export ETCDCTL_ENDPOINTS="unix://$work/client"
  etcdctl "$@"
)

# Gives a look at the targets a folder of its own, so that it does not disturb a backup that is being made.
aside() {
  work=$(mktemp -d) || exit 1
  arriving=
  trap 'rm -rf "$work" ${arriving:+"$arriving"}' EXIT
  trap 'exit 143' HUP INT TERM
}

# NAME FILE NUMBER. sftp splits paths and expands patterns in them, so the download gets a plain name in the directory of the file.
fetch() {
  case $2 in
    /*) wanted=$2 ;;
    *) wanted=$PWD/$2 ;;
  esac
  cd "${wanted%/*}/" && get "$1" ".keelson-download-$$" "$3" && mv "$PWD/.keelson-download-$$" "$wanted"
}

case ${1:-} in
  run)
    ask_own_member
    run
    ;;
  locked)
    ask_own_member
    locked "$2"
    ;;
  list)
    aside
    list_all
    ;;
  get)
    aside
    fetch "$2" "$3" "${4:-}"
    ;;
  # Tells which of the names on standard input no rule keeps.
  outdated) outdated ;;
  *)
    sed -n '3,6s/^# *//p' "$0"
    exit 2
    ;;
esac
