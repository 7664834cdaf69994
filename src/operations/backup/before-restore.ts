import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { View } from '../../facts/types.ts';
import { keepBackupOutOfGit } from '../../files/git-ignore.ts';
import { advise, run } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { pathArgument, word } from '../../model/shell-word.ts';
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

/**
 * Returns the newest backup that was saved before a restore, which `restore --undo` uses. Rejects if `folder` has none, or if another restore has followed.
 * `dataId` returns a value that each restore changes, so that a restore from another directory counts too.
 */
export async function lastSaved(cluster: string, folder = '.', dataId?: () => Promise<string>): Promise<string> {
  const last = await newestSaved(cluster, folder);
  if (last === null)
    throw new KeelsonError(
      'restore.no-way-back',
      `the working directory has no backup from before a restore (${beginning(cluster)}*.backup)`,
    );
  const file = join(folder, last.name);
  if (last.undoes === null || (last.undoes !== NOTHING && (dataId === undefined || last.undoes === (await dataId()))))
    return file;
  throw new KeelsonError(
    'restore.no-way-back',
    `the working directory has no data from before the last restore: ${word(file)} is from before an earlier one`,
    advise`If the last restore ran in another directory, undo it there. To go back to the older data all the same, ${run('restore', pathArgument(file))}.`,
  );
}

/** The mark of a backup that undoes no restore any more. */
const NOTHING = 'nothing';

/**
 * Records in a hidden file which restore the newest saved backup undoes. A backup without this mark belongs to a restore that has not finished.
 * - `continued`: a restore begins that has saved this backup, or that repeats or undoes the restore which has.
 * - `restored`: that restore has replaced the data.
 * - `outdated`: another restore begins, or the undo is done.
 *
 * Never rejects, because the restore matters more.
 */
export async function markSaved(
  cluster: string,
  is: 'continued' | 'restored' | 'outdated',
  dataId: () => Promise<string>,
  folder = '.',
): Promise<void> {
  try {
    const last = await newestSaved(cluster, folder);
    if (last === null) return;
    if (is === 'continued') {
      if (last.undoes !== null && last.undoes === (await dataId())) await rm(last.mark);
    } else if (is === 'outdated' || last.undoes === null) {
      await keepBackupOutOfGit(last.mark);
      await writeFile(last.mark, `${last.name}\n${is === 'outdated' ? NOTHING : await dataId()}\n`);
    }
  } catch {}
}

async function newestSaved(cluster: string, folder: string) {
  const name = (await readdir(folder))
    .filter((one) => one.startsWith(beginning(cluster)) && one.endsWith('.backup'))
    .sort()
    .at(-1);
  if (name === undefined) return null;
  const mark = join(folder, `.${cluster}-undo`);
  const [marked, undoes = NOTHING] = (await readFile(mark, 'utf8').catch(() => '')).split('\n');
  return { name, mark, undoes: marked === name ? undoes : null };
}

function beginning(cluster: string, isWayBack = true): string {
  return `${cluster}-${isWayBack ? 'before' : 'after'}-restore-`;
}
