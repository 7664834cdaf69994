import { basename } from 'node:path';
import type { Secret } from '../model/secret.ts';
import { cachePaths } from './cache.ts';
import { ensureFolder, type FileSystem, readOptional, realFileSystem, writeAtomic } from './files.ts';
import type { AgeIdentity } from './identity.ts';
import { vaultPaths } from './open.ts';
import { damaged, decodeCopy, encodeCopy } from './records.ts';
import { recordPaths } from './recover.ts';
import { unseal } from './seal.ts';

// Each backup has a copy of the vault, so that the backup and the identity are enough for a restore.

/** Returns the paths of the files in a backup's copy of the vault. cluster.age comes last, because the vault exists as soon as this file does. */
function copiedPaths(folder: string): readonly string[] {
  const paths = vaultPaths(folder);
  return [
    paths.readme,
    paths.knownHosts,
    paths.changedBy,
    ...Object.values(cachePaths(folder)),
    ...recordPaths(paths).filter((path) => path !== paths.cluster),
    paths.cluster,
  ];
}

export async function packFiles(fs: FileSystem, folder: string): Promise<Secret> {
  const files: Record<string, string> = {};
  for (const path of copiedPaths(folder)) {
    const text = await readOptional(fs, path);
    if (text !== null) files[basename(path)] = text;
  }
  return encodeCopy(files);
}

/**
 * Writes a backup's copy of the vault into `folder`, and returns the paths of the new files. Files that already exist, such as `known_hosts`, are kept. Nothing
 * is written if a key or record in `folder` differs from the copy.
 */
export async function unpackVault(
  sealed: string,
  folder: string,
  identity: AgeIdentity,
  where: string,
): Promise<readonly string[]> {
  const opened = await unseal(sealed, identity);
  if (opened.is !== 'opened') throw damaged(where, 'it cannot be opened with this identity');
  const files = decodeCopy(opened.plaintext, where);
  for (const path of recordPaths(vaultPaths(folder)))
    if (![null, files[basename(path)]].includes(await readOptional(realFileSystem, path))) return [];
  await ensureFolder(realFileSystem, folder);
  const written: string[] = [];
  for (const path of copiedPaths(folder)) {
    const text = files[basename(path)];
    if (text === undefined || (await readOptional(realFileSystem, path)) !== null) continue;
    await writeAtomic(realFileSystem, path, text);
    written.push(path);
  }
  return written;
}
