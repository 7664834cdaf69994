#!/bin/sh
# Prints the machine's addresses, and whether another machine has the given address.
# Argument: an address that no machine should have yet, or nothing.
# If `ip` fails, here or below, the whole script is killed, because the pipeline would hide the exit code of `ip`.
{ ip -o addr show || kill "$$"; } | sed -n 's/^[0-9]*: \([^ ]*\) *inet6\{0,1\} \([^ ]*\) .*/address=\1|\2/p'
[ -n "$1" ] || exit 0
# The kernel's cached entry proves nothing: it stays REACHABLE for up to 45 s after the owner has gone, and a STALE one is verified only 5 s after its next use.
# Without an entry, a packet makes the kernel resolve the address at once (ARP or neighbour discovery).
ip neigh flush to "$1" >/dev/null 2>&1
bash -c 'echo >"/dev/udp/$0/9"' "$1" 2>/dev/null
sleep 0.3
{ ip neigh show to "$1" || kill "$$"; } | sed -n 's/.* lladdr \([^ ]*\).* REACHABLE.*/taken=\1/p'
exit 0
