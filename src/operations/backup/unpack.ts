import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { backupIdentity, backupTexts, CONFIGURATION, NOTE, VAULT } from '../../vault/backup.ts';
import { unpackVault } from '../../vault/copy.ts';
import { vaultPaths } from '../../vault/open.ts';
import { type Located, locate, type OpenOptions, vaultFolderOf } from '../open/context.ts';
import { identityFileOf } from '../open/identity-file.ts';
import { openVault } from '../open/ports.ts';
import { openBackup } from './open-backup.ts';
import { parseBackupNote } from './verify.ts';

export interface Unpacked {
  /** The paths of the new files. */
  files: readonly string[];
  /** The vault that was written, and when its backup was made; absent if there was a vault, or the backup has none. */
  vault?: { folder: string; createdAt: string };
}

/**
 * Writes what a restore needs besides the backup and the identity, as far as it is missing: cluster.yaml with the files
 * that it names, and the vault. Replaces no file. Also records the thefts that backups beside `file` know.
 */
export async function unpackBackup(file: string, options: OpenOptions): Promise<Unpacked> {
  const identityFile = identityFileOf(options);
  const isMissing = options.text === undefined && basename(options.file) === CONFIGURATION && !existsSync(options.file);
  const files = isMissing ? await openBackup(file, dirname(options.file), identityFile) : [];
  // cluster.yaml may be of an EtcdCluster, or one that this version rejects. The caller reports that.
  const located = await locate(options).catch(() => null);
  const vault = await takeVault(file, options, located);
  if (located !== null) await learnThefts(located, dirname(file));
  return vault === null
    ? { files }
    : { files: [...files, ...vault.files], vault: { folder: vault.folder, createdAt: vault.createdAt } };
}

async function takeVault(file: string, options: OpenOptions, located: Located | null) {
  if (located !== null && existsSync(vaultPaths(located.vaultFolder).cluster)) return null;
  const identityFile = identityFileOf(options);
  const texts = await backupTexts(file, identityFile);
  const sealed = texts.get(VAULT);
  if (sealed === undefined) return null;
  const { cluster, createdAt } = parseBackupNote(texts.get(NOTE) ?? '{}');
  if (!/^[a-z0-9-]+$/.test(cluster) || cluster !== (located?.config.metadata.name ?? cluster)) return null;
  const folder = located?.vaultFolder ?? vaultFolderOf(options, dirname(options.file), cluster);
  const files = await unpackVault(sealed, folder, await backupIdentity(identityFile), `${VAULT} in ${file}`);
  return files.length === 0 ? null : { files, folder, createdAt };
}

/** Records the thefts that other backups of the cluster in this directory know. The vault of an older backup has the stolen keys, and does not know it. */
async function learnThefts(located: Located, folder: string): Promise<void> {
  const vault = openVault(located);
  // The restore says what is wrong with a vault that does not open.
  const state = await vault.read().catch(() => null);
  if (state?.is !== 'open') return;
  const { clusterUid } = state.identity;
  for (const name of (await readdir(folder).catch(() => [])).filter((one) => one.endsWith('.backup')).toSorted()) {
    const note = await backupTexts(join(folder, name), located.identityFile)
      .then((texts) => parseBackupNote(texts.get(NOTE) ?? '{}'))
      .catch(() => null);
    for (const theft of note?.clusterUid === clusterUid ? (note.keys?.history.thefts ?? []) : [])
      await vault.recordTheft(theft);
  }
}
