#!/bin/sh
# Prints the last lines of a unit's journal.
# Arguments: the unit, then the number of seconds to look back.
# The error would be lost among haproxy's lines about single connections, and systemd's lines about each of containerd's shims.
journalctl -u "$1" -o cat -q --no-pager -S "-$2s" -n 3000 |
  grep -avE '^[^ ]*:[0-9]+ \[|Found left-over process|usually indicates unclean termination|remains running after unit stopped' |
  tail -n 30 | cut -c 1-500
