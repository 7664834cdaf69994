import { readdir, rm } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { advise, run } from '../../model/advice.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { pathWord } from '../../model/shell-word.ts';
import { retiredName } from '../../vault/vault.ts';
import type { OpenOptions } from '../open/context.ts';
import { identityFileOf } from '../open/identity-file.ts';
import { contentsOf, fetchWhole } from './copies.ts';
import { type BackupList, doubtAbout, isNameOnTarget, listOf, newestIn, uidIn } from './list.ts';
import { isHere, locateBackups, type OpenTargets, openTargets } from './open-targets.ts';
import type { BackupContents } from './verify.ts';

/**
 * Returns the path of the local backup file to restore. If `named` is `latest` or a backup that exists only on the targets, the backup is downloaded first.
 * Each download is verified. If a copy is damaged, the next target is tried.
 */
export async function backupToRestore(
  options: OpenOptions,
  named: string,
  signal: AbortSignal,
  /**
   * Receives a warning if one of the backup targets in `spec.backup` cannot be read, so that the user can decide whether to continue. Without this callback,
   * `backupToRestore` rejects if the unreadable target may hold a newer backup.
   */
  onDoubt?: (doubt: string) => void,
): Promise<string> {
  if (named !== 'latest') {
    if (!isNameOnTarget(named)) return named;
    if (await isHere(named)) {
      // An interrupted restore may have downloaded this backup already, so an intact local file is used. Without scheduled backups, there is no other
      // copy to download. Even a damaged file is then returned, and the restore reports the damage.
      const isAlone = (await locateBackups(options)).config.spec.backup === undefined;
      if (isAlone || !((await contentsOf(named, identityFileOf(options))) instanceof KeelsonError)) return named;
    }
    await using having = await openTargets(options);
    return (await wholeBackup(having, named, signal)).file;
  }
  await using opened = await openTargets(options);
  const list = await listOf(opened, signal);
  const former = await newestOfRetired(opened, list);
  if (former !== undefined && list.backups.length === 0) throw maybeEmpty(former);
  const doubt = doubtAbout(opened, list);
  if (doubt?.mayBeLater === true && onDoubt === undefined)
    throw new KeelsonError('backup.unseen', doubt.says, {
      action: `Repair the connection to that target. If that target has no backups, name the backup: keelson restore ${pathWord(newestIn(list).name)}`,
    });
  if (doubt !== null) onDoubt?.(doubt.says);
  const { file, revision } = await newestOfOurs(opened, list, signal);
  if (former !== undefined && Number(revision) < RESTORED_REVISION) throw maybeEmpty(former, basename(file));
  return file;
}

/** Only data that comes from a restore has such a revision, because a restore raises it to the microseconds since 1970. */
const RESTORED_REVISION = 1e15;

/** Returns the name of the newest backup from before a reset. */
async function newestOfRetired({ retiredIn }: OpenTargets, { odd = [] }: BackupList): Promise<string | undefined> {
  const entries = retiredIn === undefined ? [] : await readdir(retiredIn).catch(() => []);
  return odd.find(({ name, because }) => {
    const retired = retiredName(uidIn(name) ?? '');
    return because === 'other-cluster' && entries.some((entry) => entry.startsWith(retired));
  })?.name;
}

function maybeEmpty(former: string, present?: string): KeelsonError {
  const other = present === undefined ? '' : ` For the data since the reset, run keelson restore ${pathWord(present)}.`;
  return new KeelsonError(
    'backup.unfetched',
    'keelson cannot choose the latest backup: this etcd began empty after a reset, and the targets have backups from before it',
    advise`For the data from before the reset, ${run('restore', former)}.${other}`,
  );
}

/**
 * Returns the newest backup that belongs to this cluster. The uid is read from the backup's content, because older versions of keelson did not put
 * it in the file name.
 */
async function newestOfOurs(opened: OpenTargets, list: BackupList, signal: AbortSignal): Promise<BackupContents> {
  for (const { name } of list.backups) {
    const wasHere = await isHere(name);
    const found = await wholeBackup(opened, name, signal).catch((error: unknown) => {
      // A backup is skipped if our age identity cannot decrypt it and its name has no cluster uid. It may belong to another cluster.
      if (asKeelsonError(error).code === 'vault.identity-wrong' && uidIn(name) === undefined) return null;
      throw error;
    });
    if (found === null) continue;
    if (found.clusterUid === '' || found.clusterUid === opened.clusterUid) return found;
    if (!wasHere) await rm(found.file);
  }
  throw new KeelsonError(
    'backup.unfetched',
    `all backups on the targets belong to other clusters that are also named ${opened.cluster}`,
    { action: 'Check that the vault belongs to this cluster. keelson backup list shows the backups.' },
  );
}

/** Reads the whole backup from a local file. If the file is missing or damaged, the backup is fetched from the targets. */
async function wholeBackup(opened: OpenTargets, name: string, signal: AbortSignal): Promise<BackupContents> {
  const file = resolve(name);
  const here = (await isHere(file)) ? await contentsOf(file, opened.identityFile) : null;
  return here === null || here instanceof KeelsonError ? fetchWhole(opened, name, file, signal) : here;
}
