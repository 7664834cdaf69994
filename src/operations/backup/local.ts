import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { advise, run } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { pathArgument, word } from '../../model/shell-word.ts';
import { type BackupNote, backupTexts, NOTE } from '../../vault/backup.ts';
import { isSavedByRestore } from './before-restore.ts';
import { parseBackupNote } from './verify.ts';

/** Returns the backups in `folder` that the identity opens, sorted by name. Their data is not read. */
export async function backupsIn(folder: string, identityFile: string): Promise<{ file: string; note: BackupNote }[]> {
  const found = [];
  for (const name of (await readdir(folder).catch(() => [])).filter((one) => one.endsWith('.backup')).toSorted()) {
    const file = join(folder, name);
    const note = await noteIn(file, identityFile);
    if (note !== null) found.push({ file, note });
  }
  return found;
}

/**
 * Returns a warning if the working directory has a newer backup of the same cluster than `latest`, which is the file that was fetched under that name.
 * `latest` never selects such a backup, because people also make one of the damaged data just before they restore.
 */
export async function newerHere(
  latest: string,
  identityFile: string,
  clusterArguments: readonly string[],
): Promise<readonly Finding[]> {
  const chosen = await noteIn(latest, identityFile);
  if (chosen === null) return [];
  const lead = ({ createdAt }: BackupNote): number => Date.parse(createdAt) - Date.parse(chosen.createdAt);
  const [newest] = (await backupsIn('.', identityFile))
    .filter(({ note }) => note.cluster === chosen.cluster && note.clusterUid === chosen.clusterUid)
    .filter(({ file, note }) => lead(note) > 0 && !isSavedByRestore(chosen.cluster, file))
    .toSorted((a, b) => lead(b.note) - lead(a.note));
  if (newest === undefined) return [];
  const message = `the working directory has a newer backup: ${word(newest.file)} is of ${newest.note.createdAt}, and latest is of ${chosen.createdAt}`;
  const advice = advise`To restore the newer one, ${run('restore', pathArgument(newest.file), ...clusterArguments)}.`;
  return [finding('restore.newer-backup', 'warning', message, advice)];
}

function noteIn(file: string, identityFile: string): Promise<BackupNote | null> {
  return backupTexts(file, identityFile)
    .then((texts) => parseBackupNote(texts.get(NOTE) ?? '{}'))
    .catch(() => null);
}
