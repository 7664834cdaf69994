import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import type { HostId } from '../model/ids.ts';
import { urlHost } from '../model/ip.ts';
import { PEER_PORT } from '../model/peer-port.ts';
import { shellFile } from '../model/shell-file.ts';
import { plainText } from '../model/text.ts';
import type { Clock } from '../ports/clock.ts';
import type { Artefact, CommandResult } from '../ports/host.ts';
import type { WriteBinding } from '../ports/machine.ts';
import { checkMode, checkPath, parentsOf } from './path.ts';
import { type Delivery, peerSeconds } from './peers.ts';
import { checkPlaced } from './placed.ts';
import type { ShellRequest } from './remote-shell.ts';
import { type GivesWay, NOTE_EVERY_MS, PIECE_BYTES, type Piece, progressOf, type Uplink } from './uplink.ts';

const scripts = {
  look: shellFile(import.meta.url, './artefact-look.sh'),
  hash: shellFile(import.meta.url, './artefact-hash.sh'),
  folders: shellFile(import.meta.url, './artefact-folders.sh'),
  begin: shellFile(import.meta.url, './artefact-begin.sh'),
  receive: shellFile(import.meta.url, './artefact-receive.sh'),
  finish: shellFile(import.meta.url, './artefact-finish.sh'),
} as const;

const MINUTE = 60_000;
const SHORT = { timeoutMs: MINUTE, outputLimit: 64 * 1024 };

export interface ArtefactCalls {
  /** Runs a request on the machine without checking that this run still holds the lock (its fencing number). */
  readonly look: (use: 'main' | 'bulk', request: ShellRequest) => Promise<CommandResult>;
  /** Runs a request in the fencing wrapper, which refuses it if this run has lost the lock. */
  readonly act: (request: ShellRequest) => Promise<CommandResult>;
  readonly clock: Clock;
  readonly uplink: Uplink;
  /** Delivers a file that machines pass on to each other. */
  readonly share: (delivery: Omit<Delivery, 'ask'>) => Promise<void>;
}

/** Transfers a file of any size. Holds the machine's lock during the preparation and the final rename, but not during the transfer. */
export async function putArtefact(
  host: HostId,
  artefact: Artefact,
  binding: WriteBinding,
  stamps: string,
  calls: ArtefactCalls,
): Promise<'unchanged' | 'written'> {
  const { path, mode, sha256, sizeBytes } = artefact;
  checkPath(path);
  checkMode(mode);
  const size = String(sizeBytes);
  const temporary = temporaryFor(artefact, binding.run);
  const seen = await calls.look('main', request(scripts.look, [stamps, path, mode, sha256, size, temporary]));
  const [state, part] = seen.stdout.split('\n');
  if (state === 'same') return 'unchanged';

  if (state === 'hash') {
    // The timeout allows for a slow disk that reads 10 MB per second.
    const hashed = await calls.look('bulk', request(scripts.hash, [path], { timeoutMs: MINUTE + sizeBytes / 10_000 }));
    if (hashed.stdout === sha256) {
      const folders = parentsOf(path).join('\n');
      checkPlaced(host, await calls.act(request(scripts.folders, [folders])));
      const before = await calls.look('main', request(`stat -c '%a:%u:%g' -- "$1"`, [path]));
      checkPlaced(host, await calls.act(request(scripts.finish, [stamps, path, '', sha256, mode])));
      return before.stdout.trim() === `${mode}:0:0` ? 'unchanged' : 'written';
    }
  }

  if (artefact.content === undefined) await checkSource(artefact);
  const transfer = transferOf(host, artefact, binding, stamps, calls);
  if (artefact.peerAddress === undefined) await transfer.upload(() => false);
  else
    await calls.share({
      host,
      address: artefact.peerAddress,
      artefact,
      present: resumesAt(part, artefact),
      ...transfer,
    });
  return 'written';
}

