#!/bin/sh
# Removes the programs and manifests that were prepared for upgrades.
# Argument: the folder with the programs of other versions.
. ../lib/remove-tree.sh
for version in "$1"/v*; do
  [ ! -d "$version" ] || remove "$version" || exit 1
done
# This file is removed last. After an interruption, it shows the next run that the cleanup is not complete.
rm -f -- "$1/prepared"
