#!/bin/sh
# Stores the version of the vault on stdin, and its first line as the machine's mark. Exits with 10 if there is no copy to replace.
# Arguments: the folder of the lock, the serial, `begin` or `replace`, and the id under which the present copy is kept, if any.
. ../lib/flush.sh
folder=$1
umask 077
if [ ! -e "$folder/vault" ]; then
  [ "$3" = begin ] || exit 10
elif [ -n "$4" ]; then
  [ -e "$folder/vault-$4" ] || ln -- "$folder/vault" "$folder/vault-$4" || exit 74
else
  read -r mark <"$folder/vault"
  present=${mark#*\"serial\":}
  # A command of a lost connection may arrive after that of a later version.
  [ "${present%%,*}" -gt "$2" ] 2>/dev/null && exit 0
fi
# A lost connection ends the input early.
cat >"$folder/.vault.new" &&
  [ "$(tail -n 1 -- "$folder/.vault.new")" = '-----END AGE ENCRYPTED FILE-----' ] &&
  read -r mark <"$folder/.vault.new" &&
  printf '%s\n' "$mark" >"$folder/.vault-serial.new" &&
  flush "$folder/.vault.new" "$folder/.vault-serial.new" &&
  mv -f "$folder/.vault.new" "$folder/vault" &&
  mv -f "$folder/.vault-serial.new" "$folder/vault-serial" &&
  flush "$folder" || exit 74
