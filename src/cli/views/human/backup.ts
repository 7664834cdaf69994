import type { SetBackupStatus } from '../../../operations/etcd-cluster/backup-status.ts';
import { bytes, harmlessReport, moment, pluralize } from './text.ts';

/** Describes the last backup, and how many of its targets it has reached. */
export function backupText(backup: NonNullable<SetBackupStatus['backup']>): string {
  const { name, at, member, revision, sizeBytes, targets } = harmlessReport(backup);
  return `${name} (${bytes(sizeBytes)}) of ${moment(at)} from ${member}, revision ${revision}, ${placesText(targets)}`;
}

/** Says where a backup is. */
export function placesText(targets: readonly { ok: boolean }[]): string {
  if (targets.length === 0) return 'only on the machines of etcd';
  return `on ${targets.filter(({ ok }) => ok).length} of ${pluralize(targets.length, 'target')}`;
}
