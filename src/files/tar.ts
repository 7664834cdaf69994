import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';

/** One entry of a tar archive. The owner is always root and the time is always 1970, so that equal content gives equal bytes. */
export type TarEntry =
  | { readonly type: 'directory'; readonly path: string; readonly mode: number }
  | { readonly type: 'link'; readonly path: string; readonly target: string }
  | { readonly type: 'file'; readonly path: string; readonly mode: number; readonly content: string | Uint8Array }
  | { readonly type: 'file'; readonly path: string; readonly mode: number; readonly from: string }
  | {
      readonly type: 'file';
      readonly path: string;
      readonly mode: number;
      readonly size: number;
      readonly pieces: AsyncIterable<Uint8Array>;
    };

const blockSize = 512;
/** The sizes of the fields for a path in a ustar header. */
const [longestName, longestPrefix] = [100, 155];
const typeFlags = { file: '0', link: '2', directory: '5' } as const;

/** Yields the bytes of a ustar archive in pieces, so that a large file is never completely in memory. */
export async function* tarBytes(entries: readonly TarEntry[]): AsyncGenerator<Uint8Array> {
  for (const entry of entries) {
    if (entry.type !== 'file') {
      yield header(entry, 0);
      continue;
    }
    if ('content' in entry) {
      const bytes = Buffer.from(entry.content);
      yield header(entry, bytes.length);
      yield bytes;
      yield padding(bytes.length);
      continue;
    }
    const { size, pieces } = 'from' in entry ? await piecesOf(entry.from) : entry;
    yield header(entry, size);
    let read = 0;
    for await (const piece of pieces) {
      read += piece.length;
      yield piece;
    }
    if (read !== size) throw new Error(`${entry.path}: ${size} bytes expected, ${read} found`);
    yield padding(size);
  }
  yield new Uint8Array(2 * blockSize);
}

async function piecesOf(path: string): Promise<{ size: number; pieces: AsyncIterable<Uint8Array> }> {
  const { size } = await stat(path);
  return { size, pieces: createReadStream(path, { highWaterMark: 1 << 20 }) as AsyncIterable<Uint8Array> };
}

/** Splits a long path at a slash into the header's prefix and name. A path that cannot be split stays whole. */
function split(path: string): readonly [prefix: string, name: string] {
  const bytes = Buffer.from(path);
  const at = bytes.length > longestName ? bytes.indexOf('/', bytes.length - longestName - 1) : -1;
  const fits = at > 0 && at <= longestPrefix && at < bytes.length - 1;
  return fits ? [bytes.toString('utf8', 0, at), bytes.toString('utf8', at + 1)] : ['', path];
}

export function fitsTar(path: string): boolean {
  return Buffer.byteLength(split(path)[1]) <= longestName;
}

function header(entry: TarEntry, size: number): Uint8Array {
  const [prefix, name] = split(entry.type === 'directory' ? `${entry.path}/` : entry.path);
  const target = entry.type === 'link' ? entry.target : '';
  for (const text of [name, target]) {
    if (Buffer.byteLength(text) > longestName) {
      throw new Error(`"${text}" is longer than the ${longestName} bytes that a ustar header has for it`);
    }
  }
  const block = Buffer.alloc(blockSize);
  block.write(name, 0);
  block.write(octal(entry.type === 'link' ? 0o777 : entry.mode, 7), 100);
  block.write(octal(0, 7), 108);
  block.write(octal(0, 7), 116);
  block.write(octal(size, 11), 124);
  block.write(octal(0, 11), 136);
  block.fill(' ', 148, 156);
  block.write(typeFlags[entry.type], 156);
  block.write(target, 157);
  block.write('ustar\u000000', 257);
  block.write(prefix, 345);
  let sum = 0;
  for (const byte of block) {
    sum += byte;
  }
  block.write(`${octal(sum, 6)}\u0000 `, 148);
  return block;
}

function octal(value: number, digits: number): string {
  const text = value.toString(8).padStart(digits, '0');
  if (text.length > digits) {
    throw new Error(`${value} does not fit into ${digits} octal digits of a tar header`);
  }
  return text;
}

function padding(size: number): Uint8Array {
  return new Uint8Array((blockSize - (size % blockSize)) % blockSize);
}

export interface TarFile {
  path: string;
  size: number;
  /** The file's content. It must be read before the next file is requested. */
  pieces: AsyncIterable<Uint8Array>;
}

/**
 * Yields the regular files in a tar archive written by {@link tarBytes}, GNU tar or git. Throws when the archive is truncated or has another format. A file's
 * path may be cut short if it is longer than 100 bytes.
 */
export async function* tarFiles(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<TarFile> {
  const source = byteSource(bytes);
  for (;;) {
    const block = Buffer.from(await source.exactly(blockSize));
    if (block.every((byte) => byte === 0)) return;
    if (block.toString('latin1', 257, 262) !== 'ustar') throw new Error('it is not a tar archive');
    const path = [prefixOf(block), textAt(block, 0, longestName)].filter((part) => part !== '').join('/');
    const size = Number.parseInt(block.toString('latin1', 124, 135), 8);
    const pieces = source.pieces(size);
    if (regular.has(textAt(block, 156, 1))) yield { path, size, pieces };
    else for await (const _piece of pieces);
    await source.exactly(padding(size).length);
  }
}

/** The type flags of a regular file. In old archives the flag is empty. */
const regular = new Set(['0', '']);

/**
 * Returns the `prefix` field of a ustar header, which holds the leading directories of a long path. Returns an empty string for a header in GNU format, which
 * uses these bytes for other data.
 */
function prefixOf(block: Buffer): string {
  return block[262] === 0 ? textAt(block, 345, 155) : '';
}

function textAt(block: Buffer, at: number, length: number): string {
  return block.toString('utf8', at, at + length).replace(/\0.*$/s, '');
}

function byteSource(bytes: AsyncIterable<Uint8Array>) {
  const iterator = bytes[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array();
  async function* pieces(size: number): AsyncGenerator<Uint8Array> {
    for (let left = size; left > 0;) {
      if (rest.length === 0) {
        const next = await iterator.next();
        if (next.done === true) throw new Error('it ends too early');
        rest = next.value;
      }
      const piece = rest.subarray(0, left);
      rest = rest.subarray(piece.length);
      left -= piece.length;
      if (piece.length > 0) yield piece;
    }
  }
  return {
    pieces,
    exactly: async (size: number): Promise<Uint8Array> => {
      const found: Uint8Array[] = [];
      for await (const piece of pieces(size)) found.push(piece);
      return Buffer.concat(found);
    },
  };
}
