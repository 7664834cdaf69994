import type { ClusterConfig } from '../config/schema.ts';
import { paths } from './paths.ts';

/** cluster.yaml allows at most this many targets (config/fields/backup.ts). */
const MOST_TARGETS = 9;

type Target = NonNullable<ClusterConfig['spec']['backup']>['to'][number];

/** A place to which the machines send their backups. */
export interface BackupTarget {
  /** The target's name for people: `backup@10.0.0.9:/srv/etcd`. It contains no blanks. */
  label: string;
  kind: Target['kind'];
  /** Further command-line arguments that describe the target to the backup job, in the order that the job expects. */
  words: readonly string[];
  /** The name under which the vault stores the key or the credentials; null when the target needs none. */
  access: string | null;
}

/** The vault's name for the SSH key with which machines log in to all SSH targets. */
export const BACKUP_SSH_KEY = 'ssh';
/** The vault's name for the previous SSH key. It is kept for targets that do not accept the new key yet. */
export const BACKUP_SSH_KEY_BEFORE = 'ssh-before';
/** The vault's name for the host keys of SSH targets, as recorded on a user's computer. */
export const TARGET_HOST_KEYS = 'known_hosts of backup targets';

/** The part of the configuration that describes the backup targets. */
export interface BackupConfig {
  spec: Pick<ClusterConfig['spec'], 'backup'>;
}

export function backupTargets({ spec: { backup } }: BackupConfig): readonly BackupTarget[] {
  return (backup?.to ?? []).map(targetOf);
}

/** Returns the path at which a machine stores the key or the credentials for a target. `n` is the target's index in the list. */
export function accessPath({ kind }: BackupTarget, n: number): string {
  return `${paths.backupAccess}/${kind === 'ssh' ? 'ssh' : `${kind}-${n + 1}`}`;
}

/** The paths of all keys and credentials that a machine may have, including those for targets that cluster.yaml no longer lists. */
export const accessPaths: readonly string[] = [
  `${paths.backupAccess}/ssh`,
  paths.backupSshKeyBefore,
  ...Array.from({ length: MOST_TARGETS }, (_, n) => `${paths.backupAccess}/s3-${n + 1}`),
];

function targetOf(target: Target): BackupTarget {
  const { kind } = target;
  if (kind === 'folder') return { label: target.path ?? '', kind, words: [target.path ?? ''], access: null };
  if (kind === 'ssh') {
    const url = target.url ?? '';
    const [, login = '', port = '22', path = ''] =
      /^ssh:\/\/([^@]+@(?:\[[^\]]+\]|[^:/]+))(?::(\d+))?(\/.*)$/.exec(url) ?? [];
    const [, plainLogin = '', plainPath = ''] = /^([^@]+@(?:\[[^\]]+\]|[^:/]+)):(\/.*)$/.exec(url) ?? [];
    return {
      label: url,
      kind,
      words: (url.startsWith('ssh://') ? [login, port, path] : [plainLogin, '22', plainPath]).map((word) =>
        word.replace(/\/$/, ''),
      ),
      access: BACKUP_SSH_KEY,
    };
  }
  const { bucket = '', region = 'us-east-1' } = target;
  const endpoint = (target.endpoint ?? '').replace(/\/$/, '');
  const prefix = target.prefix === undefined ? '' : `${target.prefix.replace(/\/$/, '')}/`;
  return {
    label: `${endpoint}/${bucket}/${prefix}`,
    kind,
    words: [endpoint, region, bucket, ...(prefix === '' ? [] : [prefix])],
    access: `s3 ${endpoint}/${bucket}`,
  };
}

/**
 * Returns the key and credential files that a machine needs to reach the backup targets. `path` is the file on the machine, and `name` is its name in the
 * vault.
 */
export function accessFilesOf(config: BackupConfig): readonly { path: string; name: string }[] {
  const targets = backupTargets(config);
  const files = [
    ...targets.flatMap((target, n) =>
      target.access === null ? [] : [{ path: accessPath(target, n), name: target.access }],
    ),
    ...(targets.some(({ kind }) => kind === 'ssh')
      ? [{ path: paths.backupSshKeyBefore, name: BACKUP_SSH_KEY_BEFORE }]
      : []),
  ];
  return [...new Map(files.map((file) => [file.path, file])).values()];
}
