import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { backupIdentity, backupTexts, CONFIGURATION, isLaterFormat, NOTE, VAULT } from '../../vault/backup.ts';
import { unpackVault } from '../../vault/copy.ts';
import { vaultPaths } from '../../vault/open.ts';
import { type Located, locate, type OpenOptions, vaultFolderOf } from '../open/context.ts';
import { identityFileOf } from '../open/identity-file.ts';
import { openVault } from '../open/ports.ts';
import { backupsIn } from './local.ts';
import { openBackup, takeMissingFiles } from './open-backup.ts';
import { restoredByHand } from './open-with-keys.ts';
import { parseBackupNote, verifyBackup } from './verify.ts';

export interface Unpacked {
  /** The paths of the new files. */
  files: readonly string[];
  /** The vault that was written, and when its backup was made; absent if a vault already existed, or the backup contains none. */
  vault?: { folder: string; createdAt: string };
}

/**
 * Extracts the files that a restore needs from the backup, if they are missing: cluster.yaml with the files that it names, and the vault. Replaces no file.
 * Also reads the cluster's other backups in the directory of `file`, and copies their records of stolen keys into the vault.
 */
export async function unpackBackup(file: string, options: OpenOptions): Promise<Unpacked> {
  const identityFile = identityFileOf(options);
  // An unreadable backup file is no error yet, because the restore may find an intact copy on a backup target. The restore reports the problem later.
  const isLater = await backupTexts(file, identityFile).then(isLaterFormat, () => false);
  if (isLater && (await verifyBackup(file, identityFile)).holdsKeys === true) throw restoredByHand(file);
  const isMissing = options.text === undefined && basename(options.file) === CONFIGURATION && !existsSync(options.file);
  const opened = isMissing ? await openBackup(file, dirname(options.file), identityFile) : [];
  // `locate` fails if cluster.yaml describes an EtcdCluster, or is invalid for this version of keelson. The error is ignored so that the vault is still
  // extracted. Reporting it is left to the caller.
  const located = await locate(options).catch(() => null);
  const files = isMissing || located === null ? opened : await takeMissingFiles(file, located);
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

/**
 * Copies the records of stolen keys from the cluster's backups in `folder` to the vault. A vault from an older backup has the stolen keys, but no record of
 * the theft.
 */
async function learnThefts(located: Located, folder: string): Promise<void> {
  const vault = openVault(located);
  // If the vault cannot be opened, the restore reports the error later.
  const state = await vault.read().catch(() => null);
  if (state?.is !== 'open') return;
  const { clusterUid } = state.identity;
  for (const { note } of await backupsIn(folder, located.identityFile)) {
    for (const theft of note.clusterUid === clusterUid ? (note.keys?.history.thefts ?? []) : [])
      await vault.recordTheft(theft);
  }
}
