#!/bin/bash
# Tests TCP connections between machines. Prints `peer|ADDRESS|ok|` or `peer|ADDRESS|failed|WHY` for each address.
# Arguments: the machine's address, the same address in systemd's notation, the port, the number of seconds, whether to listen, the number of other machines
# that will connect, then the addresses to connect to.
export LC_ALL=C
own=$1 on=$2 port=$3 seconds=$4 listen=$5 callers=$6
shift 6
end=$((SECONDS + seconds))
if [ "$listen" = yes ]; then
  exec 4< <(exec timeout $((seconds + 2)) systemd-socket-activate --accept --inetd -l "$on:$port" sh -c 'timeout 2 head -c 80 >&2' 2>&1)
  listener=$!
  trap 'kill $listener 2>/dev/null' EXIT
fi

reach() {
  while :; do
    why=$(timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "keelson-peer %s\n" "$2" >&3' "$1" "$port" "$own" 2>&1) && {
      echo "peer|$1|ok|"
      return
    }
    code=$?
    [ $SECONDS -lt $end ] || break
    sleep 0.05
  done
  [ "$code" -ne 124 ] || why='no answer'
  why=$(printf %s "$why" | tail -n 1 | tr -d '|')
  why=${why##*: }
  echo "peer|$1|failed|${why:0:120}"
}

jobs=()
for peer do
  reach "$peer" &
  jobs+=($!)
done
declare -A seen
# Waits until all callers have connected. The machine also connects to itself, so one more than `$callers` is expected.
while [ "$listen" = yes ] && [ ${#seen[@]} -le "$callers" ] && [ $SECONDS -lt $end ] && read -r -t $((end - SECONDS)) -n 200 -u 4 line; do
  # Any program may connect. A line without an address is ignored.
  [[ $line =~ ^keelson-peer\ ([0-9a-f.:]+)$ ]] && seen[${BASH_REMATCH[1]}]=1
done
wait "${jobs[@]}"
exit 0
