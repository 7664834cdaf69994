#!/bin/sh
# Tests whether the machine reaches the Services of the Kubernetes API and of the cluster's DNS.
# Arguments: the address of the API's Service, the address of the DNS Service, and a DNS query as `printf` escapes, without a percent sign.
# The first argument alone asks for a quick test of the API's Service.
if [ $# = 1 ]; then seconds=0.5; else seconds=3; fi
timeout $seconds bash -c 'exec 3<>"/dev/tcp/$0/443"' "$1" 2>/dev/null && echo api=ok
[ $# != 1 ] || exit 0
answer=$(timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/53" && printf "$1" >&3 && head -c 14 <&3 | od -An -v -tx1 | tr -d " \n"' "$2" "$3" 2>/dev/null)
[ -z "$answer" ] || echo "dns=$answer"
exit 0
