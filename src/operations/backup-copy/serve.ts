import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { paths } from '../../desired/paths.ts';
import { parseTexts } from '../../facts/files.ts';
import { type CopyClient, openCopyClient } from '../../kube/copy-client.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { parseJson } from '../../model/fields.ts';
import type { HostId } from '../../model/ids.ts';
import { plainText, size } from '../../model/text.ts';
import { copyState, endCopy, putInCopy } from '../../ports/commands/backup-copy/backup-copy.ts';
import type { CommandResult } from '../../ports/host.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { type BackupContents, verifyBackup } from '../backup/verify.ts';
import type { Context } from '../open/context.ts';
import { type CopyEncryption, keysFor } from './keys.ts';
import { type AsDrill, bundlesOf, type Place, takePlace } from './place.ts';
import { serverFiles } from './server-files.ts';
import { mapAt } from './stored.ts';

const POLL_MS = 500;
const ALIVE_MS = 5_000;
const TELL_MS = 10_000;
/** How long the machine may take to pull etcd's image, and to restore the largest database on a slow disk. */
const ETCD_MS = 1_800_000;
const SERVER_MS = 300_000;

export interface CopyRequest {
  /** The path of a backup. */
  file: string;
  /** Its content, if the caller has verified it. */
  verified?: BackupContents;
  drill?: AsDrill;
  note: (text: string) => void;
  signal: AbortSignal;
}

interface Copy extends CopyRequest {
  context: Context;
  place: Place;
  folder: string;
}

/** A copy whose etcd answers. */
export interface Serving {
  host: HostId;
  images: readonly string[];
  /** The number of keys in etcd. Only a drill counts them. */
  keys: number;
}

/** A program of the copy has refused the backup's data. Other failures, such as a lack of memory, say nothing about the backup. */
export class Broken extends KeelsonError {}

/** Serves a backup read-only from a temporary etcd and API server on one control plane, for as long as `use` takes. Its signal is aborted if the copy fails. */
export function withCopy<T>(
  context: Context,
  request: CopyRequest,
  use: (client: CopyClient, signal: AbortSignal, serving: Serving & { encryption: CopyEncryption }) => Promise<T>,
): Promise<T> {
  return withEtcd(context, request, false, async (copy, state) => {
    const { file, place, signal } = copy;
    const encryption = await keysFor(context, { file, note: state.get('note') ?? '' }, place, signal);
    refuseAllInKms(encryption);
    using client = await startServer(copy, encryption);
    await until(copy, 'the API server is not ready', SERVER_MS, () => client.isReady(signal), Broken);
    try {
      return await use(client, signal, { ...servingOf(copy, state), encryption });
    } finally {
      // kubectl's watch ends without an error when the server dies, and the machine reports the reason a moment later.
      await until(copy, 'the API server does not answer again', SERVER_MS, () => client.isReady(signal));
    }
  });
}

/** Like {@link withCopy}, for an etcd without Kubernetes. */
export function withEtcdCopy<T>(
  context: Context,
  request: CopyRequest,
  use: (serving: Serving) => Promise<T>,
): Promise<T> {
  return withEtcd(context, request, true, (copy, state) => use(servingOf(copy, state)));
}

function servingOf({ place: { machine, images } }: Copy, state: State): Serving {
  return { host: machine.id, images, keys: Number(mapAt(parseJson(state.get('keys') ?? '')).count ?? 0) };
}

/** An API server that cannot read namespaces and Services never becomes ready. */
function refuseAllInKms({ kms }: CopyEncryption): void {
  const all = kms.find((one) => ['*.*', '*.', 'namespaces', 'services'].includes(one));
  if (all === undefined) return;
  const message = `a KMS provider encrypts ${all}, and its plug-in does not run in the copy of the backup`;
  throw new KeelsonError('backup.unserved', message, {
    action: 'Restore the backup on spare machines that have the plug-in.',
  });
}

async function withEtcd<T>(
  context: Context,
  request: CopyRequest,
  etcdOnly: boolean,
  use: (copy: Copy, state: State) => Promise<T>,
): Promise<T> {
  const backup = request.verified ?? (await verifyBackup(request.file, context.identityFile));
  await refuseForeign(context, backup);
  const folder = `${paths.stateDirectory}/copy-${randomBytes(4).toString('hex')}`;
  const place = await takePlace(context, folder, backup, { ...request, etcdOnly });
  const over = new AbortController();
  const signal = AbortSignal.any([request.signal, over.signal]);
  const copy: Copy = { ...request, signal, context, place, folder };
  keepAlive(copy).catch((error: unknown) => over.abort(error));
  try {
    await sendData(copy, backup);
    request.note(`starting a temporary etcd${etcdOnly ? '' : ' and API server'} on ${place.machine.id}`);
    return await use(copy, await until(copy, 'etcd does not answer', ETCD_MS, (state) => state.has('note')));
  } catch (error) {
    // A broken connection says less than the reason why the server has ended.
    signal.throwIfAborted();
    if (asKeelsonError(error).code !== 'host.unreachable') await stateOf(copy);
    throw error;
  } finally {
    over.abort();
    const ended = await place.machine.runUnfenced(endCopy(folder), new AbortController().signal).catch(() => null);
    if (ended?.exitCode !== 0)
      request.note(`${place.machine.id} removes ${folder} by itself: within a minute, or else at its next boot.`);
  }
}

