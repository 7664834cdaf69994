# shellcheck shell=sh disable=SC2034,SC2154 # it shares variables with the program that takes it in

# --- Makes a backup of the proven snapshot $work/etcd.db, and sends it to all targets
#
# The program that sources this tells of the snapshot: when it was made ($at), by which $member, of which $version of etcd, and its $revision. $last_record is
# what etcd knows of the backup before. The functions `remember` and `fail`, and `etcdctl put`, differ between programs, too.

now() {
  date -u +%Y-%m-%dT%H:%M:%SZ
}

# Encrypts the snapshot together with a description. Puts the name of the backup into $backup_name.
pack() {
  backup_name=$cluster-$(now_in_names)$ending
  {
    printf '{"keelson":"backup","version":1'
    printf ',"cluster":"%s"' "$cluster"
    printf ',"clusterUid":"%s"' "$cluster_uid"
    printf ',"etcdClusterId":"%s"' "$etcd_cluster_id"
    printf ',"createdAt":"%s"' "$at"
    printf ',"member":"%s"' "$member"
    printf ',"etcdVersion":"%s"' "$version"
    printf ',"kubernetesVersion":"%s"' "$kubernetes_version"
    [ ! -s "$here/keys.json" ] || printf ',"keys":%s' "$(cat "$here/keys.json")"
    printf ',"revision":"%s"}\n' "$revision"
  } >"$work/backup.json"
  cp "$here/cluster.yaml" "$work/cluster.yaml"
  set -- backup.json cluster.yaml
  # These are the files that cluster.yaml names, and the sealed vault. An etcd of pods has neither.
  for part in files.json vault.age; do
    [ -e "$here/$part" ] || continue
    cp "$here/$part" "$work/$part"
    set -- "$@" "$part"
  done
  {
    # The pipe has only the exit code of age.
    tar --format=ustar --owner=0 --group=0 -C "$work" -cf - "$@" etcd.db 2>"$work/why" || : >"$work/torn"
  } | age -R "$here/recipients" -o "$work/$backup_name" 2>"$work/why.age" || {
    cp "$work/why.age" "$work/why"
    fail "the backup cannot be encrypted: $(why)"
  }
  if [ -e "$work/torn" ]; then
    fail "the backup cannot be written: $(why)"
  fi
  rm "$work/etcd.db"
}

# Puts the backup on every target, and then removes there what no rule keeps.
send() {
  bytes=$(bytes_of "$work/$backup_name")
  old=$(last_old)
  old_until=${old%% *}
  old_name=${old#* }
  # Ten minutes, and as long as 2 Mbit/s take.
  limit=$((600 + bytes / 250000))
  at_once send_one >"$work/results"
  record=$(
    printf '{"ended":%s' "$(date +%s)"
    printf ',"at":"%s"' "$at"
    printf ',"name":"%s"' "$backup_name"
    printf ',"member":"%s"' "$member"
    printf ',"revision":"%s"' "$revision"
    printf ',"bytes":%s' "$bytes"
    # Each result begins with a comma.
    printf ',"targets":[%s]' "$(cut -c 2- "$work/results")"
    if [ -n "$old_name" ]; then
      printf ',"old":"%s"' "$old_name"
    fi
    printf '}'
  )
  if [ ! -e "$work/sent" ]; then
    remember failed.json "$(printf %s "$record" | sed 's/^{/{"why":"no target has taken it",/')"
    exit 1
  fi
  remember last.json "$record"
  rm -f "$state/failed.json"
  etcdctl put keelson/backup "$record" >/dev/null
  limit=120
  at_once clear_one
  exit 0
}

# Prints the time and the name of the last backup that this cluster has made under a name without its uid, by the records in etcd and on this machine.
last_old() {
  {
    printf '%s\n' "${last_record:-}"
    cat "$state/last.json" 2>/dev/null
  } |
    # A record names such a backup as `old`, or is the record of that backup itself.
    sed -n -e 's/.*"old":"\([^"]*\)".*/\1/p' -e t -e 's/.*"name":"\([^"]*\)".*/\1/p' |
    whose |
    sed -n 's/^old //p' |
    sort |
    tail -n 1
}

# Sends the backup to one target, and finds out what is outdated there. Prints the result as a part of the record.
send_one() {
  if ! "put_$kind" "$work_of_all/$backup_name" "$backup_name"; then
    reason=$(why)
    reason=${reason:-it does not say why}
    printf ',{"target":"%s","ok":false,"why":"%s"}' "$label" "$reason"
    echo "$label: $reason" >&2
    return
  fi
  : >"$work_of_all/sent"
  limit=120
  if "list_$kind" >"$work/listed"; then
    judged <"$work/listed" >"$work/judged"
  fi
  printf ',{"target":"%s","ok":true' "$label"
  ahead=$(sed -n 's/^ahead //p' "$work/judged" 2>/dev/null | head -n 1)
  if [ -n "$ahead" ]; then
    printf ',"ahead":"%s"' "$ahead"
  fi
  printf '}'
}

# Removes what is outdated on one target. A failure does not matter: an account that may only write keeps everything.
clear_one() {
  sed -n 's/^outdated //p' "$work/judged" >"$work/outdated" 2>/dev/null
  if [ -s "$work/outdated" ]; then
    "drop_$kind" <"$work/outdated" >/dev/null
  fi
}
