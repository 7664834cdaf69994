#!/bin/sh
# Removes the large files that keelson has placed. A file that has changed since then stays, and is printed as `kept|PATH`.
# Argument: the list of placed files.
[ -f "$1" ] || exit 0
while IFS='|' read -r path _ stamp; do
  [ -f "$path" ] && [ ! -L "$path" ] || continue
  if [ "$(stat -c '%s|%i|%.Y|%.Z' -- "$path")" = "$stamp" ]; then
    rm -f -- "$path" || exit 1
  else
    printf 'kept|%s\n' "$path"
  fi
done <"$1"
