#!/bin/sh
# Starts an API server for a few seconds in an isolated network, without etcd and clients. The server reads its files and checks its settings before it waits
# for etcd. The script fails only if the server exits with an error message that the missing network cannot explain.
# Arguments: SOCKET IMAGE MOUNTS SECONDS PROGRAM ARGUMENT...
#   MOUNTS   a line `HOST_PATH|CONTAINER_PATH|ro` or `...|rw` for each volume
#   SECONDS  the time after which a server that still runs counts as started
socket=$1
image=$2
mounts=$3
seconds=$4
shift 4
. ../lib/deadline.sh
name=keelson-try-$$
folder=$(mktemp -d) || exit 74
client() {
  ctr --address "$socket" --namespace k8s.io "$@"
}
trap '{ client tasks kill --signal SIGKILL "$name"; wait; client containers rm "$name"; rm -rf -- "$folder"; } >/dev/null 2>&1' EXIT
trap 'exit 143' HUP INT TERM PIPE

set -- "$image" "$name" "$@"
while IFS='|' read -r path inside mode; do
  # A missing path is not mounted, because the kubelet creates some folders only when it starts the pod.
  [ ! -e "$path" ] || set -- --mount "type=bind,src=$path,dst=$inside,options=rbind:$mode" "$@"
done <<END
$mounts
END
{
  client run --rm "$@" >"$folder/said" 2>&1
  echo ended >"$folder/ended"
} &
# The server's first connection to etcd fails while it still reads its files. It has accepted them only if it is still running at the third attempt.
waits_for_etcd() {
  sed -n 's/.*\[\(Channel [^]]*\)\].*failed to connect to.*/\1/p' "$folder/said" 2>/dev/null | awk '++seen[$0] == 3 { found = 1 } END { exit !found }'
}
set_deadline "$seconds"
until [ -e "$folder/ended" ] || is_late; do
  ! waits_for_etcd || exit 0
  sleep 0.2
done
# Of a message with several lines only the first is kept. The server quotes the whole of a file that lacks `kind` or `apiVersion`, and the file may hold secrets.
reason=$(sed '/"command failed" err=<$/{N;s/<\n[[:space:]]*/"/;s/$/"/;}' "$folder/said" |
  grep -E '"command failed" err=|^(Error|panic): ' |
  tail -n 1 |
  sed "s/ is missing in '.*/ is missing in the file\"/")
case $reason in
  '' | *listen* | *'context deadline exceeded'* | *unreachable* | *'no such host'*) exit 0 ;;
esac
printf '%s\n' "$reason"
exit 1
