#!/bin/sh
# Connects a network namespace to the lab's bridge, and runs its arguments there.
set -eu

for group in $MACHINE_GROUPS; do
  echo $$ >"$group/cgroup.procs"
done

ip netns add "$NETWORK_NAMESPACE"
ip link add "$VETH" type veth peer name host0 netns "$NETWORK_NAMESPACE"
ip link set "$VETH" master "$BRIDGE" up
ip -n "$NETWORK_NAMESPACE" -batch - <<END
link add wire type bridge stp_state 0 forward_delay 0 mcast_snooping 0
tuntap add tap0 mode tap
link set host0 master wire up
link set tap0 master wire up
link set wire up
END
exec nsenter --net="/run/netns/$NETWORK_NAMESPACE" "$@"
