#!/bin/sh
# Removes the rules, interfaces, network namespaces and files that the pod network has left.
# Arguments: whether keelson applied flannel, whether flannel's pod installed its plug-in, whether no other runtime uses CNI (each yes or no), the virtual IP,
# and whether Cilium's traces belong to this cluster.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
flannel=$1
plugin=$2
only=$3
virtual_ip=$4
cilium=$5
. ../lib/remove-tree.sh
. ../lib/remove-rules.sh
. ../lib/remove-cilium.sh

remove_tables() {
  nft list tables 2>/dev/null | while read -r _ family name; do
    case "$name $flannel $only" in
      'kube-proxy '* | flannel-ipv[46]\ yes\ * | cni_hostport\ yes\ yes)
        nft delete table "$family" "$name" || echo "left|nft table $family $name"
        ;;
    esac
  done
}

# remove_link NAME KIND removes the interface of this name if it is of this kind.
remove_link() {
  if ! command -v ip >/dev/null; then
    [ ! -d "/sys/class/net/$1" ] || echo "left|interface $1"
    return 0
  fi
  # `ip` looks for the interface, because /sys may show those of another network namespace.
  ip -d link show dev "$1" 2>/dev/null | grep -qw -e "$2" || return 0
  ip link delete dev "$1" || echo "left|interface $1"
}

is_in_use() {
  for process in /proc/[0-9]*; do
    [ ! "$process/ns/net" -ef "$1" ] || return 0
  done
  return 1
}

remove_namespaces() {
  for namespace in /run/netns/cni-*; do
    [ -e "$namespace" ] || continue
    # All pods of this cluster have been stopped. So a namespace that is still in use belongs to another runtime, and stays.
    if is_in_use "$namespace"; then
      echo "left|$namespace"
      continue
    fi
    umount -- "$namespace" 2>/dev/null
    rm -f -- "$namespace" || echo "left|$namespace"
  done
  [ ! -d /run/netns ] || mountpoint -q /run/netns || rmdir --ignore-fail-on-non-empty /run/netns
}

remove_flannel() {
  remove_link flannel.1 vxlan
  remove_link flannel-v6.1 vxlan
  remove_link cni0 bridge
  network=/etc/cni/net.d/10-flannel.conflist
  [ ! -f "$network" ] || [ -L "$network" ] || ! grep -q '"flannel"' "$network" || rm -f -- "$network" || exit 1
  [ "$plugin" = no ] || rm -f -- /opt/cni/bin/flannel || exit 1
  remove /run/flannel /var/lib/cni/flannel /var/lib/cni/networks/cbr0 || exit 1
  rm -f -- /var/lib/cni/results/cbr0-* || exit 1
}

# kube-proxy and flannel bring their own iptables. Without nft, nothing on the machine can tell whether they have left rules.
has_unseen_rules() {
  ! command -v iptables-save >/dev/null && ! command -v iptables-nft-save >/dev/null || return 1
  ! command -v nft >/dev/null || nft list chains 2>/dev/null | grep -q 'chain \(KUBE\|FLANNEL\)-'
}

remove_rules all "$flannel"
! has_unseen_rules || echo 'left|iptables rules of Kubernetes, because the machine has no iptables'
! command -v nft >/dev/null || remove_tables
[ "$only" = no ] || remove_namespaces
[ "$flannel" = no ] || remove_flannel
[ "$cilium" = no ] || remove_cilium
remove_link kube-ipvs0 dummy
if [ -n "$virtual_ip" ]; then
  ip -o addr show to "$virtual_ip" 2>/dev/null | while read -r _ interface _ address _; do
    ip addr del "$address" dev "${interface%@*}" || echo "left|$address on $interface"
  done
fi
[ "$only" = no ] || rm -f -- /var/lib/cni/results/cni-loopback-* || exit 1
for entry in /var/lib/cni/networks /var/lib/cni/results /var/lib/cni; do
  [ ! -d "$entry" ] || [ -L "$entry" ] || rmdir --ignore-fail-on-non-empty -- "$entry"
done
exit 0
