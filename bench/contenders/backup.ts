import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { keelsonCommand } from './keelson.ts';

/** A way to an encrypted file with all that an etcd holds. */
export interface BackupContender {
  readonly name: 'keelson-backup' | 'etcdctl-age';
  readonly description: string;
  readonly command: (etcd: BackedUp, file: string) => MeasuredCommand;
}

export interface BackedUp extends Pick<Site, 'folder' | 'home'> {
  /** The environment for etcdctl, with the directories of etcdctl and age in its PATH. */
  readonly env: Readonly<Record<string, string>>;
}

// age takes the recipient from the identity that keelson encrypts for.
const script = `set -e
etcdctl snapshot save "$1.db"
age --encrypt --identity "$HOME/.config/keelson/identity.txt" --output "$1" "$1.db"
rm "$1.db"`;

export function backupContenders(version: string): readonly BackupContender[] {
  return [
    {
      name: 'etcdctl-age',
      description:
        '`etcdctl snapshot save` from the member’s client port, then `age` of the file, whose unencrypted copy is removed',
      command: ({ folder, env }, file) => ({
        argv: ['sh', '-c', script, 'sh', file],
        cwd: folder,
        env,
      }),
    },
    {
      name: 'keelson-backup',
      description: `keelson ${version}: \`backup create\`, with a look at the whole cluster first and the check of the data’s checksum`,
      command: (etcd, file) => keelsonCommand(etcd, ['backup', 'create', '--out', file]),
    },
  ];
}