/** Another cluster's Secrets must not reach this cluster's machines. A backup from before an adoption has no uid of keelson's. */
async function refuseForeign({ ports }: Context, { file, cluster, clusterUid, holdsKeys }: BackupContents) {
  const vault = await ports.vault.read();
  if (vault.is !== 'open' || holdsKeys === true || ['', vault.identity.clusterUid].includes(clusterUid)) return;
  throw new KeelsonError('usage', `${file} is a backup of another cluster, named ${cluster}`, {
    where: file,
    action: 'Name a backup of this cluster, or give the other cluster’s cluster.yaml with -f.',
  });
}

async function sendData(
  copy: Copy,
  { createdAt, databaseBytes: sizeBytes, databaseSha256: sha256 }: BackupContents,
): Promise<void> {
  const { context, place, note, file } = copy;
  const bundle = bundlesOf(context).find(({ manifest }) => manifest.images.some(({ name }) => name === place.lacks));
  const image = bundle?.manifest.images.find(({ name }) => name === place.lacks);
  if (place.lacks !== null) note(`${place.machine.id} gets the image ${place.lacks} for the time of this command`);
  if (bundle !== undefined && image !== undefined)
    await send(copy, 'image.tar', image, () => createReadStream(join(bundle.directory, image.path)));
  note(`copying the backup of ${createdAt} to ${place.machine.id} (${size(sizeBytes)})`);
  await send(copy, 'etcd.db', { sha256, sizeBytes }, () => context.ports.vault.backupDatabase(file));
}

async function send(
  copy: Copy,
  name: string,
  file: { sha256: string; sizeBytes: number },
  content: () => AsyncIterable<Uint8Array>,
): Promise<void> {
  const { clock } = copy.context.ports;
  async function* counted(): AsyncGenerator<Uint8Array> {
    let [sent, told] = [0, clock.monotonicMs()];
    for await (const piece of content()) {
      copy.signal.throwIfAborted();
      yield piece;
      sent += piece.length;
      if (clock.monotonicMs() < told + TELL_MS) continue;
      told = clock.monotonicMs();
      copy.note(`${size(sent)} of ${size(file.sizeBytes)}`);
    }
  }
  const input = { bytes: file.sizeBytes, open: () => Readable.from(counted()) };
  outputOf(copy, await copy.place.machine.runUnfenced(putInCopy(copy.folder, name, file), copy.signal, input));
}

async function startServer(copy: Copy, { configuration }: CopyEncryption): Promise<CopyClient> {
  const { place, folder, signal } = copy;
  const { machine, manifest } = place;
  const token = randomBytes(32).toString('hex');
  for (const [name, content] of serverFiles(manifestCommand(manifest), token, configuration))
    outputOf(copy, await machine.runUnfenced(putInCopy(folder, name, content), signal));
  const state = await until(copy, 'the API server does not start', SERVER_MS, (now) => now.has('port'));
  const dial = () => machine.dial('127.0.0.1', Number(state.get('port')), signal);
  return openCopyClient({ dial, token, ca: state.get('apiserver.crt') ?? '' });
}

type State = ReadonlyMap<string, string>;

async function until(
  copy: Copy,
  late: string,
  ms: number,
  holds: (state: State) => boolean | Promise<boolean>,
  kind = KeelsonError,
) {
  const { clock } = copy.context.ports;
  for (const end = clock.monotonicMs() + ms; clock.monotonicMs() < end; await clock.sleep(POLL_MS, copy.signal)) {
    const state = await stateOf(copy);
    if (await holds(state)) return state;
  }
  throw failure(copy, `${late} within ${ms / 60_000} minutes`, kind);
}

async function keepAlive(copy: Copy): Promise<never> {
  for (;;) {
    await copy.context.ports.clock.sleep(ALIVE_MS, copy.signal);
    await stateOf(copy);
  }
}

/** Rejects if a part of the copy has failed. */
async function stateOf(copy: Copy): Promise<State> {
  const state = parseTexts(outputOf(copy, await copy.place.machine.runUnfenced(copyState(copy.folder), copy.signal)));
  const failed = state.get('failed');
  if (failed !== undefined) throw failure(copy, failed, state.has('broken') ? Broken : KeelsonError);
  return state;
}

function outputOf(copy: Copy, { exitCode, stdout, stderr }: CommandResult): string {
  if (exitCode !== 0) throw failure(copy, stderr || `a command ended with exit code ${exitCode}`);
  return stdout;
}

function failure({ place: { machine } }: Copy, text: string, kind = KeelsonError): KeelsonError {
  const [why = '', ...log] = text.trim().split('\n');
  return new kind('backup.unserved', `the copy of the backup on ${machine.id} failed: ${plainText(why)}`, {
    host: machine.id,
    ...(log.length === 0 ? {} : { output: plainText(log.join('\n')) }),
  });
}
