#!/bin/sh
# Prints what is at a machine's old address (see relocation.ts for the output).
# Arguments: the address, then ports.
address=$1
shift
own=$(ip -o addr show to "$address") || exit 74
[ -z "$own" ] || {
  echo own
  exit 0
}
# A cached entry stays REACHABLE for up to 45 s after its owner has gone.
ip neigh flush to "$address" >/dev/null 2>&1
for port do
  # shellcheck disable=SC2016
  timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo answers' "$address" "$port" 2>/dev/null &
done
wait
! ip neigh show to "$address" nud reachable | grep -q . || echo taken
