#!/bin/sh
# Makes up to 200 synchronous writes, and prints the seconds that each one took.
# Argument: a folder, or a path below one.
export LC_ALL=C
folder=$1
while [ ! -d "$folder" ]; do
  folder=$(dirname -- "$folder")
done
umask 077
# The file is unlinked before the measurement, so that an interruption leaves nothing behind. Until then, its name shows that it belongs to keelson.
file=$(mktemp "$folder/.etcd.keelson-fsync.XXXXXXXX") || exit 1
exec 3>"$file"
rm -f -- "$file"

writes=0
read -r uptime _ </proc/uptime
end=$((${uptime%%.*} + 5))
while [ $writes -lt 200 ]; do
  # `dd` opens the file again by its descriptor, because O_DSYNC cannot be set on a file that is already open (fcntl(2)).
  dd if=/dev/zero of=/proc/self/fd/3 bs=2300 count=1 oflag=dsync,append conv=notrunc 2>&1
  writes=$((writes + 1))
  read -r uptime _ </proc/uptime
  [ "${uptime%%.*}" -lt $end ] || break
done | sed -n 's/^2300 bytes.* copied, \([0-9.e-]*\) s.*/\1/p'
