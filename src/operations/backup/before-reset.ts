import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { type BackupContext, type BackupReport, type BackupRequest, createBackup } from './create.ts';
import { verifyBackup } from './verify.ts';

/**
 * Backs up the cluster's data to the directory of cluster.yaml before a reset deletes the data, and verifies the file. Returns null if etcd gives no backup and
 * the reset needs none: the first apply has never ended, or an interrupted reset has saved the data already.
 */
export async function saveBeforeReset(
  context: BackupContext,
  view: View,
  request: Pick<BackupRequest, 'configuration'>,
  signal: AbortSignal,
): Promise<BackupReport | null> {
  const { folder = '.', ports, identityFile } = context;
  const { name, uid } = view.desired.cluster;
  const beginning = `${name}-before-reset-${uid?.slice(0, 8)}-`;
  const out = join(folder, `${beginning}${ports.clock.now().toISOString().slice(0, 19).replace(/\D/g, '')}.backup`);
  try {
    const report = await createBackup(context, { ...request, out, force: true }, signal);
    await verifyBackup(report.file, identityFile);
    return report;
  } catch (error) {
    if (!(error instanceof KeelsonError) || signal.aborted) throw error;
    const isSaved = (await readdir(folder)).some((file) => file.startsWith(beginning) && file.endsWith('.backup'));
    if (error.code !== 'backup.unwritten' && (isSaved || isHalfMade(view))) return null;
    const skip = run('reset', '--skip-backup');
    const advice =
      error.code === 'backup.unwritten'
        ? advise`Free disk space in that directory, or make it writable. To delete the cluster without a backup, ${skip}.`
        : advise`The reset also deletes the backups that the machines keep; keelson backup fetch copies the newest one. To delete the cluster without a new backup, ${skip}.`;
    throw new KeelsonError(error.code, `nothing was deleted, because no backup could be made first: ${error.message}`, {
      ...error.details,
      ...advice,
    });
  }
}

function isHalfMade(view: View): boolean {
  const { vault } = view.facts;
  if (vault.is !== 'known') return false;
  if (vault.value.is === 'open') return vault.value.inventory === null;
  return !view.desired.members.some(({ host }) => holdsData(view, host));
}
