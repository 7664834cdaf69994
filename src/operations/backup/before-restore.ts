import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { returnedData } from '../../state/etcd/returned-data.ts';
import { type BackupContext, type BackupRequest, createBackup } from './create.ts';

/** The backup that was made before a restore. */
export interface SavedBefore {
  file: string;
  /** Whether `restore --undo` accepts this file. */
  isWayBack: boolean;
}

/**
 * Backs up the cluster's data to the working directory before a restore replaces the data. Returns null if no member answers.
 *
 * `restore --undo` restores this backup, and does not reuse the old data directory. With that directory, etcd's revision would go back, and watchers ignore
 * revisions older than those they have seen. A restore raises the revision instead.
 *
 * During an undo, or when an unfinished restore is repeated, the current data itself comes from a restore. The backup is then named `after-restore` instead of
 * `before-restore`, and `--undo` ignores it. So `--undo` still finds the original data, however often a command is interrupted.
 */
export async function saveBefore(
  context: BackupContext,
  view: View,
  { undoes = false, ...request }: Pick<BackupRequest, 'configuration' | 'onProgress'> & { undoes?: boolean },
  signal: AbortSignal,
  folder = '.',
): Promise<SavedBefore | null> {
  const isWayBack = !undoes && (restoredOn(view) === undefined || returnedData(view) !== null);
  const out = join(folder, savedName(view.desired.cluster.name, context.ports.clock.now(), isWayBack));
  try {
    return { file: (await createBackup(context, { ...request, out, force: false }, signal)).file, isWayBack };
  } catch (error) {
    // Data that has returned is in use, and its advice promises to save it.
    if (error instanceof KeelsonError && error.code === 'backup.member' && returnedData(view) === null) return null;
    throw error;
  }
}

/**
 * Returns the file name for the backup that is made before a restore. The name contains `before-restore` if `--undo` may use the file (`isWayBack`). If the
 * saved data itself comes from an earlier restore, the name contains `after-restore`, and `--undo` ignores the file.
 */
export function savedName(cluster: string, now: Date, isWayBack: boolean): string {
  const time = now.toISOString().slice(0, 19).replace(/\D/g, '');
  return `${beginning(cluster, isWayBack)}${time}.backup`;
}

/** Whether {@link savedName} has made this file name. */
export function isSavedByRestore(cluster: string, name: string): boolean {
  return [true, false].some((isWayBack) => name.startsWith(beginning(cluster, isWayBack)));
}

/** Returns the newest backup that was saved before a restore, which `restore --undo` uses. Rejects if `folder` has none. */
export async function lastSaved(cluster: string, folder = '.'): Promise<string> {
  const found = (await readdir(folder)).filter(
    (name) => name.startsWith(beginning(cluster)) && name.endsWith('.backup'),
  );
  const last = found.sort().at(-1);
  if (last !== undefined) return join(folder, last);
  throw new KeelsonError(
    'restore.no-way-back',
    `the working directory has no backup from before a restore (${beginning(cluster)}*.backup)`,
  );
}

function beginning(cluster: string, isWayBack = true): string {
  return `${cluster}-${isWayBack ? 'before' : 'after'}-restore-`;
}
