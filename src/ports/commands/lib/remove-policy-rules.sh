# shellcheck shell=sh
# remove_policy_rules removes the chains and sets of keelson's kube-router, if that has run since the last boot. It prints `left|WHAT` for what it could not
# remove, and needs remove-rules.sh.
remove_policy_rules() {
  mark=/run/flannel/kube-router
  [ -d "$mark" ] || return 0
  if command -v iptables-save >/dev/null || command -v iptables-nft-save >/dev/null; then
    stays=$(remove_rules kube-router no)
  else
    stays='left|rules of kube-router, because the machine has no iptables'
  fi
  [ -z "$stays" ] || {
    printf '%s\n' "$stays"
    return 0
  }
  # A set that no rule uses has no effect, so a machine without ipset may keep them.
  for name in $(ipset list -n 2>/dev/null | grep -E '^(inet6:)?(KUBE-(SRC|DST)-|kube-router-local-pods)'); do
    ipset destroy "$name" 2>/dev/null
  done
  rmdir -- "$mark"
}
