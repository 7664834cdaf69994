import { createWriteStream } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { clientEndpoint } from '../../facts/etcd.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { keepBackupOutOfGit } from '../../files/git-ignore.ts';
import { type TarEntry, tarBytes } from '../../files/tar.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import type { EtcdSnapshot } from '../../ports/etcd-admin.ts';
import type { ClusterIdentity } from '../../ports/vault.ts';
import { undecidedData } from '../../state/etcd/corrupt-members.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { backupKeysOf } from '../../state/keys/backup-keys.ts';
import { carriedFiles } from '../../steps/backup/carried-files.ts';
import {
  type BackupNote,
  backupIdentity,
  CONFIGURATION,
  checkedSnapshot,
  DATABASE,
  FILES,
  NOTE,
  VAULT,
} from '../../vault/backup.ts';
import { wantedRecipients } from '../../vault/recipients.ts';
import { sealStream } from '../../vault/seal.ts';
import type { Context } from '../open/context.ts';
import { namedFiles } from '../open/named-files.ts';
import { fileToReplace } from '../open/paths.ts';
import { readSome } from '../run/run.ts';
import { type Begun, snapshotOfBest } from './best-member.ts';

export interface BackupRequest {
  /** The path of the backup file, or an existing directory for it. By default `CLUSTER-TIME.backup` in the working directory. */
  out?: string;
  /** Whether an existing file may be replaced. */
  force: boolean;
  /** The text of cluster.yaml. It is stored with the data. */
  configuration: string;
  /** Receives a warning if the backup lacks a file that cluster.yaml names, or if its data is not of the vault's etcd cluster. */
  note?: (text: string) => void;
  onProgress?: (progress: { member: HostId; bytes: number; ofBytes: number }) => void;
}

export interface BackupReport extends Omit<BackupNote, 'keelson' | 'version'> {
  file: string;
  /** The size of the backup file. */
  sizeBytes: number;
  /** The size of the etcd database in the backup. */
  databaseBytes: number;
}

/** Everything that is needed to create a backup. Without `folder`, the backup does not include the files that cluster.yaml refers to. */
export type BackupContext = Pick<Context, 'ports' | 'subject' | 'identityFile'> & Partial<Pick<Context, 'folder'>>;

/** Saves all data of etcd to an encrypted file. The file is written under a temporary name, and renamed when it is complete. */
export async function createBackup(
  context: BackupContext,
  request: BackupRequest,
  signal: AbortSignal,
): Promise<BackupReport> {
  const { ports, subject } = context;
  const at = ports.clock.now().toISOString();
  const named = await placeFor(request, subject.config.metadata.name, at);
  // The cluster has no vault and no identity before the first apply, so a backup could not be restored.
  if ((await ports.vault.read()).is === 'absent')
    throw new KeelsonError(
      'vault.absent',
      `there is nothing to save yet: ${subject.config.metadata.name} has no vault`,
    );
  const identityOfUser = await backupIdentity(context.identityFile);
  const view = await readSome(subject, ports, ['etcd'], signal);
  const { facts } = view;
  if (facts.vault.is !== 'known' || facts.vault.value.is !== 'open')
    throw new KeelsonError(
      'vault.absent',
      'keelson needs the vault to connect to etcd, but the vault is missing or cannot be decrypted',
      {
        action:
          'Check that you are in the right directory, and give your age identity with --identity FILE. If the vault is lost, restore its directory from a backup, or run keelson vault recover.',
      },
    );
  const { identity, sealsFor } = facts.vault.value;
  const recipients = sealsFor ?? wantedRecipients(identityOfUser, subject.config.spec.vault.recipients);
  const { endpoint, status, revision, snapshot, partial } = await begin(context, view, signal);
  const origin = { createdAt: at, member: endpoint.host, etcdVersion: status.version, revision };
  const note = { ...noteOf(subject, view, identity, origin), etcdClusterId: status.clusterId };
  if (status.clusterId !== (identity.etcd.clusterId ?? status.clusterId))
    request.note?.(
      `Warning: ${endpoint.host} has the data of etcd cluster ${status.clusterId}, and the vault has ${identity.etcd.clusterId}.`,
    );
  for (const { message } of undecidedData(view))
    request.note?.(`Warning: ${message}. This is the data of ${endpoint.host}.`);
  const { configuration, onProgress } = request;
  const files = await filesFor(context, request.note);
  const parts = { note, snapshot, recipients, configuration, onProgress, ...files };
  return { ...(await writeBackup(named, parts, signal)), ...(partial ? { partial } : {}) };
}

