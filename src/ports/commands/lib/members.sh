# shellcheck shell=sh
. ./own-processes.sh

# members FOLDER sets `$pids` to the etcd processes that use FOLDER as their data directory, including those in containers and services.
members() {
  pids=
  for process in /proc/[0-9]*; do
    read -r name <"$process/comm" && [ "$name" = etcd ] || continue
    grep -qsxzF -e "--data-dir=$1" -e "ETCD_DATA_DIR=$1" "$process/cmdline" "$process/environ" && has_folder "$process" "$1" && pids="$pids ${process#/proc/}"
  done 2>/dev/null
}

# no_member_in FOLDER exits the script with 70 if an etcd uses the folder.
no_member_in() {
  members "$1"
  [ -n "$pids" ] || return 0
  echo "etcd (process$pids) uses $1" >&2
  exit 70
}
