# shellcheck shell=sh
# The CNI plug-in portmap writes the rules of a host port only when its pod starts, with the id of the sandbox in a comment. The CNI library keeps each pod's
# request in a file.

# Prints portmap's rules, from both of its backends. Fails if a table cannot be read. The tools exit with 1 if a chain or table does not exist.
portmap_rules() {
  for tool in iptables ip6tables; do
    command -v "$tool" >/dev/null || continue
    "$tool" -w 2 -t nat -S CNI-HOSTPORT-DNAT || [ $? -eq 1 ] || return
  done
  command -v nft >/dev/null || return 0
  for family in ip ip6; do
    nft list table "$family" cni_hostport || [ $? -eq 1 ] || return
  done
} 2>/dev/null

# Prints `hostPort=NAMESPACE|POD|PORTS` for each running pod of containerd whose host ports have no rule.
lost_host_ports() {
  requests=$(grep -ls '"portMappings":\[{"HostPort"' /var/lib/cni/results/*-eth0)
  [ -n "$requests" ] || return 0
  rules=$(portmap_rules) || return 0
  for request in $requests; do
    id=${request%-eth0}
    id=${id##*-}
    case $rules in *"$id"*) continue ;; esac
    [ -d "/run/containerd/io.containerd.runtime.v2.task/k8s.io/$id" ] || continue
    # Other pod networks, such as Cilium, may serve host ports themselves.
    sed 's/.*"config":"\([^"]*\)".*/\1/' "$request" | base64 -d | grep -q '"portmap"' || continue
    printf 'hostPort=%s|%s|%s\n' "$(cni_argument K8S_POD_NAMESPACE)" "$(cni_argument K8S_POD_NAME)" \
      "$(grep -o '"HostPort":[0-9]*' "$request" | cut -d : -f 2 | sort -nu | paste -s -d ,)"
  done
} 2>/dev/null

cni_argument() { sed -n "s/.*\\[\"$1\",\"\\([^\"]*\\)\"\\].*/\\1/p" "$request"; }
