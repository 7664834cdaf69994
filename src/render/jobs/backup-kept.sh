# shellcheck shell=sh disable=SC2034,SC2154 # it shares variables with the program that takes it in

# --- The backups that this machine keeps, and the disk space that the job may use. etcd's data is often on the same disk.

kept=$state/kept
# These limits hold for backups with a wrong date, too.
MOST_KEPT=8
MOST_PERCENT_OF_DISK=10

# Keeps the backup $backup_name. A series of applies displaces the newest backups, so the last ones of earlier days stay as well.
keep() {
  # dd flushes the file. A link then gives the name to all of it at once, and needs no further space.
  {
    dd if=/dev/null of="$work/$backup_name" conv=notrunc,fsync status=none && mkdir -p "$kept" && ln -f "$work/$backup_name" "$kept/"
  } 2>"$work/why" || fail "the backup cannot be stored in $kept: $(why)"
  (
    keep_last=4 keep_daily=3 keep_weekly=0
    kept_names | outdated
  ) | while read -r old_kept; do rm -f "$kept/$old_kept"; done
  while is_over_limit; do
    drop_oldest "$backup_name" || break
  done
}

# Prints the names of the kept backups, the oldest first.
kept_names() {
  for one_kept in "$kept"/*.backup; do
    [ ! -f "$one_kept" ] || printf '%s\n' "${one_kept##*/}"
  done
}

# The backups never take more space than they leave free.
is_over_limit() {
  kept_kib=$(du -sk "$kept" | cut -f 1)
  [ "$(kept_names | wc -l)" -gt $MOST_KEPT ] ||
    [ "$kept_kib" -gt $(($(disk_kib 2) * MOST_PERCENT_OF_DISK / 100)) ] ||
    [ "$kept_kib" -gt "$(disk_kib 4)" ]
}

# NAME. Removes the oldest backup other than this one. Fails if there is none.
drop_oldest() {
  oldest=$(kept_names | grep -Fxv -e "$1" | head -n 1)
  [ -n "$oldest" ] && rm "$kept/$oldest"
}

# COLUMN. Prints the size (2) or the free space (4) of the disk.
disk_kib() {
  df -Pk "$work" | awk -v column="$1" 'NR == 2 { print $column }'
}

# The snapshot, the restored data and the encrypted backup need two and a half times the size of the database. 256 MiB more stay free for etcd's log.
check_space() {
  needed_kib=$(($(number dbSize "$status") * 5 / 2 / 1024 + 65536 + 262144))
  free_kib=$(disk_kib 4)
  if [ "$free_kib" -lt "$needed_kib" ]; then
    fail "$state needs $((needed_kib / 1024)) MiB for a moment, and has $((free_kib / 1024)) MiB"
  fi
}
