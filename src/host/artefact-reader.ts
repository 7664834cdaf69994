import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import pLimit from 'p-limit';
import { KeelsonError } from '../model/errors.ts';
import type { Artefact } from '../ports/host.ts';
import type { StreamedInput } from './remote-shell.ts';

export interface ArtefactReader extends AsyncDisposable {
  /** Returns a range of the bytes. Each range must begin at or after the end of the range before it. */
  readonly read: (offset: number, bytes: number) => Promise<StreamedInput>;
}

/** Returns a reader of the bytes to send. It reads a file only when the range is sent, but has to keep a range of `content` in memory. */
export function readerOf({ source, content }: Artefact): ArtefactReader {
  if (content !== undefined) return streamReader(source, content()[Symbol.asyncIterator]());
  return {
    read: async (start, bytes) => ({
      bytes,
      open: () => createReadStream(source, { start, end: start + bytes - 1, highWaterMark: 1024 * 1024 }),
    }),
    [Symbol.asyncDispose]: async () => {},
  };
}

function streamReader(source: string, stream: AsyncIterator<Uint8Array>): ArtefactReader {
  const inOrder = pLimit(1);
  let chunk: Uint8Array = new Uint8Array();
  let chunkOffset = 0;

  async function read(offset: number, bytes: number): Promise<StreamedInput> {
    const range = Buffer.alloc(bytes);
    for (let filled = 0; filled < bytes;) {
      const part = chunk.subarray(offset + filled - chunkOffset, offset + bytes - chunkOffset);
      range.set(part, filled);
      filled += part.length;
      if (filled < bytes) await nextChunk();
    }
    return { bytes, open: () => Readable.from(range) };
  }

  async function nextChunk(): Promise<void> {
    const next = await stream.next();
    if (next.done)
      throw new KeelsonError('backup.damaged', `${source} has less data than it should`, { where: source });
    chunkOffset += chunk.length;
    chunk = next.value;
  }

  return {
    read: (offset, bytes) => inOrder(read, offset, bytes),
    [Symbol.asyncDispose]: () =>
      inOrder(async () => {
        await stream.return?.();
      }),
  };
}
