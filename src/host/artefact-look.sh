#!/bin/sh
# Checks whether a large file must be sent. Prints `same`, `hash` (the size is right, so the checksum decides) or `send`.
# A second line has the size of what an interrupted transfer has left, if there is any.
# Arguments: the list of placed files, PATH, MODE, SHA256, BYTES and the temporary path.
. ./lib/stamp.sh
if [ -L "$2" ] || [ ! -f "$2" ]; then
  echo send
elif [ "$(stat -c '%a:%u:%g' -- "$2")" = "$3:0:0" ] && grep -Fxq -- "$2|$4|$(stamp "$2")" "$1" 2>/dev/null; then
  echo same
elif [ "$(stat -c %s -- "$2")" = "$5" ]; then
  echo hash
else
  echo send
fi
for part in "${2%/*}"/.keelson-part-*-"${6##*-}"; do
  [ ! -f "$part" ] || stat -c %s -- "$part"
done
