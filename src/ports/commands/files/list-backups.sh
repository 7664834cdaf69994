#!/bin/sh
# Prints the name and the bytes of each backup in a directory (see backups.ts).
# Arguments: the directory, and `own` or `mounted`.
refuse() {
  echo "$1" >&2
  exit 1
}
if [ ! -d "$1" ]; then
  [ "$2" = own ] || refuse "$1 is not there"
  exit 0
fi
if [ "$2" = mounted ]; then
  for own in / /var/lib/keelson; do
    [ "$(stat -L -c %d -- "$1")" != "$(stat -L -c %d -- "$own" 2>/dev/null)" ] || refuse "nothing is mounted at $1"
  done
fi
find -H "$1" -maxdepth 1 -type f -name '*.backup' -printf '%f %s\n'
