#!/bin/sh
# Prints the fencing number and the run that holds the lock.
# Argument: the folder of the lock.
number=
holder=
read -r number <"$1/fence" || exit 74
[ ! -e "$1/lock" ] || read -r holder <"$1/lock" || [ ! -e "$1/lock" ] || exit 74
printf '%s %s.\n' "$number" "$holder"
