# shellcheck shell=sh
# remove_rules kubelet|cilium|kube-router|flannel|all FLANNEL removes the cluster's iptables rules from both backends, nft and legacy. It prints `left|WHAT` for rules that it could not
# remove.
remove_rules() {
  for family in ip ip6; do
    tools="${family}tables-nft ${family}tables-legacy"
    command -v "${family}tables-nft-save" >/dev/null || tools="$tools ${family}tables"
    for tool in $tools; do
      command -v "$tool-save" >/dev/null && command -v "$tool-restore" >/dev/null || continue
      saved=$("$tool-save" 2>/dev/null) || continue
      # The chains of the CNI plug-ins stay if a network other than flannel's has also used the plug-ins.
      cni=yes
      ! printf '%s\n' "$saved" | grep '^-A CNI-' | grep -o 'name: [\]"[^\"]*' | grep -qv '"cbr0$' || cni=no
      change=$(printf '%s\n' "$saved" | changed_rules "$1" "$2" $cni)
      [ -n "$change" ] || continue
      printf '%s\n' "$change" | "$tool-restore" -w 10 --noflush || echo "left|rules of $tool"
    done
  done
}

# changed_rules kubelet|cilium|kube-router|flannel|all FLANNEL CNI turns the output of `iptables-save` into input for `iptables-restore --noflush`. That input flushes the cluster's chains
# (by declaring them), deletes the rules that jump to them from other chains, and then deletes the chains.
changed_rules() {
  awk -v whose="$1" -v flannel="$2" -v cni="$3" '
    function ours(chain) {
      if (whose == "kubelet") return chain ~ /^KUBE-(FIREWALL|KUBELET-CANARY|IPTABLES-HINT)$/
      if (whose == "cilium") return chain ~ /^(OLD_)?CILIUM_/
      if (whose == "kube-router") return chain ~ /^KUBE-(ROUTER|POD-FW|NWPLCY)-/
      return (whose == "all" && chain ~ /^KUBE-/) || (flannel == "yes" && (chain ~ /^FLANNEL-/ || (cni == "yes" && chain ~ /^CNI-/)))
    }
    /^[*]/ { table = $1; chains = rules = gone = ""; next }
    /^:/ {
      chain = substr($1, 2)
      if (ours(chain)) {
        chains = chains ":" chain " - [0:0]\n"
        gone = gone "-X " chain "\n"
      }
      next
    }
    /^-A / {
      # Quoted comments may contain anything, and are ignored.
      line = $0
      gsub(/"([^"\\]|\\.)*"/, "", line)
      if (ours($2) || !match(line, / -[jg] [^ ]+/)) next
      if (ours(substr(line, RSTART + 4, RLENGTH - 4))) rules = rules "-D " substr($0, 4) "\n"
      next
    }
    /^COMMIT/ { if (chains != "") printf "%s\n%s%s%sCOMMIT\n", table, chains, rules, gone }'
}
