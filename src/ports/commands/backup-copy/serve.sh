#!/bin/sh
# Serves a backup with a temporary etcd and API server, or removes all of that. It is stored in the copy's directory, where control.sh puts its input.
# Argument: run or clear.
. ../lib/flush.sh
. ../lib/proxy.sh
. ../lib/pull-image.sh
. ../lib/restore-snapshot.sh
folder=${0%/*}
data=$folder/data
name=keelson-${folder##*/}
at_boot=/etc/systemd/system/$name-clear.service
wanted=/etc/systemd/system/multi-user.target.wants/$name-clear.service
read -r memory socket etcd_image server_image tool bump <"$folder/settings"
umask 077

client() {
  ctr --connect-timeout 5s --address "$socket" -n k8s.io "$@"
}

# contain PART MIB OPTION... runs a container that sees only the copy's data. Without --with-ns it gets a new network namespace with nothing but loopback.
contain() {
  part=$1
  limit=$2
  shift 2
  client run --rm --fifo-dir "$folder" --pid-file "$folder/$part.pid" --memory-limit $((limit * 1048576)) --env "GOMEMLIMIT=$((limit * 3 / 4))MiB" \
    --mount "type=bind,src=$data,dst=/copy,options=rbind:rw" "$@" 2>"$folder/$part.log"
}

# fail PART TEXT reports the first failure, with the end of that part's log.
fail() {
  { echo "$2" && sed '/^goroutine /,$d' "$folder/$1.log" | tail -n 15 | cut -c -600; } >"$folder/$1.failed"
  ln -- "$folder/$1.failed" "$data/failed"
  exit 1
}

# ended PART PROGRAM CODE. The file `broken` says that a program has refused the data, and that no lack of memory is to blame.
ended() {
  [ "$3" != 137 ] || fail "$1" "$2 was killed, probably at its memory limit of $limit MiB"
  [ "$1" = ask ] || [ -e "$data/failed" ] || : >"$data/broken"
  fail "$1" "$2 ended with exit code $3"
}

await() {
  until [ -s "$1" ]; do sleep 0.2; done
}

# If the machine runs out of memory, the kernel kills the copy before anything else.
expendable() {
  await "$folder/$1.pid"
  echo 1000 >"/proc/$(cat "$folder/$1.pid")/oom_score_adj"
}

get_image() {
  images=$(client images ls -q) || return
  ! printf '%s\n' "$images" | grep -qxF -e "$etcd_image" || return 0
  printf '%s\n' "$images" >"$folder/images-before" && flush "$folder/images-before" || return
  if [ -f "$data/image.tar" ]; then
    client images import "$data/image.tar" && rm -- "$data/image.tar"
  else
    pull_image "$socket" "$etcd_image"
  fi
}

ask_etcd() {
  contain ask 128 --with-ns "network:$network" "$etcd_image" "$name-ask" etcdctl --dial-timeout 10m --command-timeout 10m "$@"
}

# Only a drill raises the revision as a real restore does. Without that, objects can be read with an older etcdctl too.
restore() {
  set -- contain restore "$memory" "$etcd_image" "$name-restore"
  snapshot=/copy/etcd.db new=/copy/etcd member=default url=http://localhost:2380 all=default=http://localhost:2380 cluster_token=$name
  if [ "$bump" = 0 ]; then "$@" "$tool" snapshot restore "$snapshot" --data-dir "$new"; else restore_snapshot "$@"; fi
}

serve() {
  await "$data/etcd.db"
  get_image >"$folder/image.log" 2>&1 || fail image "the machine lacks the image $etcd_image, and cannot get it"
  restore || ended restore "$tool" $?
  rm -- "$data/etcd.db"
  {
    contain etcd $((memory / 4)) "$etcd_image" "$name-etcd" etcd --data-dir /copy/etcd --unsafe-no-fsync --quota-backend-bytes -1 --log-level error \
      --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
    ended etcd etcd $?
  } &
  expendable etcd
  network=/proc/$(cat "$folder/etcd.pid")/ns/net
  # A backup of a full etcd has the alarm NOSPACE, with which no API server starts.
  ask_etcd alarm disarm && ask_etcd get keelson/encryption --print-value-only >"$folder/note" || ended ask etcdctl $?
  # The answer counts all keys, whatever the limit is.
  [ "$bump" = 0 ] || ask_etcd get '' --from-key --limit 1 --keys-only --write-out json >"$data/keys" || ended ask etcdctl $?
  mv -- "$folder/note" "$data/note"

  await "$data/arguments"
  set --
  while IFS= read -r word; do set -- "$@" "$word"; done <"$data/arguments"
  {
    contain server $((memory * 3 / 4)) --with-ns "network:$network" "$server_image" "$name-server" kube-apiserver "$@"
    ended server 'the API server' $?
  } &
  expendable server
  await "$data/apiserver.key"

  # The socket is opened on the machine's loopback, and served from inside the copy's network. So connections lead in, but none leads out.
  for port in $(shuf -i 20000-29999 -n 5); do
    systemd-socket-activate --listen "127.0.0.1:$port" "$(command -v nsenter)" "--net=$network" /lib/systemd/systemd-socket-proxyd 127.0.0.1:6443 2>"$folder/proxy.log" &
    sleep 1
    kill -0 $! || continue
    echo "$port" >"$folder/port" && mv -- "$folder/port" "$data/port"
    wait $!
    break
  done
  fail proxy 'systemd-socket-proxyd has ended'
}

# A power failure leaves the directory and containerd's records. This unit removes them at the next boot, and then itself.
clear_at_boot() {
  umask 022
  cat >"$at_boot" <<END
[Unit]
Description=Remove a temporary copy of a backup
After=containerd.service
RequiresMountsFor=$folder
[Service]
Environment=PATH=$PATH
ExecStart=/bin/sh $folder/serve clear
END
  ln -s -- "$at_boot" "$wanted" && flush "$folder/serve" "$folder/settings" "$folder" "$at_boot" "${at_boot%/*}" "${wanted%/*}"
}

clear_all() {
  # The processes and the data go even if containerd is down. The rest then waits for the next copy or boot.
  for process in /proc/[0-9]*; do
    [ ! "$process/root/copy" -ef "$data" ] || kill -KILL "${process#/proc/}"
  done
  rm -rf -- "$data"
  client version || return
  for part in server ask etcd restore; do
    client tasks rm -f "$name-$part"
    client containers rm "$name-$part" || client snapshots rm "$name-$part"
  done
  left=$(client containers ls -q) || return
  case $left in *"$name"*) return 1 ;; esac
  if [ -s "$folder/images-before" ]; then
    # containerd gives an image several names.
    client images ls | awk -v name="$etcd_image" '{ digest[$1] = $3 } END { if (name in digest) for (one in digest) if (digest[one] == digest[name]) print one }' |
      grep -vxFf "$folder/images-before" | while read -r image; do client images rm "$image"; done
  fi
  rm -rf -- "$wanted" "$at_boot" "$folder"
}

if [ "$1" = clear ]; then
  clear_all >/dev/null 2>&1
  exit
fi
(clear_at_boot) || exit
serve >/dev/null 2>&1 &
# keelson touches `alive` every few seconds. After a minute without that the unit ends, and systemd runs `clear`.
silent=0
while [ $silent -lt 30 ]; do
  sleep 2
  silent=$((silent + 1))
  [ ! -e "$folder/alive" ] || { rm -- "$folder/alive" && silent=0; }
done
