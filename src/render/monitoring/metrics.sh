#!/bin/sh
# Written by keelson.
# Answers an HTTP request on stdin with this machine's backups and certificates, as metrics for Prometheus. Every request gets the same answer.
set -u
export LC_ALL=C
state=/var/lib/keelson

# PATH, with a certificate on stdin.
certificate() {
  dates=$(openssl x509 -noout -startdate -enddate 2>/dev/null) || return 0
  printf '%s\n' "$dates" | while IFS='=' read -r field date; do
    if [ "$field" = notBefore ]; then name=start; else name=end; fi
    printf 'keelson_certificate_%s_timestamp_seconds{path="%s"} %s\n' "$name" "$1" "$(date -d "$date" +%s)"
  done
}

certificates() {
  for name in ca apiserver apiserver-kubelet-client apiserver-etcd-client front-proxy-ca front-proxy-client \
    etcd/ca etcd/server etcd/peer etcd/healthcheck-client; do
    path=/etc/kubernetes/pki/$name.crt
    [ -f "$path" ] || continue
    # shellcheck disable=SC2094 # the file is only read
    certificate "$path" <"$path"
  done
  for name in admin controller-manager scheduler; do
    path=/etc/kubernetes/$name.conf
    [ -f "$path" ] || continue
    sed -n 's/^ *client-certificate-data: *//p' "$path" | base64 -d 2>/dev/null | certificate "$path"
  done
}

backups() {
  timer=/etc/systemd/system/keelson-backup.timer
  [ -f "$timer" ] || return 0
  echo "keelson_backup_scheduled_timestamp_seconds $(stat -c %Y "$timer")"
  echo "keelson_backup_failed $(exists "$state/backup/failed.json")"
  last=$state/backup/last.json
  [ -f "$last" ] || return 0
  sed -n 's/.*"ended":\([0-9][0-9]*\).*/keelson_backup_last_success_timestamp_seconds \1/p' "$last"
  sed -n 's/.*"bytes":\([0-9][0-9]*\).*/keelson_backup_size_bytes \1/p' "$last"
  echo "keelson_backup_targets_missed $(grep -o '"ok":false' "$last" | wc -l)"
}

upkeep() {
  for task in maintenance renewal; do
    [ -f "/etc/systemd/system/keelson-$task.timer" ] || continue
    echo "keelson_upkeep_failed{task=\"$task\"} $(exists "$state/upkeep/$task-failed.json")"
  done
}

exists() {
  if [ -e "$1" ]; then echo 1; else echo 0; fi
}

# The request is read to its empty line, because closing a connection with unread data would reset it.
while IFS= read -r line && [ "${#line}" -gt 1 ]; do :; done
body=$({
  certificates
  backups
  upkeep
} | sort)
printf 'HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\nContent-Length: %s\r\nConnection: close\r\n\r\n%s\n' \
  "$((${#body} + 1))" "$body"
