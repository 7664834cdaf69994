#!/bin/sh
# Loads kernel modules and sets sysctls. Sysctls that the kernel does not have are skipped.
# Arguments: the modules as one space-separated argument, then NAME VALUE for each sysctl.
for module in $1; do
  modprobe -- "$module" 2>/dev/null
done
shift
while [ $# -gt 1 ]; do
  file=/proc/sys/$(printf %s "$1" | tr . /)
  [ ! -e "$file" ] || printf '%s\n' "$2" >"$file" || exit 1
  shift 2
done
exit 0
