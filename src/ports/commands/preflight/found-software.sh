#!/bin/sh
# Finds programs and containerd state that were on the machine before keelson.
# Arguments: the list of placed files, containerd's state folder, then the paths of programs.
stamps=$1
state=$2
shift 2
newline='
'
placed=
if [ -e "$stamps" ]; then placed=$(cat -- "$stamps") || exit 1; fi

# Reduces the arguments to the existing programs that keelson has not placed.
count=$#
for program do
  [ -e "$program" ] || [ -L "$program" ] || continue
  case "$newline$placed" in
    *"$newline$program|"*) ;;
    *) set -- "$@" "$program" ;;
  esac
done
shift "$count"

for program do
  sum=
  if [ -f "$program" ]; then sum=$(sha256sum <"$program") || exit 1; fi
  printf 'program=%s|%s\n' "$program" "${sum%% *}"
done
# Only entries with containerd's own names count, because the folder may be a link to a folder that other programs also use.
for entry in "$state"/io.containerd.*; do
  if [ -e "$entry" ]; then
    printf 'state=%s\n' "$state"
    break
  fi
done
exit 0
