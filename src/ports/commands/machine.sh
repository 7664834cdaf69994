#!/bin/sh
# Arguments: the programs that cluster.yaml needs on this machine.

# cannot_tell PROGRAM reports that the program has failed, and exits with 74.
cannot_tell() {
  echo "$1 cannot tell" >&2
  exit 74
}

# first_line KEY FILE prints `KEY=LINE` with the first line of the file, if the file can be read.
first_line() {
  [ -r "$2" ] && { IFS= read -r line <"$2" || [ -n "$line" ]; } && printf '%s=%s\n' "$1" "$line"
}

first_line machineId /etc/machine-id
first_line bootId /proc/sys/kernel/random/boot_id
first_line hostname /proc/sys/kernel/hostname
system=$(uname -rm) || cannot_tell uname
echo "kernel=${system% *}"
echo "architecture=${system##* }"
user=$(id -u) || cannot_tell id
echo "uid=$user"
# For root, a directory is unwritable only if its file system is mounted read-only.
state=/var/lib/keelson
[ -d $state ] || state=/var/lib
for directory in $state /etc/kubernetes /var/lib/kubelet; do
  [ "$user" != 0 ] || [ ! -d "$directory" ] || [ -w "$directory" ] || echo "readOnly=$directory"
done
[ ! -e /etc/os-release ] ||
  sed -n -e 's/^ID=/osId=/p' -e 's/^VERSION_ID=/osVersion=/p' -e 's/^PRETTY_NAME=/osName=/p' /etc/os-release ||
  cannot_tell sed
if [ -d /run/systemd/system ]; then
  version=$(systemctl --version) || cannot_tell systemctl
  version=${version#* }
  echo "systemd=${version%% *}"
fi
cgroup=
[ ! -e /sys/fs/cgroup ] || cgroup=$(stat -f -c %T /sys/fs/cgroup) || cannot_tell stat
echo "cgroup=$cgroup"
swap=0
[ ! -e /proc/swaps ] || swap=$(awk 'NR > 1 { sum += $3 } END { print sum + 0 }' /proc/swaps) || cannot_tell awk
echo "swapKiB=$swap"
for program in flock sha256sum base64 openssl stat find timeout systemd-run bash ss systemd-socket-activate apt-get dnf; do
  command -v "$program" >/dev/null || echo "missing=$program"
done
for program do
  # A power cut during an installation may leave a program empty.
  [ -s "$(command -v "$program")" ] || echo "absent=$program"
done
if [ -r /proc/loadavg ]; then
  read -r load _ </proc/loadavg
  echo "load=$load"
  echo "cpus=$(grep -c '^processor' /proc/cpuinfo)"
fi
. ./lib/next-boot.sh
. ./lib/asks-reboot.sh
sed -n 's/^CapEff:[[:space:]]*/capabilities=/p' /proc/self/status || cannot_tell sed
clock=$(date +%s.%N) || cannot_tell date
echo "clock=$clock"
