#!/bin/sh
# Prepares the transfer of a large file: creates the folders, checks the free disk space, and creates the temporary file. Prints how many bytes an
# interrupted transfer has left in it.
# Arguments: PATH, the temporary path, MODE, BYTES, the run, and the folders (one per line).
. ./lib/placing.sh
path=$1
temporary=$2
mode=$3
bytes=$4
run=$5
umask 077
set -C
make_folders "$6"
check_target "$path"
# Takes over the partial file of the same content, and removes those of earlier runs. Other partial files of this run stay, because their transfer may be in
# progress.
for part in "${path%/*}"/.keelson-part-*; do
  [ -f "$part" ] || continue
  if [ -L "$part" ] || [ ! -O "$part" ]; then
    rm -f -- "$part"
    continue
  fi
  case $part in
    "${path%/*}/.keelson-part-$run-"*) ;;
    *"-${temporary##*-}") mv -fT -- "$part" "$temporary" ;;
    *) rm -f -- "$part" ;;
  esac
done
present=$(stat -c %s -- "$temporary" 2>/dev/null) || present=0
# shellcheck disable=SC2046
set -- $(stat -f -c '%f %S' -- "${path%/*}/")
if [ $(($1 * $2 + present)) -lt $((bytes + 65536)) ]; then
  rm -f -- "$temporary"
  printf 'full|%s|%s\n' "$path" "$(stat -c %m -- "${path%/*}/")"
  exit 4
fi
[ -f "$temporary" ] || true >"$temporary" || failed "$path" 0
chmod "$mode" -- "$temporary"
[ -G "$temporary" ] || chgrp 0 -- "$temporary"
echo "$present"
