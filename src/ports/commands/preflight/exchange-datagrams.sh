#!/bin/bash
# Tests whether UDP datagrams from the other machines arrive. Prints `heard|ADDRESS` or `silent|ADDRESS` for each machine.
# Arguments: the machine's address, the same address in systemd's notation, the port, the number of seconds, then the addresses of all machines.
export LC_ALL=C
own=$1 on=$2 port=$3 seconds=$4
shift 4
end=$((SECONDS + seconds))
# `dd` reads one datagram at a time, and passes it on immediately.
exec 4< <(exec timeout $((seconds + 2)) systemd-socket-activate --datagram -l "$on:$port" sh -c 'exec dd bs=200 status=none <&3' 2>/dev/null)
listener=$!
trap 'kill $listener 2>/dev/null' EXIT
declare -A heard knows

# say WORD ADDRESS sends a datagram with WORD and this machine's address to ADDRESS.
say() {
  { printf '%s %s\n' "$1" "$own" >"/dev/udp/$2/$port"; } 2>/dev/null
}

left=$#
while [ $left -gt 0 ] && [ $SECONDS -lt $end ]; do
  for peer do
    [ -n "${knows[$peer]}" ] || say keelson-calls "$peer"
  done
  while read -r -t 0.3 -u 4 word from; do
    # Datagrams without a valid address are ignored, because any program may send to this port.
    [[ $from =~ ^[0-9a-f.:]+$ ]] || continue
    heard[$from]=1
    case $word in
      keelson-calls) say keelson-hears "$from" ;;
      keelson-hears) knows[$from]=1 ;;
    esac
  done
  left=0
  for peer do
    [ -n "${heard[$peer]}" ] && [ -n "${knows[$peer]}" ] || left=$((left + 1))
  done
done
for peer in "${!heard[@]}"; do
  say keelson-hears "$peer"
done
for peer do
  if [ -n "${heard[$peer]}" ]; then echo "heard|$peer"; else echo "silent|$peer"; fi
done
exit 0
