import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SetRestore } from '../../etcd-cluster/plan/restore.ts';
import { fullName } from '../../etcd-cluster/render/names.ts';
import { leftByRestore, RESTORED } from '../../etcd-cluster/state/set.ts';
import { KeelsonError } from '../../model/errors.ts';
import { KUBERNETES } from '../../model/ids.ts';
import { retiredName } from '../../vault/vault.ts';
import { lastSaved, markSaved, type SavedBefore, savedName } from '../backup/before-restore.ts';
import { restoreIntent } from '../backup/restore.ts';
import { setPlanReport } from '../reports/plan-report.ts';
import type { Restorer } from '../restore/restorer.ts';
import { UNINTERRUPTED } from '../run/command.ts';
import { backUpEtcdCluster, type SetBackupRequest } from './backup.ts';
import type { EtcdClusterContext } from './open.ts';
import { applyEtcdCluster, machinesOf, planEtcdCluster } from './run.ts';

/** Returns the functions that implement a restore for an etcd on Kubernetes. */
export function setRestorer(context: EtcdClusterContext): Restorer {
  const { name, namespace } = context.config.metadata;
  const dataId = async (): Promise<string> => {
    const call = { on: KUBERNETES, signal: UNINTERRUPTED.cancel };
    const got = await context.kube.get(call, { apiVersion: 'apps/v1', kind: 'StatefulSet', name, namespace });
    return (got.is === 'ok' ? got.object.metadata.annotations?.[RESTORED] : undefined) ?? '';
  };
  return {
    lastSaved: () => lastSaved(fullName(context.config), '.', dataId),
    markSaved: (is) => markSaved(fullName(context.config), is, dataId),
    plan: async ({ file }, signal) => {
      const intent = await restoreOfSet(context, file);
      const { result, view } = await planEtcdCluster(context, signal, intent);
      return {
        is: 'restore',
        isRepeated: result.ok && leftByRestore(view) !== null,
        createdAt: intent.backup.createdAt,
        report: setPlanReport(context, result),
        locked: machinesOf(context),
        saveFirst: (request, limit) => saveSetBefore(context, request, limit),
        run: (approved) => (operator, request) => applyEtcdCluster(context, operator, { ...request, approved }, intent),
      };
    },
  };
}

/** Reads the whole backup, and returns the parameters of its restore. Rejects when any part of the backup is damaged. */
export async function restoreOfSet(context: EtcdClusterContext, file: string): Promise<SetRestore> {
  const { clock, identityFile, folder: records } = context;
  const { backup } = await restoreIntent({ file, destroyed: [] }, identityFile);
  const folder = join(records, retiredName(backup.clusterUid));
  return { backup, at: clock.now().toISOString(), retired: { folder, isThere: existsSync(folder) } };
}

/** Saves etcd's data before a restore replaces it. Returns null if no member answers. `undoes` is true if this restore undoes an earlier restore. */
export async function saveSetBefore(
  context: EtcdClusterContext,
  { undoes, ...request }: Pick<SetBackupRequest, 'note' | 'onProgress'> & { undoes: boolean },
  signal: AbortSignal,
): Promise<SavedBefore | null> {
  const out = savedName(fullName(context.config), context.clock.now(), !undoes);
  try {
    const { file } = await backUpEtcdCluster(context, { ...request, out, force: false }, signal);
    return { file, isWayBack: !undoes };
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'backup.member') return null;
    throw error;
  }
}
