#!/bin/sh
# Prints how a machine of a foreign cluster is set up (see survey.ts for the output).
. ./lib/but-absent.sh
but_absent ls /etc/kubernetes/manifests >/dev/null || exit

# The kubelet reads every file of this directory whose name does not begin with a dot.
for file in /etc/kubernetes/manifests/*; do
  [ -f "$file" ] || continue
  content=$(head -c 262144 -- "$file" | base64 -w0) || exit 74
  echo "manifest=$file|$content"
done

for name in kubelet admin; do
  file=/etc/kubernetes/$name.conf
  [ ! -f "$file" ] || sed -n "s/^ *server: *[\"']*\([^\"' ]*\).*/server=$name|\1/p" "$file" || exit 74
done

for file in /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources /etc/yum.repos.d/*.repo; do
  [ -f "$file" ] || continue
  entries=$(grep -aiE ':/|^Suites:' -- "$file") || [ $? = 1 ] || exit 74
  echo "source=$file|$(printf %s "$entries" | base64 -w0)"
done

served=
# An etcd in another network namespace belongs to a workload.
for process in /proc/[0-9]*; do
  read -r name <"$process/comm" && [ "$name" = etcd ] && [ "$process/ns/net" -ef /proc/self/ns/net ] || continue
  arguments=$(base64 -w0 "$process/cmdline") || continue
  settings=$(grep -az '^ETCD_' "$process/environ" | base64 -w0)
  unit=$(sed -n 's#.*/\([^/]*\.service\)$#\1#p' "$process/cgroup" | tail -n 1)
  if grep -q kubepods "$process/cgroup"; then
    # A pod in the machine's network, such as the etcd of an old pod network, is a workload too.
    grep -qs -e --data-dir /etc/kubernetes/manifests/* && echo "etcd=$arguments|$settings|"
  else
    echo "etcd=$arguments|$settings|${unit:-a container}"
    [ "$unit" != etcd.service ] ||
      served=$(cat "$process/environ" "$process/cmdline" | tr '\0' '\n' | sed -nE 's/^(ETCD_DATA_DIR|--data-dir)=//p; /^--data-dir$/ { n; p }' | tail -n 1)
  fi
done 2>/dev/null

# Each file of etcd's write-ahead log begins with the ids of the member and of its cluster.
data=$(sed -n "s/^[ -]*[\"']*--data-dir=\([^\"' ]*\).*/\1/p" /etc/kubernetes/manifests/etcd.yaml 2>/dev/null | tr -d '\r' | tail -n 1)
data=${data:-$served}
for file in "${data:-/var/lib/etcd}"/member/wal/*.wal; do
  [ -f "$file" ] && start=$(head -c 128 -- "$file" | base64 -w0) && echo "log=$start" && break
done

# A member with an expired certificate cannot be asked for the others, but its database names them.
database=${data:-/var/lib/etcd}/member/snap/db
if [ -f "$database" ] && ! openssl x509 -checkend 0 -noout -in /etc/kubernetes/pki/etcd/server.crt >/dev/null 2>&1; then
  LC_ALL=C timeout 10 grep -aoE '\{"id":[0-9]+,"peerURLs":\["[^"]+"[^]]*\],"name":"[^"]+"' -- "$database" |
    sed 's/.*"peerURLs":\["\([^"]*\)".*"name":"\(.*\)"/member=\2=\1/' | sort -u | head -n 20
fi

# Only the names of jobs are printed, because their commands may contain passwords.
job_of() {
  # A job often calls a script, so the small files that it names are searched too.
  grep -v '^[[:space:]]*#' -- "$2" | grep -oE '(^|[[:space:]=])/[A-Za-z0-9_./-]+' | tr -d ' \t=' | while read -r called; do
    [ -x "$called" ] && find -L "$called" -maxdepth 0 -type f -size -64k
  done | xargs -r -d '\n' cat -- | cat -- "$2" - | grep -av '^[[:space:]]*#' | awk -v job="$1" '
    /snapshot +save|etcd.*(backup|snapshot)/ { backup = 1 }
    /certs +renew/ { renewal = 1 }
    END { if (backup) print "job=backup|" job; if (renewal) print "job=renewal|" job }'
}
{
  for file in /etc/crontab /etc/cron.d/* /etc/cron.hourly/* /etc/cron.daily/* /etc/cron.weekly/* /etc/cron.monthly/* /var/spool/cron/* /var/spool/cron/crontabs/*; do
    [ -f "$file" ] && job_of "$file" "$file"
  done
  for timer in /etc/systemd/system/*.wants/*.timer; do
    timer=${timer##*/}
    for folder in /etc/systemd/system /usr/lib/systemd/system; do
      [ -f "$folder/${timer%.timer}.service" ] && job_of "$timer" "$folder/${timer%.timer}.service" && break
    done
  done
} 2>/dev/null
exit 0
