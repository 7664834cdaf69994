import { MARK } from '../model/mark.ts';
import { quote } from '../model/shell-word.ts';

/** The settings of one machine's backup job. They are written as shell variables. */
export interface BackupSettings {
  cluster: string;
  clusterUid: string;
  etcdClusterId: string;
  kubernetesVersion: string;
  member: string;
  /** Path of containerd's socket. */
  socket: string;
  /** The programs that the job needs to send backups to the backup targets. */
  needs: readonly string[];
  keep: { last?: number | undefined; daily?: number | undefined; weekly?: number | undefined };
  /** The arguments for each target: its name, its kind, and the arguments of that kind. No argument contains a space. */
  targets: readonly (readonly string[])[];
  /** A digest of the keys and credentials. It makes the settings file change whenever they change. */
  access: string;
}

export function backupSettings(settings: BackupSettings): string {
  const { keep, targets } = settings;
  return `${MARK}
cluster=${quote(settings.cluster)}
cluster_uid=${quote(settings.clusterUid)}
etcd_cluster_id=${quote(settings.etcdClusterId)}
kubernetes_version=${quote(settings.kubernetesVersion)}
member=${quote(settings.member)}
socket=${quote(settings.socket)}
needs=${quote(settings.needs.join(' '))}
keep_last=${keep.last ?? 0} keep_daily=${keep.daily ?? 0} keep_weekly=${keep.weekly ?? 0}
# Keys and credentials: ${settings.access}
targets() {
  cat <<'END'
${targets.map((words, n) => `${[n + 1, ...words].join(' ')}\n`).join('')}END
}
`;
}
