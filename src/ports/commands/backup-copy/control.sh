#!/bin/sh
# Controls a temporary copy of a backup. The copy itself is the transient unit that runs serve.sh.
# Arguments: the copy's directory, then one of
#   begin SOCKET ETCD_IMAGE SERVER_IMAGE DATABASE_MIB TOOL BUMP
#                                                            with serve.sh as input; prints `lacks-etcd` if that image is missing; SERVER_IMAGE may be `-`
#   put NAME SHA256                                          with the file as input
#   state                                                    prints `NAME|BASE64` for each result so far, and keeps the copy alive
#   end
folder=$1
verb=$2
shift 2
name=keelson-${folder##*/}
umask 077

refuse() {
  echo "$1" >&2
  exit 75
}

# Sets `$memory` to the copy's limit in MiB. The machine keeps 256 MiB, and whatever other copies may still take.
check_memory() {
  free=$(awk '$1 == "MemAvailable:" { print int($2 / 1024) - 256 }' /proc/meminfo)
  for other in "${folder%/*}"/copy-*/settings; do
    [ ! -f "$other" ] || { read -r taken _ <"$other" && free=$((free - taken)); }
  done
  [ "$free" -ge $((512 + $1)) ] || refuse "it can spare $((free > 0 ? free : 0)) MiB of memory, and the copy needs $((512 + $1)) MiB"
  memory=$((2048 + 6 * $1))
  [ "$memory" -le "$free" ] || memory=$free
}

# By default the kubelet evicts pods below 15 % or 10 % of free space. The copy must not take the disk across either line.
check_disk() {
  free=$(df -Pm -- "${folder%/*}" | awk 'NR == 2 { print int($4 - ($4 > $2 * 0.15 ? $2 * 0.15 : $4 > $2 * 0.1 ? $2 * 0.1 : 1024)) }')
  [ "$free" -ge "$1" ] || refuse "it can spare $((free > 0 ? free : 0)) MiB of disk space in ${folder%/*}, and the copy needs $1 MiB"
}

begin() {
  program=$(cat)
  exec 9<"${folder%/*}" && flock 9 || exit 74
  for other in "${folder%/*}"/copy-*; do
    [ ! -f "$other/serve" ] || systemctl is-active --quiet "keelson-${other##*/}" || sh "$other/serve" clear
  done
  images=$(ctr --connect-timeout 5s --address "$1" -n k8s.io images ls -q 2>/dev/null) || refuse 'containerd does not answer'
  [ "$3" = - ] || printf '%s\n' "$images" | grep -qxF -e "$3" || refuse "it lacks the image $3"
  space=$((2 * $4 + 256))
  printf '%s\n' "$images" | grep -qxF -e "$2" || {
    echo lacks-etcd
    space=$((space + 512))
  }
  check_memory "$4"
  check_disk "$space"
  mkdir -- "$folder" "$folder/data" && echo "$memory $1 $2 $3 $5 $6" >"$folder/settings" && printf '%s\n' "$program" >"$folder/serve" &&
    systemd-run --quiet --collect --unit "$name" --description 'Temporary copy of a backup' -p After=containerd.service -p KillSignal=SIGKILL \
      -p "ExecStopPost=/bin/sh $folder/serve clear" --setenv "PATH=$PATH" /bin/sh "$folder/serve" run && return
  rm -rf -- "$folder"
  exit 1
}

case $verb in
  begin) begin "$@" ;;
  put) cd "$folder/data" && cat >"$1.part" && [ "$(sha256sum <"$1.part")" = "$2  -" ] && mv -- "$1.part" "$1" ;;
  state)
    cd "$folder/data" 2>/dev/null || refuse 'the machine has removed it, after a reboot or a minute without contact to keelson'
    touch ../alive
    for file in note keys port apiserver.crt failed broken; do
      [ ! -f $file ] || echo "$file|$(base64 -w0 $file)"
    done
    ;;
  end)
    systemctl stop "$name" 2>/dev/null
    [ ! -e "$folder" ] || sh "$folder/serve" clear
    ;;
esac
