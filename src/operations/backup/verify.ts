import { createHash } from 'node:crypto';
import { asKeelsonError } from '../../model/errors.ts';
import { type BackupNote, backupFiles, checkedSnapshot, DATABASE, damaged, NOTE } from '../../vault/backup.ts';
import { backupKeysSchema } from '../../vault/records.ts';

export interface BackupContents extends Omit<BackupNote, 'keelson' | 'version'> {
  file: string;
  /** The size of the etcd database in the backup. */
  databaseBytes: number;
  databaseSha256: string;
}

/** Decrypts a backup with an identity of the vault, and reads all of it. Rejects with `backup.damaged` if any part is damaged. */
export async function verifyBackup(file: string, identityFile: string): Promise<BackupContents> {
  let note: BackupNote | null = null;
  let databaseBytes = 0;
  const hash = createHash('sha256');
  try {
    for await (const { path, size, pieces } of backupFiles(file, identityFile)) {
      if (path === DATABASE) {
        databaseBytes = size;
        for await (const piece of checkedSnapshot(pieces)) hash.update(piece);
        continue;
      }
      const read: Uint8Array[] = [];
      for await (const piece of pieces) read.push(piece);
      if (path === NOTE) note = parseBackupNote(Buffer.concat(read).toString('utf8'));
    }
  } catch (error) {
    const known = asKeelsonError(error);
    throw known.code === 'internal' || known.details.where === undefined ? damaged(file, known.message) : known;
  }
  if (note === null || databaseBytes === 0) throw damaged(file, 'it ends too early');
  const { keelson: _keelson, version: _version, ...rest } = note;
  return { file, ...rest, databaseBytes, databaseSha256: hash.digest('hex') };
}

export function parseBackupNote(text: string): BackupNote {
  const note = JSON.parse(text) as Partial<BackupNote>;
  if (note.keelson !== 'backup') throw new Error('it was not written by keelson');
  if (note.version !== 1 && note.version !== 2)
    throw new Error(`it was made by a newer keelson: its format is ${note.version}`);
  return { ...note, ...(note.keys === undefined ? {} : { keys: backupKeysSchema.parse(note.keys) }) } as BackupNote;
}
