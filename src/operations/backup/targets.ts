import { resolve } from 'node:path';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { OpenOptions } from '../open/context.ts';
import { fileToReplace } from '../open/paths.ts';
import { fetchWhole } from './copies.ts';
import { placeNamed } from './create.ts';
import { type BackupList, doubtAbout, isNameOnTarget, listOf, newestIn } from './list.ts';
import { type OpenTargets, openTargets } from './open-targets.ts';

export { giveAccess } from './access.ts';
export { backupToRestore } from './to-restore.ts';

/** Lists the backups on the targets and on the machines of etcd. It needs neither etcd nor any single machine. */
export async function listBackups(options: OpenOptions, signal: AbortSignal): Promise<BackupList> {
  await using opened = await openTargets(options);
  return await listOf(opened, signal);
}

export interface FetchRequest {
  /** The backup’s name, or `latest`. */
  name: string;
  /** The path of the local copy, or an existing directory for it. By default the backup's name in the working directory. */
  out?: string;
  force: boolean;
  /** Receives a warning if a newer backup may exist on an unreadable target, or if the fetched copy may be unusable. */
  onDoubt?: (doubt: string) => void;
}

/** Copies a backup to this computer, from the first target with an undamaged copy. */
export async function fetchBackup(
  options: OpenOptions,
  { name: wanted, onDoubt, ...place }: FetchRequest,
  signal: AbortSignal,
): Promise<{ file: string; name: string }> {
  await using opened = await openTargets(options);
  const name = wanted === 'latest' ? await latest(opened, signal, onDoubt) : wanted;
  if (!isNameOnTarget(name))
    throw new KeelsonError('usage', `${name} is not the name of a backup on a target`, {
      action: 'Use a name that keelson backup list shows, or latest.',
    });
  const file = await fileToReplace(resolve(await placeNamed(place, name)));
  const trouble = await fetchWhole(opened, name, file, signal).then(() => null, asKeelsonError);
  if (trouble === null) return { file, name };
  // No target has a copy that passes verification. The first copy is fetched anyway, because a damaged file is better than none.
  const isAny = !['backup.unfetched', 'vault.identity-wrong'].includes(trouble.code) && !signal.aborted;
  for (const { get } of isAny ? opened.places : []) {
    if ((await get(name, file, signal)) !== null) continue;
    onDoubt?.(`the copy may be useless: ${trouble.message}`);
    return { file, name };
  }
  throw trouble;
}

async function latest(opened: OpenTargets, signal: AbortSignal, onDoubt: FetchRequest['onDoubt']): Promise<string> {
  const list = await listOf(opened, signal);
  const doubt = doubtAbout(opened, list);
  if (doubt !== null) onDoubt?.(doubt.says);
  return newestIn(list).name;
}
