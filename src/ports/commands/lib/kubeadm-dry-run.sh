# shellcheck shell=sh disable=SC2034
# Functions that generate manifests with the machine's own kubeadm. kubeadm writes only into `$folder`. The script removes that folder on exit, because a read
# command must leave no files.

# Sets `$stamp` to a value that identifies the machine's kubeadm binary. Exits with 127 if kubeadm is missing or empty, so that it is installed again. A power
# failure may leave an empty file.
find_kubeadm() {
  program=$(command -v kubeadm) && [ -s "$program" ] || exit 127
  stamp=$(stat -Lc %d-%i-%s-%.9Z -- "$program") || exit 74
}

# take_config PATCHED writes the configuration from stdin to `$folder/config`. If PATCHED is not empty, it also writes the patches to `$folder/patches`, and
# points the configuration at that folder.
take_config() {
  umask 077
  folder=$(mktemp -d "${XDG_RUNTIME_DIR:-/run}/keelson-dryrun.XXXXXXXX") || exit 74
  trap 'rm -rf -- "$folder"' EXIT
  trap 'exit 143' HUP INT TERM PIPE
  cat >"$folder/config" || exit 74
  [ -n "$1" ] || return 0
  mkdir "$folder/patches" &&
    sed -n 's/^#patch //p' "$folder/config" |
    while read -r name content; do
      printf %s "$content" | base64 -d >"$folder/patches/$name" || exit 1
    done &&
    sed -i "s#^  directory: .*#  directory: $folder/patches#" "$folder/config" || exit 74
}

# make_manifests PHASE... runs a dry run of `kubeadm init phase`. If kubeadm fails, the script exits with kubeadm's exit code. A damaged binary is reported as
# missing (127).
make_manifests() {
  GOGC=off GOMAXPROCS=1 KUBEADM_INIT_DRYRUN_DIR="$folder" kubeadm init phase "$@" --dry-run --config "$folder/config" >"$folder/out" 2>&1
  code=$?
  case $code in
    # kubeadm 1.31 writes to a directory with a random name.
    0) [ ! -d "$folder/tmp" ] || find "$folder/tmp" \( -name '*.yaml' -o -name '*.env' \) -exec mv -t "$folder" {} + || exit 74 ;;
    126 | 132 | 135 | 139) exit 127 ;;
    *)
      cat "$folder/out" >&2
      exit $code
      ;;
  esac
}
