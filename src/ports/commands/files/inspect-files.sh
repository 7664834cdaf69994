#!/bin/sh
# Prints the metadata of each path that exists, then the SHA-256 of each regular file.
# Arguments: paths.
. ../lib/but-absent.sh
[ $# -gt 0 ] || exit 0
but_absent stat --printf='%F|%a|%U|%G|%s|%i|%.Y|%n\n' -- "$@" || exit
. ../lib/keep-files.sh
[ $# -eq 0 ] || but_absent sha256sum -- "$@"
