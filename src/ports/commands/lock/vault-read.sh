#!/bin/sh
# Prints whether the machine has a host record, and then its copy of the vault.
# Arguments: the folder of the lock, the host record, and the id of a version of which only the first line is wanted.
. ../lib/look-at-all.sh
look_at_all "$1/vault" "$2" || exit
if [ -e "$2" ]; then echo claimed; else echo unclaimed; fi
[ -e "$1/vault" ] || exit 0
read -r mark <"$1/vault"
case $mark in
  *"\"id\":\"$3\""*) printf '%s\n' "$mark" ;;
  *) cat -- "$1/vault" ;;
esac
