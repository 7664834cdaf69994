# shellcheck shell=sh
# Functions for the scripts that place files. They report to the adapter in lines `WORD|PATH|...` on stdout.
. ../../ports/commands/lib/flush.sh
. ../../ports/commands/lib/safe-paths.sh
. ./full.sh

# failed PATH BYTES reports a failed write, and exits. It detects a full disk from the free space, because error messages depend on the locale. Call it before
# the incomplete file is removed.
failed() {
  if full "$1" "$2"; then
    printf 'full|%s|%s\n' "$1" "$(stat -c %m -- "${1%/*}/")"
    exit 4
  fi
  printf 'failed|%s\n' "$1"
  exit 5
}

# make_folders LIST creates the missing folders in LIST, which has one folder per line, from the root down. It refuses a folder in which users other than root
# could replace files.
make_folders() {
  # The list is split at newlines, which no path contains.
  IFS='
'
  set -f
  # shellcheck disable=SC2086
  make_each $1
  IFS=' '
  set +f
}

make_each() {
  check_folders "$@"
  for folder do
    [ -d "$folder" ] && continue
    (
      umask 022
      mkdir -- "$folder"
    ) 2>/dev/null || [ -d "$folder" ] || failed "$folder" 0
    [ -G "$folder" ] || chgrp 0 -- "$folder"
    flush "${folder%/*}/" "$folder"
  done
}

# check_target PATH refuses to replace an existing PATH unless it is a regular file that belongs to root.
check_target() {
  check_kind "$1"
  [ ! -e "$1" ] || [ -O "$1" ] || refuse "$1" 'does not belong to root'
}
