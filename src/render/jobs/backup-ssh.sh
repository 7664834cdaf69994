# shellcheck shell=sh disable=SC2034,SC2154 # it shares variables with the program that takes it in

# --- Targets of the kind `ssh`

# PROGRAM OPTION-FOR-THE-PORT WORDS... The server must have the key that it had at the first contact.
over_ssh() {
  if [ ! -e "$here/access/ssh" ]; then
    because 'there is no key for it yet'
    return 1
  fi
  program=$1
  port_option=$2
  shift 2
  # After a change of the key, the target may know only the key before.
  if [ -e "$here/access/ssh-before" ]; then
    set -- -i "$here/access/ssh-before" "$@"
  fi
  limited "$program" "$port_option" "$ssh_port" \
    -i "$here/access/ssh" \
    -o IdentitiesOnly=yes \
    -o BatchMode=yes \
    -o ConnectTimeout=15 \
    -o ServerAliveInterval=15 \
    -o StrictHostKeyChecking=accept-new \
    -o UserKnownHostsFile="$known" \
    "$@" 2>"$work/why"
}

# Runs the commands of SFTP that it reads. The failure of one with a `-` before it does not matter.
sftp_batch() {
  over_ssh sftp -P -b - "$login"
}

# Reads a listing, and prints the uploads that interrupted backups of this cluster have left. A recent upload may belong to a job that still runs: a CronJob
# starts its job even while one runs that keelson or a person has started. An upload takes three calls, each of at most $limit seconds.
abandoned_uploads() {
  awk -v prefix=".$cluster-" -v ending="$ending" -v before="$(date -u -d "@$(($(date +%s) - 3 * limit))" +%Y%m%dT%H%M%SZ)" '
    $1 !~ /^-/ { next }
    { name = $NF; sub(/.*\//, "", name) }
    index(name, prefix) != 1 || name !~ /^[-.0-9A-Za-z]+[.]partial$/ { next }
    substr(name, length(prefix) + 17, length(ending)) == ending && substr(name, length(prefix) + 1, 16) < before { print name }'
}

put_ssh() {
  own_checksum=$(sha256 "$1")
  # Two jobs that begin in the same second have the same name for their backups, but not the same checksum.
  partial=$remote_folder/.$2.$(printf %.8s "$own_checksum").partial
  printf '%s\n' "-mkdir $remote_folder" "-ls -lna $remote_folder" | sftp_batch >"$work/ls" || return 1
  {
    abandoned_uploads <"$work/ls" | sed "s,^,-rm $remote_folder/,"
    printf '%s\n' "put $1 $partial" "ls -ln $partial"
  } | sftp_batch >"$work/put" || return 1
  arrived=$(awk '$1 ~ /^-/ { print $5 }' "$work/put")
  if [ "$arrived" != "$(bytes_of "$1")" ]; then
    because "only ${arrived:-0} bytes have arrived"
    return 1
  fi
  checksum=$(over_ssh ssh -p "$login" sha256sum "$partial" </dev/null | cut -c 1-64)
  case $checksum in
    # An account for SFTP alone runs no other program. SSH itself protects what it carries.
    '' | *[!0-9a-f]*) ;;
    "$own_checksum") ;;
    *)
      because 'its checksum is wrong there'
      return 1
      ;;
  esac
  printf 'rename %s %s\n' "$partial" "$remote_folder/$2" | sftp_batch >/dev/null
}

list_ssh() {
  printf 'ls -ln %s\n' "$remote_folder" | sftp_batch >"$work/ls" || return 1
  awk '$1 ~ /^-/ { name = $NF; sub(/.*\//, "", name); print name, $5 }' "$work/ls"
}

get_ssh() {
  printf 'get %s %s\n' "$remote_folder/$1" "$2" | sftp_batch >/dev/null
}

drop_ssh() {
  sed "s,^,-rm $remote_folder/," | sftp_batch >/dev/null
}
