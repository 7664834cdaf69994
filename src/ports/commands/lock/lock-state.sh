#!/bin/sh
# Prints the fencing number, the last write, the lock's holder, and keelson's transient units.
# Argument: the folder of the lock.
. ../lib/lock.sh
folder=$1
print_state
exit 0
