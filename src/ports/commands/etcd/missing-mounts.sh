#!/bin/sh
# Prints `boot|PLACE|PATH` for each mount that is configured at or above a directory, but is not mounted. The line begins with `manual` if no boot mounts it.
# PLACE is the number of the line in /etc/fstab, or the name of an enabled mount unit.
# Arguments: the directory.
# Only paths that lead to the directory are touched, because a look at any other mount could hang on a dead NFS server.

# unescape TEXT sets `$text` to a field of /etc/fstab, in which \040 stands for a space.
unescape() {
  case $1 in
    *\\*) text=$(printf '%b' "$(printf '%s' "$1" | sed 's/\\/\\0/g')") ;;
    *) text=$1 ;;
  esac
}

# look WHEN PLACE SOURCE PATH OPTIONS reports this mount if `$directory` needs it.
look() {
  path=$4
  while [ "$path" != "${path%/}" ]; do path=${path%/}; done
  [ -n "$path" ] || return 0
  case $directory/ in
    "$path"/*) ;;
    *) case $resolved/ in "$path"/*) ;; *) return 0 ;; esac ;;
  esac
  # An automount point counts as mounted: nothing can be written to the disk below it.
  mountpoint -q -- "$path"
  status=$?
  [ "$status" -lt 126 ] || exit 74
  [ "$status" -ne 0 ] || return 0
  # The source of a bind mount has to be mounted first.
  case ,$5, in
    *,bind,* | *,rbind,*) [ "$depth" -ge 3 ] || (depth=$((depth + 1)) && above "$3") || exit 74 ;;
  esac
  printf '%s|%s|%s\n' "$1" "$2" "$path"
}

in_fstab() {
  number=0
  while read -r source target _ options _ || [ -n "$source" ]; do
    number=$((number + 1))
    case $source in '' | \#*) continue ;; esac
    case ,$options, in *,noauto,*) when=manual ;; *) when=boot ;; esac
    unescape "$source"
    source=$text
    unescape "$target"
    look "$when" "$number" "$source" "$text" "$options"
  done
}

# in_unit NAME reads a mount unit from stdin.
in_unit() {
  source='' target='' options=''
  while read -r line || [ -n "$line" ]; do
    case $line in
      What=*) source=${line#*=} ;;
      Where=*) target=${line#*=} ;;
      Options=*) options=${line#*=} ;;
    esac
  done
  look boot "$1" "$source" "$target" "$options"
}

above() {
  directory=$1
  resolved=$(readlink -m -- "$1") || exit 74
  [ ! -e /etc/fstab ] || in_fstab </etc/fstab || exit 74
  for unit in /etc/systemd/system/*.wants/*.mount /etc/systemd/system/*.requires/*.mount; do
    name=${unit##*/}
    [ ! -f "$unit" ] || in_unit "$name" <"$unit" || exit 74
  done
}

depth=0
above "$1"
