import { createHash } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { access } from 'node:fs/promises';
import { type TarFile, tarFiles } from '../files/tar.ts';
import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import { reveal } from '../model/reveal.ts';
import type { BackupKeys } from '../ports/history.ts';
import { realFileSystem } from './files.ts';
import { type AgeIdentity, readIdentity } from './identity.ts';
import { unseal, unsealStream } from './seal.ts';

/** A backup is a tar archive with the following files, in this order. `NOTE` comes first, because it says which cluster the data belongs to. */
export const NOTE = 'backup.json';
export const CONFIGURATION = 'cluster.yaml';
/** A JSON object with the files that cluster.yaml refers to: it maps each path to the file's text. Older backups do not have this file. */
export const FILES = 'files.json';
/** The vault at the time of the backup. It is encrypted again, so that a machine that makes backups cannot read it. Older backups do not have this file. */
export const VAULT = 'vault.age';
export const DATABASE = 'etcd.db';

/**
 * A backup with `version: 2` in backup.json is made without a cluster.yaml or a vault. It has these three entries instead: instructions for a restore, and two
 * directories with plain files.
 */
export const RESTORE = 'RESTORE.txt';
export const CONFIG_MAPS = 'configmaps';
export const MACHINES = 'machines';

/** The path, mode and owner that a saved file had on its machine. The copy in the backup is always a regular file that only its owner can read. */
export interface SavedFile {
  path: string;
  mode: string;
  owner: string;
  linkTo?: string;
}

/** Something that a restore may need, and that the backup lacks. */
export interface BackupGap {
  host?: string;
  path?: string;
  message: string;
}

/** The content of backup.json: it describes the cluster and the data in a backup. */
export interface BackupNote {
  keelson: 'backup';
  version: 1 | 2;
  cluster: string;
  clusterUid: string;
  etcdClusterId: string | null;
  /** When the backup was made, in ISO 8601. */
  createdAt: string;
  /** The machine from whose etcd member the snapshot was taken. */
  member: string;
  /** The version of etcd, without a leading `v`. */
  etcdVersion: string;
  kubernetesVersion: string;
  /** The revision of etcd's data just before the copy began. The copy may also contain later revisions. */
  revision: string;
  /** Identifies the keys that the cluster used when the backup was made. Absent in older backups, and in backups of an etcd on Kubernetes. */
  keys?: BackupKeys;
  /** Set when the backup was made without a quorum: the last writes may be missing. Only format 2 stores this. */
  partial?: true;
  /** Set if the backup contains the machines' private keys as plain files. Such a backup has `version` 2. */
  holdsKeys?: true;
  gaps?: readonly BackupGap[];
  machines?: readonly { name: string; folder: string; files: readonly SavedFile[] }[];
}

const SHA256_BYTES = 32;
const CUT = 'it is cut short, or a byte of it has changed';

/** Yields the chunks of an etcd snapshot unchanged. After the last chunk, throws unless the SHA-256 at the end of the snapshot matches the data before it. */
export async function* checkedSnapshot(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  // The last 32 bytes seen so far, which may be the checksum. Only these are copied, never a whole chunk.
  let last = Buffer.alloc(0);
  for await (const piece of pieces) {
    const before = piece.subarray(0, -SHA256_BYTES);
    const end = Buffer.concat([last, piece.subarray(before.length)]);
    last = Buffer.from(end.subarray(-SHA256_BYTES));
    hash.update(end.subarray(0, -SHA256_BYTES));
    hash.update(before);
    yield piece;
  }
  if (last.length < SHA256_BYTES || !hash.digest().equals(last))
    throw new KeelsonError(
      'backup.damaged',
      'the etcd snapshot is damaged: its data does not match the checksum at its end',
    );
}

/** Reads the identity that decrypts backups. Rejects with `vault.identity-missing` when there is none. */
export async function backupIdentity(path: string): Promise<AgeIdentity> {
  const identity = await readIdentity(realFileSystem, path);
  if (identity !== null) return identity;
  throw new KeelsonError('vault.identity-missing', `there is no identity file ${path}`, { where: path });
}

/** Yields the files in a backup. Rejects with `backup.damaged` as soon as damaged data is found, and with `usage` when the file cannot be read. */
export async function* backupFiles(file: string, identityFile: string): AsyncGenerator<TarFile> {
  // The file is checked first, so that a wrong path is reported rather than a missing identity.
  await access(file, constants.R_OK).catch((error: unknown) => {
    throw unreadable(file, error);
  });
  const identity = await backupIdentity(identityFile);
  const stream = createReadStream(file, { highWaterMark: 1024 * 1024 });
  let unread: unknown = null;
  stream.once('error', (error) => {
    unread = error;
  });
  try {
    const opened = await unsealStream(stream as AsyncIterable<Uint8Array>, identity);
    if (opened.is === 'not-for-us')
      throw new KeelsonError(
        'vault.identity-wrong',
        `${identityFile} does not open ${file}: the identity is wrong, or the backup’s first lines are damaged`,
        { where: file },
      );
    if (opened.is === 'damaged') throw damaged(file, 'it is not a backup, or its beginning is missing or damaged');
    yield* tarFiles(opened.plain);
  } catch (error) {
    if (unread !== null) throw unreadable(file, unread);
    const known = asKeelsonError(error);
    throw known.details.where === file ? known : damaged(file, known.code === 'backup.damaged' ? known.message : CUT);
  } finally {
    stream.destroy();
  }
}

/** Yields etcd's data from a backup. */
export async function* backupDatabase(file: string, identityFile: string): AsyncGenerator<Uint8Array> {
  for await (const { path, pieces } of backupFiles(file, identityFile)) {
    if (path === DATABASE) yield* pieces;
    else for await (const _piece of pieces);
  }
}

function unreadable(file: string, cause: unknown): KeelsonError {
  return new KeelsonError('usage', cannotRead(file, cause), {
    where: file,
    action: 'Name a file that keelson backup create has written.',
    cause,
  });
}

export function damaged(file: string, why: string): KeelsonError {
  return new KeelsonError('backup.damaged', `${file} cannot be used: ${why}`, { where: file });
}

/** Whether a backup has format 2 or later. Such a backup, unlike one of format 1, contains no cluster.yaml. `texts` is the result of {@link backupTexts}. */
export function isLaterFormat(texts: ReadonlyMap<string, string>): boolean {
  return Number(/"version":\s*(\d+)/.exec(texts.get(NOTE) ?? '')?.[1]) > 1;
}

/** Returns the content of a backup's text files, by path. These files come before etcd's database in the archive, so the database is not read. */
export async function backupTexts(file: string, identityFile: string): Promise<ReadonlyMap<string, string>> {
  const texts = new Map<string, string>();
  for await (const { path, pieces } of backupFiles(file, identityFile)) {
    if (path === DATABASE) break;
    const read: Uint8Array[] = [];
    for await (const piece of pieces) read.push(piece);
    texts.set(path, Buffer.concat(read).toString('utf8'));
  }
  return texts;
}

/** Decrypts the part of files.json that machines cannot read. Returns no files if it was encrypted before this identity became a recipient. */
export async function unsealFiles(
  sealed: string,
  identityFile: string,
): Promise<readonly (readonly [string, Buffer])[]> {
  const opened = await unseal(sealed, await backupIdentity(identityFile));
  if (opened.is !== 'opened') return [];
  const files = JSON.parse(reveal(opened.plaintext)) as Record<string, string>;
  return Object.entries(files).map(([path, base64]) => [path, Buffer.from(base64, 'base64')]);
}
