# shellcheck shell=sh
# After set_deadline SECONDS, is_late succeeds once that time has passed. Both read the uptime, because the clock may be set meanwhile.
set_deadline() {
  read -r uptime _ </proc/uptime
  deadline=$((${uptime%%.*} + $1))
}
is_late() {
  read -r uptime _ </proc/uptime
  [ "${uptime%%.*}" -gt "$deadline" ]
}
