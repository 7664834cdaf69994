#!/bin/sh
# Ends the process that keeps a file open, so that a removed file frees its disk space. Arguments: the two words that peer-hold.sh has printed.
# The process may have ended, and another one with another file may have its id.
[ "$(stat -L -c %d:%i:%s "/proc/$1/fd/3")" != "$2" ] || kill "$1"
