#!/bin/sh
export LC_ALL=C
processors=$(nproc) || exit 74
echo "cpus=$processors"
sed -n 's/^MemTotal: *\([0-9]*\) kB/memoryKiB=\1/p' /proc/meminfo || exit 74
PATH=$PATH:/usr/sbin:/sbin
for program in losetup mount cp; do
  command -v "$program" >/dev/null || echo "lacks=$program"
done
command -v iptables-save >/dev/null || echo lacks=iptables
[ ! -r /sys/fs/cgroup/cgroup.controllers ] || sed 's/^/controllers=/' /sys/fs/cgroup/cgroup.controllers
# A module may be built into the kernel.
grep -qw overlay /proc/filesystems || modprobe -n overlay 2>/dev/null || echo module=overlay
[ -d /proc/sys/net/bridge ] || modprobe -n br_netfilter 2>/dev/null || echo module=br_netfilter
. ../lib/cni-files.sh
for file in /etc/default/kubelet /etc/sysconfig/kubelet; do
  [ ! -f "$file" ] || sed -n "s,^[[:space:]]*KUBELET_EXTRA_ARGS=,kubelet=$file|,p" "$file"
done
file=/var/lib/kubelet/kubeadm-flags.env
[ ! -f "$file" ] || sed -n "s,^KUBELET_KUBEADM_ARGS=,kubeadm=$file|,p" "$file"

# If systemd-resolved runs, kubeadm points the kubelet at its resolv.conf instead of /etc/resolv.conf.
resolver=/etc/resolv.conf
[ ! -e /run/systemd/resolve/resolv.conf ] || resolver=/run/systemd/resolve/resolv.conf
[ ! -r "$resolver" ] || sed -n "s,^[[:space:]]*nameserver[[:space:]][[:space:]]*\([^[:space:]]*\).*,resolver=$resolver|\1,p" "$resolver"

proxy='[Hh][Tt][Tt][Pp][Ss]?_[Pp][Rr][Oo][Xx][Yy]'
no_proxies='[Nn][Oo]_[Pp][Rr][Oo][Xx][Yy]'
file=/etc/environment
if [ -r "$file" ]; then
  sed -nE "s,^[[:space:]]*(export[[:space:]]+)?($proxy)=.+,proxy=$file|\2,p; s,^[[:space:]]*(export[[:space:]]+)?$no_proxies=,noproxy=,p" "$file"
fi
# systemd's own variables come from DefaultEnvironment in system.conf and its drop-ins.
systemctl show-environment 2>/dev/null |
  sed -nE "s,^($proxy)=.+,proxy=DefaultEnvironment of systemd|\1,p; s,^$no_proxies=,noproxy=,p"
# The files are read instead of the unit, because the kubelet may not be installed yet. A proxy's URL may hold a password, and is not printed.
for file in /etc/systemd/system/kubelet.service.d/*.conf /etc/default/kubelet /etc/sysconfig/kubelet; do
  [ -f "$file" ] || continue
  ! grep -qE "^[^#;]*(HTTPS_PROXY|https_proxy)=[\"']?[[:alnum:]]" "$file" || echo "kubeletproxy=$file"
  sed -nE "s/, +/,/g; s/^[^#;]*$no_proxies=[\"']?([^\"' ]*).*/kubeletnoproxy=\1/p" "$file"
done

# Prints the sysctls that files set at boot. If several folders have the same file name, systemd prefers the file in /etc. The last file that sets a
# value wins.
for file in /etc/sysctl.d/*.conf /run/sysctl.d/*.conf /usr/local/lib/sysctl.d/*.conf /usr/lib/sysctl.d/*.conf; do
  [ ! -f "$file" ] || sed -nE "s,^[[:space:]]*-?[[:space:]]*([a-z][^[:space:]=]*)[[:space:]]*=[[:space:]]*([^#;]*[^#;[:space:]]).*,sysctl=$file|\1|\2,p" "$file"
done
[ ! -r /sys/fs/selinux/enforce ] || sed -n 's/^1.*/selinux=enforcing/p' /sys/fs/selinux/enforce
if systemctl is-active -q firewalld.service 2>/dev/null; then
  echo firewalld=runs
  timeout 10 firewall-cmd --zone=trusted --list-sources | tr ' ' '\n' | sed -n 's/./trusted=&/p'
fi

command -v ip >/dev/null || exit 0
[ -z "$(ip -o -4 route show default)" ] || echo default=4
[ -z "$(ip -o -6 route show default 2>/dev/null)" ] || echo default=6
# If `ip` fails, the whole script is killed, because the pipeline would hide the exit code of `ip`.
{ ip -o addr show || kill "$$"; } | awk '$3 == "inet" || $3 == "inet6" { print "address=" $2 "|" $4; if (/ dynamic /) print "leased=" $4 }'
{
  ip -o -4 route show || kill "$$"
  # A failure is ignored here, because this command fails on a kernel without IPv6.
  ip -o -6 route show 2>/dev/null
} | awk '
  $1 ~ /^[0-9a-f.:]+(\/[0-9]+)?$/ {
    for (field = 2; field < NF; field++) if ($field == "dev") print "route=" $1 "|" $(field + 1)
  }'
exit 0
