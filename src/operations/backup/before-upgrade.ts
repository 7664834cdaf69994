import { join } from 'node:path';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { isConverting, isEtcdSystemdUnit } from '../../state/adoption/conversion.ts';
import { nextEtcd } from '../../state/etcd/etcd-change.ts';
import { networkChange } from '../../state/network/network-change.ts';
import { newTrial } from '../../state/software/trial.ts';
import { hasBegun, savedBeforeUpgrade, versionChangeOf } from '../../state/software/upgrade.ts';
import { type BackupContext, type BackupReport, type BackupRequest, createBackup } from './create.ts';
import { verifyBackup } from './verify.ts';

/**
 * Backs up the cluster's data to `folder`, and verifies the file. This happens before an upgrade or a new pod network, and before etcd is converted from a service to a static pod.
 * Returns null if the upgrade or conversion has already begun and no etcd member answers. The run must then continue without a backup, because the members may
 * stay down until it has finished.
 */
export async function saveBeforeUpgrade(
  context: BackupContext,
  view: View,
  request: Pick<BackupRequest, 'configuration' | 'onProgress'>,
  signal: AbortSignal,
  folder = '.',
): Promise<BackupReport | null> {
  const change = versionChangeOf(view);
  const members = view.desired.members.map(({ host }) => host);
  const ofEtcd = members.some((on) => isEtcdSystemdUnit(view, on)) ? 'conversion' : `etcd-${nextEtcd(view)}`;
  const other = newTrial(view) === undefined ? ofEtcd : 'trial';
  const to = change?.to ?? (networkChange(view) === null ? other : 'pod-network');
  const out = join(folder, nameBeforeUpgrade(context.subject.config.metadata.name, to, context.ports.clock.now()));
  try {
    return await verifiedBackup(createBackup(context, { ...request, out, force: false }, signal), context.identityFile);
  } catch (error) {
    const isBegun = change === null ? members.some((on) => isConverting(view, on)) : hasBegun(view, change);
    if (isBegun && error instanceof KeelsonError && error.code === 'backup.member') return null;
    throw error;
  }
}

/** Returns the file name of the backup before an upgrade to the version `to`. */
export function nameBeforeUpgrade(cluster: string, to: string, now: Date): string {
  return `${savedBeforeUpgrade(cluster, to)}${now.toISOString().slice(0, 19).replace(/\D/g, '')}.backup`;
}

/**
 * Waits until the backup before an upgrade is written, and then verifies the backup file. If either part fails, the error's advice also mentions
 * `--skip-backup`.
 */
export async function verifiedBackup(backup: Promise<BackupReport>, identityFile: string): Promise<BackupReport> {
  try {
    const report = await backup;
    await verifyBackup(report.file, identityFile);
    return report;
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error;
    // The default advice for `backup.unwritten` mentions `--out`, but `apply` has no such flag.
    const advice =
      error.code === 'backup.unwritten' ? 'Free disk space in that directory, or make it writable.' : error.action;
    const action = `${advice} To upgrade without a backup, run keelson apply --skip-backup.`;
    throw new KeelsonError(error.code, error.message, { ...error.details, action });
  }
}
