# shellcheck shell=sh
# Prints `reboots=yes` if keelson has scheduled a reboot that has not happened yet. Prints `rebootFor=PACKAGE` for each
# package that requires a reboot; an empty name stands for a request without a package. Prints `rebootUnknown=REASON`
# if the machine cannot tell.

# The boot is the start of the first process, because a machine that is a container has the boot time of its host.
# The kernel rounds its boot time down, so a second is added. Another half makes printf round up.
read_boot_time() {
  booted=$(awk '/^btime / { at = $2 } /^1 \(/ { sub(/.*\) /, ""); at += $20 / 100 + 1.5 } END { printf "%.0f", at }' \
    /proc/stat /proc/1/stat)
}

# since_boot ARGUMENT... runs find with these arguments, and keeps the files that were written since the boot.
since_boot() {
  find -L "$@" -type f -newerct "@$booted" 2>/dev/null
}

# Debian's kernel and libc packages do not write reboot-required. A kernel that was installed before the boot does not
# count: the boot loader has passed over it, and would do so again.
debian_updates() {
  [ -z "$(since_boot /var/lib/dpkg/info/libc6:*.list)" ] || echo rebootFor=libc6
  kernels=$(since_boot /boot/vmlinuz-*)
  [ -n "$kernels" ] || return 0
  kernels=$(echo "$kernels" | sed 's,.*/vmlinuz-,,')
  newest=$(printf '%s\n%s\n' "$kernels" "$(uname -r)" | sort -V | tail -n 1)
  ! echo "$kernels" | grep -qxF "$newest" || echo "rebootFor=linux-image-$newest"
}

# needs-restarting takes a second, so it runs only if a package has changed since the boot.
red_hat_updates() {
  [ -n "$(since_boot /var/lib/rpm -maxdepth 1)" ] || return 0
  if ! command -v needs-restarting >/dev/null; then
    echo 'rebootUnknown=packages have changed since the boot, and needs-restarting is not installed'
    return 0
  fi
  said=$(timeout 10 needs-restarting -r 2>/dev/null)
  code=$?
  # needs-restarting exits with 1 when a reboot is needed. It also does when it fails, but then it prints no answer.
  case $code,$said in
    0,*) ;;
    1,?*) printf 'rebootFor=\n%s\n' "$said" | sed -n -e '/^rebootFor=$/p' -e 's/^  *\* */rebootFor=/p' ;;
    *) echo "rebootUnknown=needs-restarting -r has failed with exit code $code" ;;
  esac
}

[ ! -e /run/keelson/reboots ] || echo reboots=yes
read_boot_time
if [ -e /run/reboot-required ]; then
  echo rebootFor=
  [ ! -r /run/reboot-required.pkgs ] || sort -u /run/reboot-required.pkgs | sed -n 's/^./rebootFor=&/p'
elif [ -e /var/lib/dpkg/info/dpkg.list ]; then
  debian_updates
elif [ -d /var/lib/rpm ]; then
  red_hat_updates
else
  echo 'rebootUnknown=the machine has neither dpkg nor rpm'
fi
