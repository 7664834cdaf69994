#!/bin/sh
# Keeps a file open for as long as keelson's shell lives, so that it can be sent to other machines even after its removal. Prints the id of the process that
# keeps it open, and the file's device, inode and size. Argument: PATH.
exec 3<"$1"
# The parent is `timeout`, and its parent is keelson's shell.
read -r _ _ _ shell _ <"/proc/$PPID/stat"
tail --pid="$shell" -f /dev/null </dev/null >/dev/null 2>&1 &
echo "$! $(stat -L -c %d:%i:%s /dev/fd/3)"
