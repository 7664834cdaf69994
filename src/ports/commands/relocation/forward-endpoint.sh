#!/bin/sh
# Puts a dead endpoint's address on the loopback interface, and forwards its port. That ends when flanneld has the new endpoint, or after an hour.
# Arguments: the old address and port, then the new host and port.
unit='old-api-endpoint.service'
systemctl stop $unit 2>/dev/null
# An address that is in use stays with its owner. A cached entry stays REACHABLE for up to 45 s after the owner has gone.
ip neigh flush to "$1" >/dev/null 2>&1
# shellcheck disable=SC2016
! timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>/dev/null || exit 0
! ip neigh show to "$1" nud reachable | grep -q . || exit 0
case $1 in
  *:*) old="[$1]" address="$1/128 dev lo" only='nodad preferred_lft 0' ;;
  *) old=$1 address="$1/32 dev lo" only='scope host' ;;
esac
case $3 in *:*) new="[$3]" ;; *) new=$3 ;; esac
ip=$(command -v ip)
# The listener fails if haproxy or an API server has the port on all addresses. That server then answers itself.
systemd-run --quiet --collect --unit $unit -p RuntimeMaxSec=3600 \
  -p "ExecStartPre=$ip addr replace $address $only" -p "ExecStopPost=-$ip addr del $address" /bin/sh -c "
    systemd-socket-activate -l '$old:$2' /lib/systemd/systemd-socket-proxyd '$new:$4' &
    until grep -lsx flanneld /proc/[0-9]*/comm | sed s/comm/environ/ | xargs grep -qsxzF 'KUBERNETES_SERVICE_HOST=$3' /dev/null; do sleep 2; done"
