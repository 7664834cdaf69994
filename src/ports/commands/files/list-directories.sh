#!/bin/sh
# Prints `TYPE|MODE|OWNER|PATH` for the entries of the folders, two levels deep.
# Arguments: folders.
. ../lib/but-absent.sh
# A line reports that `find` has failed, because the pipeline would hide its exit code.
list() {
  { find -H "$@" -ignore_readdir_race -mindepth 1 -maxdepth 2 -printf '%y|%m|%u|%p\n' || echo failed; } |
    awk '$0 == "failed" { exit 1 } { print } NR == 2000 { exit }'
}
but_absent list "$@"
