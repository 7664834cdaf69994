import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import type { HostId } from '../model/ids.ts';
import { shellFile } from '../model/shell-file.ts';
import { plainText } from '../model/text.ts';
import type { Artefact } from '../ports/host.ts';
import type { WriteBinding } from '../ports/machine.ts';
import { checkMode, checkPath, parentsOf } from './path.ts';
import { checkPlaced } from './placed.ts';
import type { ShellRequest } from './remote-shell.ts';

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
  readonly look: (
    use: 'main' | 'bulk',
    request: ShellRequest,
  ) => Promise<{ exitCode: number; stdout: string; stderr: string }>;
  /** Runs a request in the fencing wrapper, which refuses it if this run has lost the lock. */
  readonly act: (request: ShellRequest) => Promise<{ exitCode: number; stdout: string; stderr: string }>;
}

/** Transfers a file of any size. Holds the machine's lock during the preparation and the final rename, but not during the transfer. */
export async function putArtefact(
  host: HostId,
  artefact: Artefact,
  binding: WriteBinding,
  stamps: string,
  calls: ArtefactCalls,
): Promise<'unchanged' | 'written'> {
  const { path, mode, sha256, sizeBytes, source, content } = artefact;
  checkPath(path);
  checkMode(mode);
  const size = String(sizeBytes);
  const seen = await calls.look('main', request(scripts.look, [stamps, path, mode, sha256, size]));
  const state = seen.stdout.trim();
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

  if (content === undefined) await checkSource(artefact);
  const temporary = temporaryFor(path, binding.run);
  checkPlaced(
    host,
    await calls.act(request(scripts.begin, [path, temporary, mode, size, binding.run, parentsOf(path).join('\n')])),
  );
  const received = await calls.look('bulk', {
    ...request(scripts.receive, [path, temporary, size]),
    stdin: {
      bytes: sizeBytes,
      open: () =>
        content === undefined ? createReadStream(source, { highWaterMark: 1024 * 1024 }) : Readable.from(content()),
    },
    // The timeout allows for a slow connection that transfers 100 kB per second.
    timeoutMs: 5 * MINUTE + sizeBytes / 100,
  });
  checkPlaced(host, received);
  const hash = received.stdout.trim();
  if (hash !== sha256) {
    await calls.act(request('rm -f -- "$1"', [temporary]));
    if (!/^[0-9a-f]{64}$/.test(hash))
      throw new KeelsonError('host.command-failed', `${host} cannot tell whether ${path} has arrived intact`, {
        host,
        output: plainText(received.stderr),
      });
    throw new KeelsonError(
      'software.bundle',
      `${source} is not the file that the bundle names: its SHA-256 is ${hash}`,
      {
        host,
        where: source,
      },
    );
  }
  checkPlaced(host, await calls.act(request(scripts.finish, [stamps, path, temporary, sha256, mode])));
  return 'written';
}

/** Returns the temporary path of a file transfer. It is the same for each attempt of a run, so that the next attempt replaces the file. */
function temporaryFor(path: string, run: string): string {
  const slash = path.lastIndexOf('/');
  const name = createHash('sha256').update(path).digest('hex').slice(0, 16);
  return `${path.slice(0, slash)}/.keelson-part-${run}-${name}`;
}

async function checkSource({ source, sizeBytes }: Artefact): Promise<void> {
  const found = await stat(source).catch((error: unknown) => {
    throw new KeelsonError('software.bundle', cannotRead(source, error), { where: source, cause: error });
  });
  if (found.size === sizeBytes) return;
  throw new KeelsonError('software.bundle', `${source} has ${found.size} bytes instead of ${sizeBytes}`, {
    where: source,
  });
}

function request(text: string, args: readonly string[], limits: Partial<typeof SHORT> = {}): ShellRequest {
  return { argv: ['sh', '-c', text, 'sh', ...args], ...SHORT, ...limits };
}
