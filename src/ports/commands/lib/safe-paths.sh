# shellcheck shell=sh
# Decides whether a path is safe to write to: nobody but root may be able to replace a file there. Writes and the check before a plan use the same functions.

# refuse PATH WHY reports that PATH is not safe to write to, and exits.
refuse() {
  printf 'refused|%s|%s\n' "$1" "$2"
  exit 3
}

# check_folders FOLDER... takes the folders of a path from the root down, and passes over missing ones. Each folder is checked before its subfolder, so that
# nobody can swap a folder in between.
check_folders() {
  for folder do
    if [ -L "$folder" ]; then (check_link "$folder") || exit; fi
    [ -e "$folder" ] || continue
    [ -d "$folder" ] || refuse "$folder" 'is no directory'
    [ -O "$folder" ] || refuse "$folder" 'does not belong to root'
  done
  folder=$(find -H "$@" -maxdepth 0 -perm -0002 ! -perm -1000 -print -quit 2>/dev/null)
  [ -z "$folder" ] || refuse "$folder" 'can be written by everybody'
}

# check_link LINK accepts a link to a folder if root owns it, and every folder and link on the way to its target.
check_link() {
  [ -d "$1" ] || refuse "$1" 'is a symbolic link that leads to no directory'
  [ "$(stat -c %u -- "$1")" = "$(id -u)" ] || refuse "$1" 'is a symbolic link that does not belong to root'
  target=$(readlink -- "$1")
  case $target in /*) ;; *) target=${1%/*}/$target ;; esac
  check_parents "$target/"
}

# check_parents PATH checks all folders above PATH.
check_parents() {
  above=$1
  set --
  while above=${above%/*} && [ -n "$above" ]; do
    set -- "$above" "$@"
  done
  check_folders / "$@"
}

# check_kind PATH refuses to replace an existing PATH unless it is a regular file.
check_kind() {
  if [ -L "$1" ]; then refuse "$1" 'is a symbolic link'; fi
  [ ! -e "$1" ] || [ -f "$1" ] || refuse "$1" 'is not a regular file'
}
