#!/bin/sh
# Prints a line for each etcd process that shares the data directory with this machine (see etcd.ts for the output).
# Argument: etcd's data directory.
. ../lib/own-processes.sh

# encode FILE sets `$encoded` to the file's content in base64. If the process has exited in the meantime, it sets `$gone`.
encode() {
  encoded=$(base64 -w0 "$1") || {
    [ ! -e "$process" ] || exit 74
    gone=yes
  }
}

for process in /proc/[0-9]*; do
  # An unexpanded pattern means that /proc cannot be read, because /proc always lists at least this shell.
  [ "$process" != '/proc/[0-9]*' ] || exit 74
  { read -r name <"$process/comm"; } 2>/dev/null && [ "$name" = etcd ] || continue
  has_folder "$process" "$1"
  case $? in
    0) ;;
    1) continue ;;
    *)
      [ ! -e "$process" ] || exit 74
      continue
      ;;
  esac
  gone=
  encode "$process/cmdline"
  arguments=$encoded
  encode "$process/cgroup"
  cgroups=$encoded
  encode /proc/1/cgroup
  first=$encoded
  listens=$(tr '\0' '\n' 2>/dev/null <"$process/cmdline" | sed -n 's#^--listen-peer-urls=https*://\[*\([0-9a-fA-F.:]*[0-9a-fA-F]\)\]*:[0-9]*$#\1#p')
  moved=
  case $listens in
    '' | 0.0.0.0) ;;
    *) address=$(ip -o addr show to "$listens" 2>/dev/null) && [ -z "$address" ] && moved=moved ;;
  esac
  inherits=
  ! grep -qsxzF -e "ETCD_DATA_DIR=$1" "$process/environ" || inherits='|inherits'
  [ -n "$gone" ] || printf '%s|%s|%s|%s|%s%s\n' "${process#/proc/}" "$arguments" "$cgroups" "$first" "$moved" "$inherits"
done
exit 0
