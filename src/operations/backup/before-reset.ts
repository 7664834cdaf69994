import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { type BackupContext, type BackupReport, type BackupRequest, createBackup } from './create.ts';
import { verifyBackup } from './verify.ts';

/** A cluster of either kind that a reset is about to delete. */
interface ClusterToReset {
  name: string;
  /** Tells this cluster from earlier ones of the same name. It must outlast the data in an interrupted reset. */
  uid: string | null | undefined;
  /** The directory of the configuration file. */
  folder: string;
  identityFile: string;
  now: Date;
  /** Whether the first apply has never ended. */
  isHalfMade: boolean;
  /** The advice about older backups, for a user who gets no new one. */
  older: string;
  backUp: (out: string) => Promise<BackupReport>;
}

/**
 * Backs up the cluster's data to the directory of its configuration before a reset deletes the data, and verifies the file. Returns null if etcd gives no backup
 * and the reset needs none: the first apply has never ended, or an interrupted reset has saved the data already.
 */
export async function saveOrRefuse(cluster: ClusterToReset, signal: AbortSignal): Promise<BackupReport | null> {
  const { name, uid, folder, identityFile, now } = cluster;
  const beginning = `${name}-before-reset-${uid?.slice(0, 8)}-`;
  const out = join(folder, `${beginning}${now.toISOString().slice(0, 19).replace(/\D/g, '')}.backup`);
  try {
    const report = await cluster.backUp(out);
    await verifyBackup(report.file, identityFile);
    return report;
  } catch (error) {
    if (!(error instanceof KeelsonError) || signal.aborted) throw error;
    const isSaved = (await readdir(folder)).some((file) => file.startsWith(beginning) && file.endsWith('.backup'));
    if (error.code !== 'backup.unwritten' && (isSaved || cluster.isHalfMade)) return null;
    const skip = run('reset', '--skip-backup');
    const advice =
      error.code === 'backup.unwritten'
        ? advise`Free disk space in that directory, or make it writable. To delete the cluster without a backup, ${skip}.`
        : advise`${cluster.older} To delete the cluster without a new backup, ${skip}.`;
    throw new KeelsonError(error.code, `nothing was deleted, because no backup could be made first: ${error.message}`, {
      ...error.details,
      ...advice,
    });
  }
}

/** Runs {@link saveOrRefuse} for a cluster of machines. */
export function saveBeforeReset(
  context: BackupContext,
  view: View,
  request: Pick<BackupRequest, 'configuration'>,
  signal: AbortSignal,
): Promise<BackupReport | null> {
  const { folder = '.', ports, identityFile } = context;
  const { name, uid } = view.desired.cluster;
  const older =
    'The reset also deletes the backups that the machines keep; keelson backup fetch copies the newest one.';
  const backUp = (out: string) => createBackup(context, { ...request, out, force: true }, signal);
  const now = ports.clock.now();
  return saveOrRefuse({ name, uid, folder, identityFile, now, isHalfMade: isHalfMade(view), older, backUp }, signal);
}

function isHalfMade(view: View): boolean {
  const { vault } = view.facts;
  if (vault.is !== 'known') return false;
  if (vault.value.is === 'open') return vault.value.inventory === null;
  return !view.desired.members.some(({ host }) => holdsData(view, host));
}
