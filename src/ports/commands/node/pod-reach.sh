#!/bin/sh
# Tests what a pod on this machine needs (see podReach in service-reach.ts for the output).
# Arguments: the kubelet's resolvConf or nothing, the uid of a pod or nothing, a DNS query as `printf` escapes without a percent sign, the paths of
# plug-ins in one word, the query for the root, the addresses of forwarders in one word, the DNS address of pods or nothing, then the addresses
# of DNS pods on other nodes.
. ./host-ports.sh
[ -z "$1" ] || [ -e "$1" ] || echo resolver=missing
for plugin in $4; do
  [ -s "$plugin" ] || echo "plugin=$plugin"
done
resolver=${1:-/etc/resolv.conf} pod=$2 question=$3 root=$5 forwarders=$6 dns=$7 seconds=2
shift 7

# Prints the network namespace of the pod. Its cgroup has the uid with hyphens or with underscores, and may also hold a monitor in the machine's network.
network_of_pod() {
  grep -ls "pod$(echo "$pod" | tr - .)" /proc/[0-9]*/cgroup | while read -r file; do
    network=${file%cgroup}ns/net
    [ "$(readlink "$network")" = "$(readlink /proc/self/ns/net)" ] || { echo "$network"; break; }
  done
}

# over_udp ADDRESS DD_OPTION... sends the query as one datagram, which a printf may not do. UDP has no length before a message.
over_udp() {
  # shellcheck disable=SC2086
  timeout $seconds $inside bash -c 'exec 3<>"/dev/udp/$1/53" && printf "${0:8}" | dd iflag=fullblock "${@:2}" >&3 && head -c 12 <&3 | od -An -v -tx1 | tr -d " \n" | sed "s/^/0000/"' "$question" "$@" 2>/dev/null
}

if [ -z "$pod" ]; then
  inside=
  lost_host_ports &
  ask() {
    timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/53" && printf "$1" >&3 && head -c 14 <&3 | od -An -v -tx1 | tr -d " \n"' "$1" "$question" 2>/dev/null
  }
else
  network=$(network_of_pod)
  [ -n "$network" ] || { echo "the pod has no process with a network of its own" >&2; exit 1; }
  inside="nsenter --net=$network"
  $inside true || exit 1
  ask() { over_udp "$1" bs=512; }
fi

# mtu_to ADDRESS prints the MTU of the route to the address, or else that of its interface.
mtu_to() {
  route=$($inside ip -o route get "$1") || return
  device=${route#* dev }
  case $route in *' mtu '*) ;; *) route=$($inside ip -o link show dev "${device%% *}") || return ;; esac
  route=${route#* mtu }
  route=${route#lock }
  echo "${route%% *}"
} 2>/dev/null

# passes ADDRESS BYTES tests whether an IP packet of this size arrives. A DNS server ignores the zeros after a query.
passes() {
  case $1 in *:*) headers=48 ;; *) headers=28 ;; esac
  [ -n "$(over_udp "$1" "bs=$(($2 - headers))" conv=sync)" ]
}

try_full_size() {
  mtu=$(mtu_to "$1") || return 0
  largest=$mtu
  if ! passes "$1" "$mtu"; then
    largest=$(for size in "$mtu" 8900 8000 4000 1500 1450 1400 1350 1300 1200 1000 500; do
      [ "$size" -le "$mtu" ] && passes "$1" "$size" && echo "$size" &
    done | sort -n | tail -n 1)
    # A busy machine may have lost the large packets by chance. If no size passes, the size is not the cause.
    if [ "${largest:=$mtu}" != "$mtu" ] && passes "$1" "$mtu"; then largest=$mtu; fi
  fi
  echo "mtu=$1|$mtu|$largest"
}

# code_of ADDRESS SECONDS prints the response code for the root, or nothing: 0 and 3 are answers, and 2 is SERVFAIL.
code_of() (
  question=$root seconds=$2
  over_udp "$1" bs=512 | cut -c 12
)

# A pod cannot use a name server on the machine's loopback address. A forwarder hands on the refusal of any name server, so none may refuse.
machine_resolves() {
  codes=$(awk '$1 == "nameserver" && $2 !~ /^(127\.|::1$)/ { print $2 }' "$resolver" 2>/dev/null | head -n 3 | while read -r server; do
    inside='' code_of "$server" 1 &
  done)
  [ -n "$codes" ] && ! echo "$codes" | grep -qv '[03]'
}

# CoreDNS waits two seconds for a name server before it asks the next one.
forwards() {
  case $(code_of "$1" 3) in '' | 2) return 1 ;; esac
}

if [ -n "$forwarders" ]; then
  machine_resolves || exit 0
  echo outside=resolves
  for address in $forwarders; do
    forwards "$address" || forwards "$address" || [ -z "$(over_udp "$address" bs=512)" ] || echo "outside=$address" &
  done
  wait
fi &

for address in $dns "$@"; do
  (
    answer=$(ask "$address")
    [ -n "$answer" ] || answer=$(ask "$address")
    echo "answer=$address|$answer"
    [ -z "$answer" ] || [ "$address" = "$dns" ] || try_full_size "$address"
  ) &
done
wait
