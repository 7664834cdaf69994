import { rename, rm } from 'node:fs/promises';
import { keepBackupOutOfGit } from '../../files/git-ignore.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { OpenTargets } from './open-targets.ts';
import { type BackupContents, verifyBackup } from './verify.ts';

/** Copies a backup to a file. Tries one target or machine after the other until a copy is complete. */
export async function fetchWhole(
  { places, identityFile }: OpenTargets,
  name: string,
  file: string,
  signal: AbortSignal,
): Promise<BackupContents> {
  const copy = `${file}.unchecked`;
  const reasons: string[] = [];
  let damage: KeelsonError | null = null;
  await keepBackupOutOfGit(file);
  try {
    for (const { label, get } of places) {
      const found = (await get(name, copy, signal)) ?? (await contentsOf(copy, identityFile));
      if (typeof found === 'string') reasons.push(`${label}: ${found}`);
      else if (found instanceof KeelsonError) {
        if (damage?.code !== 'vault.identity-wrong') damage = found;
        reasons.push(`${label}: ${found.message.replace(copy, 'its copy')}`);
      } else {
        await rename(copy, file);
        return { ...found, file };
      }
    }
  } finally {
    await rm(copy, { force: true });
  }
  if (damage?.code === 'vault.identity-wrong') throw new KeelsonError(damage.code, damage.message.replace(copy, name));
  throw new KeelsonError(
    damage?.code ?? 'backup.unfetched',
    `${name} could not be downloaded intact from any target: ${reasons.join('; ')}`,
  );
}

/** Reads and verifies a whole backup. If the file is damaged or encrypted for another identity, the error is returned instead of thrown. */
export async function contentsOf(file: string, identityFile: string): Promise<BackupContents | KeelsonError> {
  try {
    return await verifyBackup(file, identityFile);
  } catch (error) {
    const known = asKeelsonError(error);
    if (known.code === 'backup.damaged' || known.code === 'vault.identity-wrong') return known;
    throw known;
  }
}