/** Reads the vault and the files that cluster.yaml refers to, so that they can be stored in the backup. */
export async function filesFor(
  { subject, ports, folder }: BackupContext,
  note?: BackupRequest['note'],
): Promise<Pick<BackupParts, 'files' | 'vault'>> {
  const vault = await ports.vault.sealedCopy();
  if (folder === undefined) return { vault };
  const named = await namedFiles(subject.config, folder);
  if (named.unread.length > 0) note?.(`Warning: the backup lacks ${named.unread.join(', ')}, which cannot be read.`);
  return { vault, files: await carriedFiles(named, ports.vault) };
}

/** Returns the metadata of a backup: the cluster that it belongs to, and the origin of its data. */
export function noteOf(
  { config }: BackupContext['subject'],
  view: View,
  { clusterUid, etcd }: ClusterIdentity,
  given: Pick<BackupNote, 'createdAt' | 'member' | 'etcdVersion' | 'revision'>,
): BackupNote {
  const { metadata, spec } = config;
  const of = { cluster: metadata.name, clusterUid, etcdClusterId: etcd.clusterId ?? null };
  // Prefers the last applied version, because cluster.yaml may already name the version of a future upgrade.
  const kubernetesVersion = appliedInventory(view)?.kubernetesVersion ?? spec.kubernetesVersion;
  return { keelson: 'backup', version: 1, ...of, kubernetesVersion, ...given, keys: backupKeysOf(view) };
}

interface BackupParts extends Pick<BackupRequest, 'configuration'> {
  /** The contents of the files that cluster.yaml refers to, by their paths in cluster.yaml. */
  files?: Readonly<Record<string, string>>;
  vault?: string;
  note: BackupNote;
  snapshot: EtcdSnapshot;
  recipients: readonly string[];
  onProgress: BackupRequest['onProgress'] | undefined;
}

/** Encrypts a snapshot together with its description, and writes it to a file. */
export function writeBackup(
  named: string,
  { configuration, files, vault, ...parts }: BackupParts,
  signal: AbortSignal,
): Promise<BackupReport> {
  const texts = { [CONFIGURATION]: configuration, [FILES]: files && JSON.stringify(files), [VAULT]: vault };
  const entries = Object.entries(texts).flatMap(([path, text]) => (text === undefined ? [] : [[path, text] as const]));
  return writeArchive(named, parts, entries, signal);
}

/**
 * Writes a backup of any format as an encrypted tar archive. The archive contains `note` as backup.json, then the files in `contents`, then the etcd snapshot.
 */
export async function writeArchive(
  named: string,
  { note, snapshot, recipients, onProgress }: Omit<BackupParts, 'configuration' | 'files' | 'vault'>,
  contents: readonly (readonly [path: string, content: string | Uint8Array])[],
  signal: AbortSignal,
): Promise<BackupReport> {
  const told = counted(checkedSnapshot(snapshot.content), (bytes) =>
    onProgress?.({ member: hostId(note.member), bytes, ofBytes: snapshot.sizeBytes }),
  );
  const mode = 0o600;
  const entries: readonly TarEntry[] = [
    { type: 'file', path: NOTE, mode, content: `${JSON.stringify(note, null, 2)}\n` },
    ...contents.map(([path, content]) => ({ type: 'file', path, mode, content }) as const),
    { type: 'file', path: DATABASE, mode, size: snapshot.sizeBytes, pieces: told },
  ];
  const file = resolve(named);
  await write(file, await sealStream(tarBytes(entries), recipients), signal);
  const { keelson: _keelson, version: _version, ...rest } = note;
  return { file, ...rest, sizeBytes: (await stat(file)).size, databaseBytes: snapshot.sizeBytes };
}

