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
. ../lib/remove-policy-rules.sh
. ../lib/remove-flannel.sh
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

# The kernel keeps kube-proxy's virtual servers, which then hold the node ports. Only ipvsadm could delete them, and others may have servers of their own.
remove_ipvs() {
  ! ip link show kube-ipvs0 >/dev/null 2>&1 || ! grep -qE '^(TCP|UDP|SCTP) ' /proc/net/ip_vs 2>/dev/null ||
    echo "left|kube-proxy's IPVS virtual servers (ipvsadm --clear deletes all at once)"
  remove_link kube-ipvs0 dummy
  for name in $(ipset list -n 2>/dev/null | grep '^KUBE-'); do
    ipset destroy "$name" || echo "left|ipset $name"
  done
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

# Cilium has renamed the CNI files of other programs.
restore_cni_files() {
  for file in /etc/cni/net.d/*.cilium_bak; do
    [ ! -f "$file" ] || mv -n -- "$file" "${file%.cilium_bak}" || exit 1
  done
}

# kube-proxy and flannel bring their own iptables. Without nft, nothing on the machine can tell whether they have left rules.
has_unseen_rules() {
  ! command -v iptables-save >/dev/null && ! command -v iptables-nft-save >/dev/null || return 1
  ! command -v nft >/dev/null || nft list chains 2>/dev/null | grep -q 'chain \(KUBE\|FLANNEL\)-'
}

# The next lines report rules that stay.
remove_policy_rules >/dev/null
remove_rules all "$flannel"
! has_unseen_rules || echo 'left|iptables rules of Kubernetes, because the machine has no iptables'
! command -v nft >/dev/null || remove_tables
[ "$only" = no ] || remove_namespaces
[ "$flannel" = no ] || remove_flannel "$plugin"
[ "$cilium" = no ] || { remove_cilium && restore_cni_files; }
remove_ipvs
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
