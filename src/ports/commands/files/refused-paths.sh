#!/bin/sh
# Prints `refused|PATH|WHY` for each of the given files that could not be written. PATH is the file, or one of its folders.
. ../lib/safe-paths.sh
checked=
for file do
  (check_kind "$file")
  [ "${file%/*}" != "$checked" ] || continue
  checked=${file%/*}
  (
    check_parents "$file"
    folder=$checked
    until [ -d "$folder/" ]; do folder=${folder%/*}; done
    [ -w "$folder/" ] || refuse "${folder:-/}" 'is read-only'
  )
done
exit 0