/**
 * Starts a snapshot on the best members that answer. Healthy members come first, then those that have a quorum as another cluster than the vault's, because
 * clients use their data. Without any quorum, members of the vault's cluster are preferred.
 */
function begin({ ports }: BackupContext, view: View, signal: AbortSignal): Promise<Begun> {
  const { desired, facts } = view;
  const leaving = desired.leaving.flatMap(({ member, replaced }) => (member === null || replaced ? [] : [member]));
  const answering = [...desired.members, ...leaving].flatMap((member) => {
    const own = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(member.host) : undefined;
    if (own?.status.is !== 'ok' || own.status.value.isLearner) return [];
    const status = own.status.value;
    const isOurs = status.clusterId === (desired.cluster.etcdClusterId ?? status.clusterId);
    const hasQuorum = isOurs ? memberHealth(view, member.host) === null : own.linearizableRead.is === 'ok';
    return [{ name: member.name, endpoint: clientEndpoint(desired, member), status, isOurs, hasQuorum }];
  });
  const hasQuorum = answering.some((one) => one.hasQuorum);
  const able = answering.filter((one) => one.hasQuorum === hasQuorum);
  const ours = able.filter(({ isOurs }) => isOurs);
  return snapshotOfBest(ports.etcd, ours.length > 0 ? ours : able, whySilent(view), signal, hasQuorum);
}

/** Returns why no member of etcd answers: the problem of the first member that was asked. */
function whySilent({ desired, facts }: View): string {
  if (facts.etcd.is === 'unknown') return facts.etcd.because;
  const [silent] = desired.members.flatMap(({ name, host }) => {
    const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host)?.status : undefined;
    return status?.is === 'failed' ? [`${name}: ${status.message}`] : [];
  });
  return silent === undefined ? 'no member of etcd answers' : `no member of etcd answers; ${silent}`;
}

async function* counted(pieces: AsyncIterable<Uint8Array>, tell: (bytes: number) => void): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    yield piece;
    bytes += piece.length;
    tell(bytes);
  }
}

type Place = Pick<BackupRequest, 'out' | 'force'>;

/** Runs {@link placeNamed} for a new backup. */
export function placeFor(request: Place, cluster: string, at: string): Promise<string> {
  return placeNamed(request, `${cluster}-${at.slice(0, 16).replace(/\D/g, '')}.backup`);
}

/** Returns the path of a backup whose default name is `name`. Rejects early if the file cannot be written there. */
export async function placeNamed({ out = '.', force }: Place, name: string): Promise<string> {
  const given = await stat(resolve(out)).catch(() => null);
  const path = given?.isDirectory() === true ? join(out, name) : out;
  const found = await stat(path).catch(() => null);
  if (found?.isDirectory() === true)
    throw new KeelsonError('backup.unwritten', `${path} is a directory, not a file`, { where: path });
  // This rejects a device or a pipe, which --force cannot replace.
  if (found !== null) await fileToReplace(path);
  if (found !== null && !force)
    throw new KeelsonError('usage', `${path} already exists`, {
      where: path,
      action: 'Choose another file with --out, or use --force to replace this one.',
    });
  await stat(dirname(resolve(path))).catch((error: unknown) => {
    throw unwritten(path, error);
  });
  return path;
}

function unwritten(path: string, error: unknown): KeelsonError {
  return new KeelsonError('backup.unwritten', cannotWrite(path, error), { where: path, cause: error });
}

async function sync(path: string): Promise<void> {
  const handle = await open(path, 'r+');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Writes to a temporary file beside the target, and renames it when all data is on the disk. */
async function write(path: string, content: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
  const target = await fileToReplace(path);
  const partial = `${target}.partial`;
  await keepBackupOutOfGit(target);
  try {
    await pipeline(Readable.from(content), createWriteStream(partial, { mode: 0o600 }), { signal });
    await sync(partial);
    await rename(partial, target);
  } catch (error) {
    await rm(partial, { force: true });
    signal.throwIfAborted();
    if ((error as NodeJS.ErrnoException).syscall === undefined)
      throw new KeelsonError(
        'backup.member',
        `etcd’s snapshot did not arrive intact: ${asKeelsonError(error).message}`,
        {
          cause: error,
        },
      );
    throw unwritten(path, error);
  }
}
