// Shell scripts that take the place of the programs that the backup job calls. They keep their state in the directory $STAND.

/** An etcd whose only key is a file. It answers nobody while $ETCD_IS_DOWN is set. */
const etcdctl = `#!/bin/sh
[ -z "\${ETCD_IS_DOWN:-}" ] || { echo 'Error: context deadline exceeded' >&2; exit 1; }
case "$*" in
  "get "*) cat "$STAND/key" ;;
  "put keelson/backup "*) printf '%s\\n' "$3" >"$STAND/key" ;;
  "endpoint status"*)
    echo '[{"Status":{"version":"3.6.8","dbSize":20480,"dbSizeInUse":20480,"leader":1,"header":{"member_id":2}}}]' ;;
  "endpoint hashkv --cluster"*) cat "$STAND/hashes" ;;
  "endpoint hashkv"*) echo '[{"HashKV":{"hash":77,"compact_revision":1}}]' ;;
  "snapshot save"*) echo data >"$3" ;;
  "lock "*) shift 4; exec "$@" ;;
esac
`;

/** The programs in etcd's image. */
export const etcdTools = {
  etcdctl,
  etcdutl: '#!/bin/sh\n[ "$2" != status ] || echo \'{"hash":1,"revision":184220}\'\n',
  etcd: '#!/bin/sh\nexec sleep 30\n',
};

/** The programs of the machine. */
export const machinePrograms = {
  age: '#!/bin/sh\nexec cat >"$4"\n',
  /** Shows the time $NOW, or the true time, plus $AHEAD seconds. */
  date: '#!/bin/sh\nexec /bin/date -d "@$((${NOW:-$(/bin/date +%s)} + ${AHEAD:-0}))" "$@"\n',
  /** Shows what is mounted by a list of directories, and other used space at each call. */
  df: `#!/bin/sh
for path; do :; done
mount=/
while read -r one; do case "$path/" in "$one"/*) mount=$one ;; esac; done <"$STAND/mounted"
printf 'Filesystem 1024-blocks Used Available Capacity Mounted on\\nx %s %s %s 1%% %s\\n' "\${DISK_KIB:-99999999}" $$ "\${FREE_KIB:-99999999}" "$mount"
`,
};
