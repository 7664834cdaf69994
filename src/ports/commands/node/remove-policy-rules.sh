#!/bin/sh
# Removes the rules that kube-router has left on a node.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
. ../lib/remove-rules.sh
. ../lib/remove-policy-rules.sh

left=$(remove_policy_rules) || exit 1
[ -z "$left" ] || {
  printf '%s\n' "$left" | sed 's/^left|/cannot remove the /' >&2
  exit 70
}
