#!/bin/sh
# Makes haproxy or keepalived validate the configuration on stdin.
# Argument: haproxy or keepalived.
umask 077
mkdir -p /run/keelson || exit 1
folder=$(mktemp -d /run/keelson/check.XXXXXXXX) || exit 1
trap 'rm -rf -- "$folder"' EXIT
trap 'exit 143' HUP INT TERM PIPE
cat >"$folder/candidate" || exit 1
if [ "$1" = haproxy ]; then
  haproxy -c -f "$folder/candidate" 2>&1
else
  keepalived -t -f "$folder/candidate" 2>&1
fi
