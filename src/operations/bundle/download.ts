import { createHash, type Hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { digestFile } from '../../files/digest.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import type { Reply } from './http.ts';
import { type Patience, Refused, Transient, withRetries } from './retry.ts';

export interface Wanted {
  /** The name of the file as shown in messages. */
  readonly what: string;
  readonly sha256: string;
  readonly sizeBytes?: number;
  /** Sends the HTTP request for the file. To resume a download, `headers` contains `range`. */
  readonly ask: (headers: Readonly<Record<string, string>>) => Promise<Reply>;
}

export interface Store {
  /** The directory of fetched files. A complete file is named by its SHA-256. */
  readonly folder: string;
  readonly patience: Patience;
  /** Called with the size of each piece that arrives. */
  readonly onBytes: (bytes: number) => void;
}

/** Downloads a file to the store unless the store already has it, and returns its path. Resumes a partial download of an earlier attempt. */
export async function download({ folder, patience, onBytes }: Store, wanted: Wanted, signal: AbortSignal) {
  const path = join(folder, wanted.sha256);
  const found = await digestFile(path).catch(() => null);
  if (found?.sha256 === wanted.sha256) return path;
  const part = `${path}.part`;
  let largest = 0;
  const attempt = async (advanced: () => void): Promise<void> => {
    const { sha256, sizeBytes, isResumed } = await fetchRest(part, wanted, signal, (bytes, size) => {
      onBytes(bytes);
      if (size <= largest) return;
      largest = size;
      advanced();
    });
    if (sha256 === wanted.sha256) return;
    await rm(part, { force: true });
    // The checksum is wrong, perhaps because the partial download belonged to another file. So the download starts again from the beginning.
    if (isResumed) return attempt(advanced);
    throw new KeelsonError(
      'bundle.checksum',
      `${wanted.what} arrives with the SHA-256 ${sha256} (${sizeBytes} bytes), but must have ${wanted.sha256}`,
    );
  };
  await withRetries(wanted.what, attempt, patience, signal);
  await rename(part, path);
  return path;
}

interface Fetched {
  sha256: string;
  sizeBytes: number;
  isResumed: boolean;
}

/** Downloads the part of a file that is still missing, and appends it to the partial file. */
async function fetchRest(
  part: string,
  { what, sizeBytes, ask }: Wanted,
  signal: AbortSignal,
  onPiece: (bytes: number, size: number) => void,
): Promise<Fetched> {
  const begun = await hashOf(part);
  const isFull = begun.size > 0 && begun.size === sizeBytes;
  const reply = isFull ? null : await ask(begun.size > 0 ? { range: `bytes=${begun.size}-` } : {});
  if (reply === null || (reply.status === 416 && begun.size > 0)) {
    reply?.body.destroy();
    return { sha256: begun.hash.digest('hex'), sizeBytes: begun.size, isResumed: true };
  }
  const isResumed = reply.status === 206 && reply.headers['content-range']?.startsWith(`bytes ${begun.size}-`) === true;
  if (!isResumed && reply.status !== 200) {
    reply.body.destroy();
    throw new Refused(`${reply.url.host} answers with status ${reply.status} to ${reply.url.pathname}`);
  }
  const { hash, size } = isResumed ? begun : { hash: createHash('sha256'), size: 0 };
  const file = await open(part, isResumed ? 'a' : 'w', 0o644).catch(unwritten(part));
  let now = size;
  try {
    for await (const piece of reply.body as AsyncIterable<Buffer>) {
      now += piece.length;
      if (sizeBytes !== undefined && now > sizeBytes) throw new Refused(`${what} is larger than ${sizeBytes} bytes`);
      hash.update(piece);
      await file.writeFile(piece).catch(unwritten(part));
      onPiece(piece.length, now);
    }
  } catch (error) {
    signal.throwIfAborted();
    reply.body.destroy();
    throw Transient.of(error, reply.url);
  } finally {
    await file.close();
  }
  return { sha256: hash.digest('hex'), sizeBytes: now, isResumed };
}

/** Returns a `catch` handler that turns a failed write to `path` into a `bundle.unwritten` error. */
export function unwritten(path: string): (error: unknown) => never {
  return (error) => {
    throw new KeelsonError('bundle.unwritten', cannotWrite(path, error), { where: path, cause: error });
  };
}

async function hashOf(path: string): Promise<{ hash: Hash; size: number }> {
  const hash = createHash('sha256');
  let size = 0;
  try {
    for await (const piece of createReadStream(path, { highWaterMark: 1 << 20 }) as AsyncIterable<Buffer>) {
      hash.update(piece);
      size += piece.length;
    }
  } catch {
    // There is no partial download yet, or it cannot be read, so the download starts from the beginning.
    return { hash: createHash('sha256'), size: 0 };
  }
  return { hash, size };
}
