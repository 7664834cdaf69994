# shellcheck shell=sh
# Functions for a script that is its own recovery script (see conversion/conversion.ts). `$units` is the folder of systemd's units.
unfinished=${KEELSON_UNFINISHED:-/var/lib/keelson/unfinished-command}
case $0 in */unfinished-*) unfinished=$0 ;; esac
. ./unfinished.sh

# begin TEXT installs TEXT as the recovery script. TEXT is empty when the recovery script itself runs.
begin() {
  [ -z "$1" ] || begin_unfinished "$1" || exit 74
}

# give_up MESSAGE ends the script with an error, and nothing runs it again.
give_up() {
  end_unfinished
  echo "$1" >&2
  exit 70
}
