#!/bin/sh
# Prints the files that kubeadm has placed on the machine, and the processes that run there (see nodeState in kubeadm.ts for the output).
# Arguments: names of sysctls, which have dots, and names of kernel modules, which have none.
. ../lib/but-absent.sh
# The folders are listed first, because all files in an unreadable folder seem to be missing.
examine() { ls -s -- "$@"; }
but_absent examine /etc/kubernetes /etc/kubernetes/manifests /var/lib/kubelet /var/lib/kubelet/pki >/dev/null || exit
for name in admin super-admin kubelet bootstrap-kubelet controller-manager scheduler; do
  [ -s "/etc/kubernetes/$name.conf" ] || continue
  echo "kubeconfig=$name"
  # The CAs and the server stand near the beginning of a kubeconfig.
  seen=
  while read -r field value; do
    case $field$seen in
      certificate-authority-data: | certificate-authority-data:s) echo "authority=$name|$value" && seen=${seen}c ;;
      server: | server:c) echo "serverOf=$name|$value" && seen=${seen}s ;;
    esac
    [ ${#seen} -lt 2 ] || break
  done <"/etc/kubernetes/$name.conf"
done
for file in /etc/kubernetes/manifests/*.yaml; do
  [ -f "$file" ] && file=${file##*/} && echo "manifest=${file%.yaml}"
done
# The values of kubelet.conf are masked, because one may be a private key. The rest shows whether the file parses.
if [ -s /etc/kubernetes/kubelet.conf ]; then
  LC_ALL=C awk 'NR <= 5000 {
    name = match($0, /^[- ]*"?[a-z][-a-zA-Z]*"?:/) ? substr($0, 1, RLENGTH) : ""
    rest = substr($0, length(name) + 1)
    gsub(/[^] \t\r"\047#,:[{}|>-]+/, "x", rest)
    print "kubeletKubeconfig=" name rest
  }' /etc/kubernetes/kubelet.conf || exit 74
fi

# Prints the lines of the first certificate in the file. The file also contains the private key, so only lines between BEGIN and END CERTIFICATE are printed.
certificate_text() {
  text=
  while IFS= read -r line; do
    case $line in
      '-----BEGIN CERTIFICATE-----') text=: ;;
      '-----END CERTIFICATE-----') [ -z "$text" ] || break ;;
      *[!A-Za-z0-9+/=]*) text= ;;
      *) [ -z "$text" ] || text="$text|$line" ;;
    esac
    line=
  done <"$1"
  [ "$line" != '-----END CERTIFICATE-----' ] || echo "kubeletCertificateText=${text#:|}"
}
certificate=/var/lib/kubelet/pki/kubelet-client-current.pem
if [ -s "$certificate" ]; then
  echo kubeletCertificate=yes
  certificate_text "$certificate"
elif [ -s /etc/kubernetes/kubelet.conf ] && ! grep client-certificate /etc/kubernetes/kubelet.conf | grep -qvF "$certificate"; then
  echo kubeletCertificateLost=yes
fi

# A lost config.yaml does not undo a join. The kubelet has had that file if it has got a certificate. If a control plane has lost that too, its kubelet.conf
# tells: an unfinished init has the certificate inside that file, and an unfinished join has no such file.
was_configured() {
  [ ! -f /var/lib/kubelet/config.yaml ] || return 0
  [ ! -s "$certificate" ] || [ ! -f /etc/kubernetes/kubelet.conf ] || return 0
  [ -f /etc/kubernetes/manifests/kube-apiserver.yaml ] && [ ! -s /etc/kubernetes/bootstrap-kubelet.conf ] || return 1
  [ ! -s "$certificate" ] || return 0
  grep -qs client-certificate-data /etc/kubernetes/kubelet.conf
  [ $? -eq 1 ]
}
was_configured && echo kubelet=yes

# A dry run of modprobe prints nothing for a module that is loaded or built in. Some of these have no directory in /sys/module.
for name do
  case $name in *.*) continue ;; esac
  state=loaded
  if [ ! -d "/sys/module/$(printf %s "$name" | tr - _)" ]; then
    if steps=$(modprobe -n -v -- "$name" 2>/dev/null); then
      [ -z "$steps" ] || state=available
    else
      [ $? -eq 1 ] || [ -z "$(command -v modprobe)" ] || exit 74
      state=missing
    fi
  fi
  echo "module=$name|$state"
done

