#!/bin/sh
# Prints `TYPE|MODE|OWNER|PATH` for the entries of the folders, two levels deep.
# Arguments: folders.
. ../lib/but-absent.sh
# If `find` fails, the whole script is killed, because the pipeline would hide the exit code of `find`.
{ but_absent find "$@" -mindepth 1 -maxdepth 2 -printf '%y|%m|%u|%p\n' || kill "$$"; } | head -n 2000
