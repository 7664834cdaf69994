import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

/** The digest and the size of a file's content. */
export interface FileDigest {
  readonly sha256: string;
  readonly sizeBytes: number;
}

/** Returns the SHA-256 of a text or of bytes, as hex digits. */
export function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Reads a file once and returns its digest and size. */
export async function digestFile(path: string): Promise<FileDigest> {
  return digestBytes(createReadStream(path, { highWaterMark: 1 << 20 }));
}

/** Writes data to a new file and returns its digest and size, without reading the file again. */
export async function writeDigested(path: string, bytes: AsyncIterable<Uint8Array>): Promise<FileDigest> {
  const counted = counter();
  await pipeline(Readable.from(counted.tap(bytes)), createWriteStream(path, { flags: 'wx' }));
  return counted.digest();
}

async function digestBytes(bytes: AsyncIterable<Uint8Array>): Promise<FileDigest> {
  const counted = counter();
  for await (const _chunk of counted.tap(bytes));
  return counted.digest();
}

function counter() {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  async function* tap(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of bytes) {
      hash.update(chunk);
      sizeBytes += chunk.length;
      yield chunk;
    }
  }
  return { tap, digest: (): FileDigest => ({ sha256: hash.digest('hex'), sizeBytes }) };
}

/** Returns the SHA-256 of a file, or of the names and contents in a directory. Hidden entries, such as `.git`, are left out. */
export async function digestTree(path: string): Promise<string> {
  if (!(await stat(path)).isDirectory()) return (await digestFile(path)).sha256;
  const names = (await readdir(path)).filter((name) => !name.startsWith('.')).sort();
  return sha256(JSON.stringify([names, await Promise.all(names.map((name) => digestTree(join(path, name))))]));
}
