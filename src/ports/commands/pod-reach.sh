#!/bin/sh
# Tests what a pod on this machine needs (see podReach in service-reach.ts for the output).
# Arguments: the kubelet's resolvConf or nothing, a DNS query as `printf` escapes without a percent sign, then the addresses of DNS servers.
[ -z "$1" ] || [ -e "$1" ] || echo resolver=missing
question=$2
shift 2
ask() {
  timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/53" && printf "$1" >&3 && head -c 14 <&3 | od -An -v -tx1 | tr -d " \n"' "$1" "$question" 2>/dev/null
}
for address do
  (
    answer=$(ask "$address")
    [ -n "$answer" ] || answer=$(ask "$address")
    echo "answer=$address|$answer"
  ) &
done
wait
