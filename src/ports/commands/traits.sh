#!/bin/sh
# Prints what the owner of an adopted cluster has set up beside kubeadm (see traits.ts for the output).
# Arguments: the endpoint's DNS name or nothing, the encryption configuration or nothing, and then files.
. ./lib/but-absent.sh
name=$1
encryption=$2
shift 2
but_absent ls /etc/kubernetes >/dev/null || exit

if [ -n "$name" ] && [ -f /etc/hosts ]; then
  awk -v name="$name" '{ sub(/#.*/, ""); for (n = 2; n <= NF; n++) if (tolower($n) == name) print "hosts=" $1 }' /etc/hosts || exit 74
fi

# Only a machine that has yet to join asks DNS, because a lookup can take seconds.
if [ ! -s /etc/kubernetes/kubelet.conf ]; then
  if [ -n "$name" ] && timeout 10 getent hosts "$name" >/dev/null; then echo resolves=yes; fi
fi

if [ ! -f /etc/kubernetes/manifests/kube-apiserver.yaml ]; then
  cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "0A" { sub(/.*:/, "", $2); print "port=" $2 }'
  if [ -n "$(ls /etc/kubernetes/manifests 2>/dev/null)" ] || systemctl is-active --quiet haproxy-local.service 2>/dev/null; then
    connections=$(ss -Htnp state established 2>/dev/null) || echo 'client=|whatever ss could not list'
    printf '%s\n' "$connections" |
      awk '$4 ~ /^(127\.|\[::1\]|\[::ffff:127\.)/ && split($0, quoted, "\"") > 1 { sub(/.*:/, "", $4); print "client=" $4 "|" quoted[2] }' | sort -u
  fi
fi

# Only the socket's path is printed, because the file contains keys. A container may see the socket in another directory, so its file name is looked for.
if [ -f "$encryption" ]; then
  sockets=$(sed -n "/^ *#/d; s#.*endpoint[\"']*: *[\"']*unix://\([^\"' ,}]*\).*#\1#p" -- "$encryption") || exit 74
  for socket in $sockets; do
    if grep -qF -e "${socket##*/}" /proc/net/unix; then echo "kms=$socket|listens"; else echo "kms=$socket|"; fi
  done
fi

pid=$(systemctl show -p MainPID --value kubelet.service 2>/dev/null)
config=$(tr '\0' ' ' 2>/dev/null <"/proc/${pid:-0}/cmdline" | sed -n 's/.* --config[= ]\([^ ]*\).*/\1/p')
if [ -f "$config" ]; then
  text=$(base64 -w0 -- "$config") || exit 74
  echo "kubelet=$text"
fi

for file do
  [ -e "$file" ] || echo "lacks=$file"
done
