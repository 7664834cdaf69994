#!/bin/sh
# Prints `PATH|BASE64` with the public key of each private key.
# Arguments: paths of private keys.
. ../lib/look-at-all.sh
look_at_all "$@" || exit
for path do
  [ -f "$path" ] || continue
  key=$(openssl pkey -in "$path" -passin pass: -pubout 2>/dev/null)
  case $? in
    0) ;;
    # The file holds no key.
    1) continue ;;
    *)
      echo 'openssl cannot run' >&2
      exit 74
      ;;
  esac
  # Prints the PEM text as one line, without its BEGIN and END lines.
  key=${key#*-----*-----}
  printf '%s|' "$path"
  # shellcheck disable=SC2086
  printf %s ${key%%-*}
  echo
done
exit 0
