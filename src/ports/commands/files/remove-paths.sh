#!/bin/sh
# Arguments: paths.
. ../lib/remove-tree.sh
remove "$@"
