#!/bin/sh
# Checks whether the new kubelet in FOLDER accepts the flags of the installed kubelet, except the flags GONE_FLAG, and the
# configuration on stdin. If stdin is empty, only the flags are parsed.
# Arguments: FOLDER GONE_FLAG...
folder=$1
shift
. ../lib/kubelet-flags.sh
flags=$(kubelet_flags "$@")
# Users can add flags in an environment file or a drop-in of the unit. So the test runs through systemd-run, which reads these settings exactly as the kubelet's
# next start will.
own=$(systemctl show --property=Environment --value kubelet.service 2>/dev/null)
files=$(systemctl show --property=EnvironmentFiles --value kubelet.service 2>/dev/null | sed 's/ (ignore_errors=[a-z]*)$//')
set -- ${own:+"--property=Environment=$own"}
while IFS= read -r file; do
  [ ! -e "$file" ] || set -- "$@" "--property=EnvironmentFile=$file"
done <<END
$files
END
trial=$(mktemp -d "${XDG_RUNTIME_DIR:-/run}/keelson-kubelet.XXXXXXXX") || exit 74
trap 'rm -rf -- "$trial"' EXIT
trap 'exit 143' HUP INT TERM PIPE
cat >"$trial/config.yaml" || exit 74
# `$flags` is unquoted, so that the shell splits it into words. `$KUBELET_EXTRA_ARGS` is quoted, because systemd expands it.
# shellcheck disable=SC2016,SC2086
set -- systemd-run --quiet --collect --wait --pipe "$@" -- /usr/bin/env "$folder/kubelet" "--config=$trial/config.yaml" $flags '$KUBELET_EXTRA_ARGS'
[ -s "$trial/config.yaml" ] || {
  "$@" --version
  exit
}
# `--version` exits before the kubelet loads its configuration. The contradiction between the two lock flags is noticed
# right after the validation, and before the kubelet touches anything (`run` in cmd/kubelet/app/server.go). The other flags
# keep the trial away from the node's files and containers.
"$@" --exit-on-lock-contention --lock-file= "--root-dir=$trial" "--cert-dir=$trial" "--container-runtime-endpoint=unix://$trial/none.sock" >"$trial/said" 2>&1
code=$?
! grep -q 'cannot exit on lock file contention' "$trial/said" || exit 0
# A validation error ends with the whole configuration, which may hold secrets.
{ grep -E '"command failed" err=|^(Error|panic): ' "$trial/said" || tail -n 5 "$trial/said"; } | sed 's/, path: &.*/"/' >&2
exit $((code == 0 ? 1 : code))