/** Returns two functions that each put the file on the machine. `upload` sends it from this computer, and `receive` takes it from another machine. */
function transferOf(
  host: HostId,
  artefact: Artefact,
  { run }: WriteBinding,
  stamps: string,
  calls: ArtefactCalls,
): Pick<Delivery, 'upload' | 'receive'> {
  const { path, mode, sha256, sizeBytes, peerAddress = '' } = artefact;
  const temporary = temporaryFor(artefact, run);
  const size = String(sizeBytes);

  /** Returns the offset at which the transfer begins. */
  async function begin(): Promise<number> {
    const begun = await calls.act(request(scripts.begin, [path, temporary, size, run, parentsOf(path).join('\n')]));
    checkPlaced(host, begun);
    return resumesAt(begun.stdout, artefact);
  }

  async function send({ offset, bytes, coding, input }: Piece): Promise<CommandResult> {
    const args = [path, temporary, size, String(offset), String(bytes), coding];
    // The timeout allows for a slow connection that transfers 100 kB per second, and for the checksum of the whole file.
    const timeoutMs = 5 * MINUTE + bytes / 100 + sizeBytes / 10_000;
    const received = await calls.look('bulk', { ...request(scripts.receive, args, { timeoutMs }), stdin: input });
    checkPlaced(host, received);
    return received;
  }

  /** Moves the file to its place if its checksum is right, and otherwise removes it. */
  async function finish({ stdout }: CommandResult): Promise<boolean> {
    const isIntact = stdout.trim() === sha256;
    if (isIntact) checkPlaced(host, await calls.act(request(scripts.finish, [stamps, path, temporary, sha256, mode])));
    else await calls.act(request('rm -f -- "$1"', [temporary]));
    return isIntact;
  }

  async function upload(givesWay: GivesWay): Promise<boolean> {
    const offset = await begin();
    const received = await calls.uplink(artefact, offset, send, givesWay);
    if (received === null) return false;
    if (await finish(received)) return true;
    // A resumed upload may be corrupt because a power cut has damaged the part that was already there. `finish` has deleted the corrupt file, so this retry
    // starts at the first byte.
    if (offset > 0) return upload(givesWay);
    throw notIntact(host, artefact, received);
  }

  async function receive(startSender: (offset: number) => Promise<boolean>): Promise<boolean> {
    // The sender tries to connect for only 10 s. So it starts when this machine is ready, and the shell that will listen is open and free.
    const [offset] = await Promise.all([begin(), calls.look('bulk', request(':', []))]);
    if (!(await startSender(offset))) return false;
    const at = `${urlHost(peerAddress)}:${PEER_PORT}`;
    const timeoutMs = 5 * MINUTE + peerSeconds(artefact) * 1000;
    const args = [path, temporary, size, String(offset), String(sizeBytes - offset), 'peer', at];
    const progress = progressOf(artefact, offset, calls.clock);
    const arriving = calls.look('bulk', request(scripts.receive, args, { timeoutMs }));
    const received = await watched(arriving, temporary, progress, calls);
    if (received.exitCode !== 0) return false;
    // The part that was already there may be the damaged one, as in `upload`.
    return (await finish(received)) || (offset > 0 && receive(startSender));
  }

  return { upload, receive };
}

/** Returns the offset at which a transfer resumes, given the size of its partial file. */
function resumesAt(size: string | undefined, { sizeBytes }: Artefact): number {
  const present = Math.min(Number(size) || 0, sizeBytes - 1);
  return present > 0 ? present - (present % PIECE_BYTES) : 0;
}

/** Settles as `arriving` does. Until then, tells `progress` the size of the temporary file every few seconds. */
async function watched<T>(
  arriving: Promise<T>,
  temporary: string,
  progress: (arrived: number) => void,
  { look }: ArtefactCalls,
): Promise<T> {
  let hasEnded = false;
  const later = () => setTimeout(() => void measure(), NOTE_EVERY_MS);
  let timer = later();
  async function measure(): Promise<void> {
    const seen = await look('main', request('stat -c %s -- "$1"', [temporary])).catch(() => null);
    if (hasEnded || seen?.exitCode !== 0) return;
    progress(Number(seen.stdout));
    timer = later();
  }
  try {
    return await arriving;
  } finally {
    hasEnded = true;
    clearTimeout(timer);
  }
}

function notIntact(host: HostId, { path, source }: Artefact, { stdout, stderr }: CommandResult): KeelsonError {
  const hash = stdout.trim();
  if (!/^[0-9a-f]{64}$/.test(hash))
    return new KeelsonError(
      'host.command-failed',
      `keelson cannot verify the file ${path} that it sent to ${host}: the machine returned no SHA-256 checksum`,
      {
        host,
        output: plainText(stderr),
      },
    );
  return new KeelsonError(
    'software.bundle',
    `${source} is not the file that the bundle names: its SHA-256 is ${hash}`,
    {
      host,
      where: source,
    },
  );
}

/**
 * Returns the temporary path of a file transfer. The file name ends in a hash of the target path and the content. So a later run can recognise the partial file
 * of an earlier run, and resume the transfer.
 */
function temporaryFor({ path, sha256 }: Artefact, run: string): string {
  const slash = path.lastIndexOf('/');
  const name = createHash('sha256').update(`${path} ${sha256}`).digest('hex').slice(0, 16);
  return `${path.slice(0, slash)}/.keelson-part-${run}-${name}`;
}

/** Opens the file before the transfer. A read error during the transfer closes the shell, and thus looks like a lost connection. */
async function checkSource({ source, sizeBytes }: Artefact): Promise<void> {
  await using file = await open(source).catch((error: unknown) => {
    throw new KeelsonError('software.bundle', cannotRead(source, error), { where: source, cause: error });
  });
  const found = await file.stat();
  if (found.size === sizeBytes) return;
  throw new KeelsonError('software.bundle', `${source} has ${found.size} bytes instead of ${sizeBytes}`, {
    where: source,
  });
}

export function request(text: string, args: readonly string[], limits: Partial<typeof SHORT> = {}): ShellRequest {
  return { argv: ['sh', '-c', text, 'sh', ...args], ...SHORT, ...limits };
}
