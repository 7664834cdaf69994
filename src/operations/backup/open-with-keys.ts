import { createWriteStream } from 'node:fs';
import { lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { keepOutOfGit } from '../../files/git-ignore.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import { pathWord } from '../../model/shell-word.ts';
import { backupFiles, backupTexts, CONFIG_MAPS, DATABASE, MACHINES, NOTE, RESTORE } from '../../vault/backup.ts';
import { verifyBackup } from './verify.ts';

/**
 * Whether `path` is one of the files that a backup normally contains. Other files in the archive are ignored, because the backup may come from an untrusted
 * source.
 */
function isExpected(path: string): boolean {
  const isBelow = [MACHINES, CONFIG_MAPS].some((folder) => path.startsWith(`${folder}/`));
  return [NOTE, RESTORE, DATABASE].includes(path) || (isBelow && normalize(path) === path);
}

/**
 * Verifies a backup that `keelson backup create --host` has made, and extracts it into `folder`. Only the user can read the extracted files. Returns their
 * paths. Never replaces a file.
 */
export async function openWithKeys(file: string, folder: string, identityFile: string): Promise<readonly string[]> {
  await verifyBackup(file, identityFile);
  for (const path of [...(await backupTexts(file, identityFile)).keys(), DATABASE].filter(isExpected))
    await mustBeFree(join(folder, path));
  const written: string[] = [];
  for await (const { path, pieces } of backupFiles(file, identityFile)) {
    if (!isExpected(path)) {
      for await (const _piece of pieces);
      continue;
    }
    const place = join(folder, path);
    try {
      await mkdir(dirname(place), { recursive: true, mode: 0o700 });
      await keepOutOfGit(place, 'leave');
      const stream = createWriteStream(place, { flags: 'wx', mode: 0o600 }).once('open', () => written.push(place));
      await pipeline(pieces, stream);
    } catch (error) {
      // Removes the files written so far, so that nobody mistakes them for the complete backup.
      await Promise.all(written.map((one) => rm(one, { force: true })));
      const action = 'Choose a directory with --to where you may write, and that has enough space.';
      throw new KeelsonError('backup.unwritten', cannotWrite(place, error), { where: place, action, cause: error });
    }
  }
  return written;
}

export async function mustBeFree(place: string): Promise<void> {
  if ((await lstat(place).catch(() => null)) !== null)
    throw new KeelsonError('usage', `${place} already exists`, {
      where: place,
      action: 'Choose an empty directory, or one that does not exist yet.',
    });
}

/**
 * Returns the error for `keelson restore` of a backup that was made with `--host`. Such a backup contains no vault, so keelson cannot tell whether its data and
 * keys fit the machines.
 */
export function restoredByHand(file: string): KeelsonError {
  return new KeelsonError(
    'usage',
    `${file} was made with keelson backup create --host, so it contains no vault, and keelson restore cannot use it`,
    {
      where: file,
      action: `Restore it by hand: unpack it with keelson backup open ${pathWord(file)} --to restore, and follow restore/${RESTORE}. If keelson has since adopted the cluster, restore a later backup that was made without --host instead.`,
    },
  );
}
