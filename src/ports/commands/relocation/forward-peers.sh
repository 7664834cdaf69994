#!/bin/sh
# Puts other members' old addresses on the loopback interface, and forwards their peer port. TLS stays end to end. systemd removes all of it after 15 minutes.
# Arguments: the port, then pairs of an old and a new address.
port=$1
shift
systemctl stop 'etcd-old-address-*.service' || exit 1
proxy=/usr/lib/systemd/systemd-socket-proxyd
[ -x "$proxy" ] || proxy=${proxy#/usr}
ip=$(command -v ip)
while [ $# -gt 0 ]; do
  case $1 in
    *:*) old="[$1]" new="[$2]" address="$1/128 dev lo" only='nodad preferred_lft 0' ;;
    *) old=$1 new=$2 address="$1/32 dev lo" only='scope host' ;;
  esac
  [ -x "$proxy" ] || {
    echo 'systemd-socket-proxyd is not installed' >&2
    exit 1
  }
  systemd-run --quiet --collect --unit "etcd-old-address-$#" -p RuntimeMaxSec=900 \
    -p "ExecStartPre=$ip addr replace $address $only" -p "ExecStopPost=-$ip addr del $address" \
    systemd-socket-activate -l "$old:$port" "$proxy" "$new:$port" || exit 1
  shift 2
done
