# shellcheck shell=sh disable=SC2154
# The one restore of a snapshot, for real restores and for drills.

# restore_snapshot RUNNER... runs `$tool` in the container that RUNNER starts, and makes the data directory `$new` from `$snapshot`. The caller also sets
# `$member`, `$url`, `$all`, `$cluster_token` and `$bump`, as restore-member.sh describes them.
restore_snapshot() {
  "$@" "$tool" snapshot restore "$snapshot" --data-dir "$new" --name "$member" --initial-cluster "$all" \
    --initial-advertise-peer-urls "$url" --initial-cluster-token "$cluster_token" --bump-revision "$bump" --mark-compacted
}
