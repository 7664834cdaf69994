#!/bin/sh
# Prints the last lines of a unit's journal.
# Arguments: the unit, then the number of seconds to look back.
# The error would be lost among haproxy's lines about single connections, and systemd's lines about each of containerd's shims.
# A panic would be lost above its stack trace.
journalctl -u "$1" -o cat -q --no-pager -S "-$2s" -n 3000 |
  grep -avE '^[^ ]*:[0-9]+ \[|Found left-over process|usually indicates unclean termination|remains running after unit stopped' |
  grep -avE '^[[:space:]]*([^ ]+\.(go|s):[0-9]+( .*)?|goroutine [0-9]+ .*|created by .*|[^ ]+\(.*\)|)$' |
  tail -n 30 | cut -c 1-500
