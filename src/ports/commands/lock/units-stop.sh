#!/bin/sh
# Stops transient units, and removes their folders.
# Arguments: names of transient units.
systemctl stop -- "$@" 2>/dev/null
systemctl reset-failed -- "$@" 2>/dev/null
for unit do
  rm -rf -- "/run/keelson/${unit%.service}"
done
exit 0
