import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { type HostId, hostId, type StepId } from '../../model/ids.ts';
import type { PlannedStep } from '../../plan/types.ts';
import type { RestoreIntent } from '../../plan/workflows/restore.ts';
import { restoreStop } from '../../steps/etcd/restore.ts';
import { type MadePlan, makePlan } from '../run/run.ts';
import type { BackupContext } from './create.ts';
import { withDiskSpace } from './disk-space.ts';
import { restoredByHand } from './open-with-keys.ts';
import { verifyBackup } from './verify.ts';

export interface RestoreRequest {
  file: string;
  /** Machines that do not answer, and that the user has declared permanently lost. */
  destroyed: readonly string[];
}

export type PlannedRestore = MadePlan & { intent: RestoreIntent };

/** Verifies the whole backup, and returns the intent to restore it. Rejects if any part of the backup is damaged. */
export async function restoreIntent({ file, destroyed }: RestoreRequest, identityFile: string): Promise<RestoreIntent> {
  const path = resolve(file);
  const contents = await verifyBackup(path, identityFile);
  if (contents.holdsKeys === true) throw restoredByHand(file);
  const { databaseSha256, databaseBytes, cluster, clusterUid, createdAt, revision, etcdVersion, member } = contents;
  const backup = { file: path, sha256: databaseSha256, bytes: databaseBytes };
  return {
    kind: 'restore',
    backup: {
      ...backup,
      cluster,
      clusterUid,
      createdAt,
      revision,
      etcdVersion,
      member,
      ...(contents.keys === undefined ? {} : { keys: contents.keys }),
    },
    destroyed: destroyed.map((name): HostId => hostId(name)),
    word: randomBytes(4).toString('hex'),
  };
}

/** Returns the steps of a restore that stop etcd and the API servers. */
export function stopsIn({ steps }: { steps: readonly Pick<PlannedStep, 'id' | 'kind'>[] }): ReadonlySet<StepId> {
  return new Set(steps.flatMap(({ id, kind }) => (kind === restoreStop.kind ? [id] : [])));
}

/** Verifies the backup, and plans its restore. */
export async function planRestore(
  { subject, ports, identityFile }: BackupContext,
  request: RestoreRequest,
  signal: AbortSignal,
): Promise<PlannedRestore> {
  const intent = await restoreIntent(request, identityFile);
  const made = await makePlan(subject, ports, intent, signal);
  return { ...(await withDiskSpace(made, intent.backup.bytes, { ports }, signal)), intent };
}
