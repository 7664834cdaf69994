#!/bin/sh
# Says how the machine resolves the endpoint's name, now and after its next boot (see endpointName in load-balancer.ts).
# Argument: the name, in lower case.
name=$1

# A name server that is down would otherwise delay each lookup by 5 s.
export RES_OPTIONS=timeout:1

# lists FILE succeeds if a file in the format of /etc/hosts has the name.
lists() {
  awk -v name="$name" '{ sub(/#.*/, ""); for (n = 2; n <= NF; n++) if (tolower($n) == name) found = 1 } END { exit !found }' "$1" 2>/dev/null
}

# The last setting counts. A data source may give it too, and then only the file's header tells.
is_rewritten() {
  [ -d /etc/cloud/ ] && [ ! -e /etc/cloud/cloud-init.disabled ] || return 1
  setting=$(
    awk '/^manage_etc_hosts:/ { sub(/#.*/, ""); last = tolower($0) } END { print last }' /dev/null "$@" 2>/dev/null
  )
  case $setting in
    '') grep -q "^#.*'manage_etc_hosts' as True" /etc/hosts 2>/dev/null ;;
    *true* | *yes* | *template*) ;;
    *) return 1 ;;
  esac
}

# A resolver on loopback, such as systemd-resolved, also answers from /etc/hosts.
is_in_dns() {
  if grep -q '^nameserver[[:space:]]*127\.' /etc/resolv.conf; then
    timeout 5 resolvectl query --synthesize=no -- "$name"
  else
    timeout 5 getent -s dns ahosts "$name"
  fi >/dev/null
} 2>/dev/null

found=$(timeout 5 getent ahosts "$name")
case $? in
  0) echo "address=${found%%[[:space:]]*}" ;;
  2 | 124) ;;
  *)
    echo 'getent cannot tell' >&2
    exit 74
    ;;
esac

set --
for file in /etc/cloud/cloud.cfg /etc/cloud/cloud.cfg.d/*.cfg /var/lib/cloud/instance/vendor-cloud-config.txt /var/lib/cloud/instance/cloud-config.txt; do
  [ ! -f "$file" ] || set -- "$@" "$file"
done
is_rewritten "$@" || exit 0
template=/etc/cloud/templates/hosts.redhat.tmpl
[ ! -e /etc/debian_version ] || template=/etc/cloud/templates/hosts.debian.tmpl
if lists "$template"; then exit 0; fi
echo "template=$template"
if lists /etc/hosts && ! is_in_dns; then echo lostAtBoot=yes; fi