# Replaces the arguments with the /proc/sys paths of the sysctls that the kernel has, and collects their names in `$names`.
names=
count=$#
for name do
  path=/proc/sys
  rest=$name.
  while [ -n "$rest" ]; do
    path=$path/${rest%%.*}
    rest=${rest#*.}
  done
  # A sysctl that can only be written triggers an action, and holds no setting.
  if [ ! -f "$path" ] || [ ! -r "$path" ]; then continue; fi
  names="$names $name"
  set -- "$@" "$path"
done
shift "$count"
# The values are read with `cat`. The shell's `read` reads single bytes, and the kernel would then return only the first digit of a number.
values=
[ $# -eq 0 ] || values=$(cat -- "$@") || exit 74
# shellcheck disable=SC2086
set -- $names
while [ $# -gt 0 ] && IFS= read -r value; do
  echo "sysctl=$1=$value"
  shift
done <<END || exit
$values
END

users=
set -- /etc/kubernetes/manifests/*.yaml
if [ -f /etc/kubernetes/super-admin.conf ] && [ -e "$1" ]; then
  users=$(grep -l -d skip super-admin.conf -- "$@") || [ $? -eq 1 ] || exit 74
fi
for file in $users; do
  file=${file##*/}
  echo "superAdmin=${file%.yaml}"
done

# The kernel truncates process names to 15 characters, hence `kube-controller`. Processes in another network namespace are skipped, because they belong to a
# cluster in a container.
components=
environments=
for process in /proc/[0-9]*; do
  read -r name <"$process/comm" || continue
  case $name in
    kubeadm | kube-apiserver | kube-controller | kube-scheduler | kubelet | containerd | kube-proxy) ;;
    *) continue ;;
  esac
  [ "$process/ns/net" -ef /proc/self/ns/net ] || continue
  environments="$environments $process/environ"
  case $name in kubelet | containerd | kube-proxy) continue ;; esac
  if [ "$name" = kubeadm ]; then
    echo "kubeadm=${process#/proc/}"
  else
    echo "process=$process/cmdline|$name"
    components="$components $process/cmdline"
    if [ "$name" = kube-apiserver ]; then
      # In /proc/PID/stat, the process name is in brackets and may contain spaces. The start time is the 20th field after the name.
      read -r status <"$process/stat" && read -r uptime _ </proc/uptime || continue
      # shellcheck disable=SC2086
      set -- ${status##*) }
      shift 19
      echo "server=$(date +%s.%N)|$uptime|$1"
    fi
  fi
done 2>/dev/null

# The proxy's own URL is never printed, because it may contain a password. Go prefers the names in upper case.
# shellcheck disable=SC2086
grep -lsazE '^(HTTPS_PROXY|https_proxy)=.' $environments /dev/null | while read -r file; do
  read -r name <"${file%/*}/comm" || continue
  echo "noProxy=$name|$(grep -azE '^(NO_PROXY|no_proxy)=.' "$file" | tr '\n\0' ' \n' | LC_ALL=C sort | sed 's/^[^=]*=//;q')"
done 2>/dev/null

# In IPVS mode, kube-proxy puts the address of every Service on kube-ipvs0 of every node.
ip -o addr show scope global 2>/dev/null | sed -nE '/^[0-9]+: kube-ipvs0 /d; s,.* inet6? ([0-9a-f.:]+).*,address=\1,p'

# Prints the subnet from flannel's file and the subnet of the bridge cni0. They differ only if one of them is outdated.
subnet_file=/run/flannel/subnet.env
if [ -f "$subnet_file" ]; then
  while IFS='=' read -r key value; do
    [ "$key" != FLANNEL_SUBNET ] || echo "podSubnet=$value"
  done <"$subnet_file"
  address=$(ip -o -4 addr show dev cni0 2>/dev/null)
  # shellcheck disable=SC2086
  set -- $address
  [ -z "$4" ] || echo "podSubnet=$4"
fi
[ ! -d /run/flannel/kube-router ] || echo policyRules=yes
. ../lib/cni-files.sh
{
  systemctl show-environment
  systemctl show -p Environment --value kubelet.service
} 2>/dev/null | grep -qiE '(^|[^_a-z])https?_proxy=.' && echo proxied=yes

[ -n "$components" ] || exit 0
# shellcheck disable=SC2086
sums=$(but_absent sha256sum $components) || exit
while read -r sum file; do
  [ -z "$sum" ] || echo "arguments=$file|$sum"
done <<END
$sums
END
