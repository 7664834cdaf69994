#!/bin/sh
# Prints `file|PATH` and `text|LINE` lines for each regular file. It prints at most 5000 lines per file, which is more than keelson's own files have.
# Arguments: paths. One that ends with a slash stands for the files in that directory.
. ../lib/look-at-all.sh
look_at_all "$@" || exit
for path do
  case $path in */) set -- "$@" "$path"* ;; esac
done
. ../lib/keep-files.sh
[ $# -eq 0 ] || awk 'FNR == 1 { print "file|" FILENAME } FNR <= 5000 { print "text|" $0 }' "$@"
