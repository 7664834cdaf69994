import type { SetBackupStatus } from '../../../operations/etcd-cluster/backup-status.ts';
import { bytes, harmlessReport, moment, pluralize } from './text.ts';

/** Describes the last backup, and how many of its targets it has reached. */
export function backupText(backup: NonNullable<SetBackupStatus['backup']>): string {
  const { name, at, member, revision, sizeBytes, targets } = harmlessReport(backup);
  const reached = targets.filter(({ ok }) => ok).length;
  return `${name} (${bytes(sizeBytes)}) of ${moment(at)} from ${member}, revision ${revision}, on ${reached} of ${pluralize(targets.length, 'target')}`;
}
