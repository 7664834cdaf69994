#!/bin/sh
# Compares the fencing number, runs the command, and records its exit code, all under the machine's lock file.
# Arguments: the folder of the lock, the fencing number, the run, the step, a random word, the mark of the vault's version or nothing, then the command.
# The script's own messages start with the random word. An exit code cannot identify the script's own failures, because the command may use any exit code.
. ./lib/full.sh
folder=$1
number=$2
run=$3
step=$4
word=$5
mark=$6
shift 6
umask 077

is_stopping() {
  [ "$(systemctl is-system-running 2>/dev/null)" = stopping ]
}

# give_up WHY CODE reports the reason of a failure on stderr, and exits with CODE.
give_up() {
  # A shutdown is reported as such, because the shell still runs after the file systems are unmounted.
  if is_stopping; then
    set -- leaving 69
  elif [ "$1" = state ] && full "$folder/last" 0; then
    set -- "full $(stat -c %m -- "$folder" 2>/dev/null)" 74
  fi
  printf '%s %s\n' "$word" "$1" >&2
  exit "$2"
}

mkdir -p "$folder" || give_up state 74
# The redirection is tested first. In dash, a failed `exec` would exit the shell at once, with an exit code that could be mistaken for the command's.
true 9>"$folder/.flock" || give_up state 74
exec 9>"$folder/.flock"
flock -w 15 9 || {
  printf '%s busy\n' "$word" >&2
  exit 75
}
present=0
[ -f "$folder/fence" ] && read -r present <"$folder/fence"
# Fencing numbers never decrease. So a missing number means that the lock is lost, unless the machine is shutting down.
if [ "$present" = 0 ] && is_stopping; then give_up state 74; fi
if [ "$present" != "$number" ]; then
  printf '%s lost\nfence|%s\n' "$word" "$present" >&2
  [ -f "$folder/lock" ] && printf 'holder|%s\n' "$(base64 -w0 "$folder/lock")" >&2
  exit 98
fi
before=
[ ! -f "$folder/last" ] || read -r before <"$folder/last"
printf '%s %s %s -\n' "$number" "$run" "$step" >"$folder/last" || give_up state 74
recorded=
[ -z "$mark" ] || [ ! -f "$folder/vault-serial" ] || read -r recorded <"$folder/vault-serial"
had=${recorded#*\"serial\":}
serial=${mark#*\"serial\":}
# A step may have begun before its run stored a newer version here. The run's first write replaces any mark, also a forged one.
[ "${before%% *}" = "$number" ] && [ "${had%%,*}" -gt "${serial%%,*}" ] 2>/dev/null && mark=$recorded
if [ "$recorded" != "$mark" ]; then
  printf '%s\n' "$mark" >"$folder/.vault-serial.new" && mv -f "$folder/.vault-serial.new" "$folder/vault-serial" || give_up state 74
fi
# The shell survives these signals, because it must hold the lock file until the command has exited.
trap : TERM INT HUP
umask 022
# The command does not inherit the lock file, because a daemon that it leaves behind would hold the lock for ever.
"$@" 9>&-
code=$?
printf '%s %s %s %s\n' "$number" "$run" "$step" $code >"$folder/last"
exit $code
