import { buffer } from 'node:stream/consumers';
import { createGzip } from 'node:zlib';
import pLimit from 'p-limit';
import { KeelsonError } from '../model/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { Artefact } from '../ports/host.ts';
import { readerOf } from './artefact-reader.ts';
import type { StreamedInput } from './remote-shell.ts';

/** A file is sent in pieces of at most this size. An interrupted transfer resumes at a multiple of it. */
export const PIECE_BYTES = 4 * 1024 * 1024;

/** Compression saves time below this speed. Above it, gzip is slower than the network. */
const SLOW_BYTES_PER_MS = 25_000;
/**
 * How many pieces of a file are sent uncompressed to measure the network's speed. The fastest transfer counts, because a busy machine delays some transfers.
 */
const PROBES = 3;
/** The number of pieces that are compressed at the same time. Node has four threads for such work. */
const AHEAD = 4;
/** Compressed pieces wait in memory. So simultaneous uploads divide `PIECE_BYTES` among them, but no piece gets smaller than this. */
const LEAST_BYTES = 128 * 1024;
export const NOTE_EVERY_MS = 5_000;

export interface Piece {
  offset: number;
  bytes: number;
  coding: 'plain' | 'gzip';
  input: StreamedInput | Buffer;
}

type PlainPiece = Piece & { input: StreamedInput };

/** Is told before each piece how many bytes the machine has got so far. Returns true to end the upload there. */
export type GivesWay = (arrived: number) => boolean;

/**
 * Sends a file from this computer, beginning at `offset`. Calls `send` for each piece in order, without waiting for the piece before it, so that the network
 * stays busy. Resolves with the result of the last piece, or with null if the upload has given way.
 */
export type Uplink = <T>(
  artefact: Artefact,
  offset: number,
  send: (piece: Piece) => Promise<T>,
  givesWay?: GivesWay,
) => Promise<T | null>;

/** Returns an uplink that compresses files once it has found the network to be slow. */
export function createUplink(clock: Clock): Uplink {
  let probes = 0;
  // The bytes sent to measure the speed. All machines share this counter, because their uploads share one network link.
  let probedBytes = 0;
  let isFast = false;
  const isSlow = (): boolean => !isFast && probes >= PROBES;

  let uploads = 0;
  const threads = pLimit(AHEAD);

  async function upload<T>(
    artefact: Artefact,
    begin: number,
    send: (piece: Piece) => Promise<T>,
    givesWay?: GivesWay,
  ): Promise<T | null> {
    const progress = progressOf(artefact, begin, clock);
    await using reader = readerOf(artefact);
    const compressed: Promise<Piece>[] = [];
    let next = begin;
    async function take(most: number): Promise<PlainPiece> {
      const [offset, bytes] = [next, Math.min(most, artefact.sizeBytes - next)];
      next += bytes;
      return { offset, bytes, coding: 'plain', input: await reader.read(offset, bytes) };
    }
    for (let before: Promise<unknown> = Promise.resolve(); ;) {
      if (artefact.idle?.aborted) {
        await before;
        throw stopped(artefact);
      }
      const share = Math.max(LEAST_BYTES, Math.ceil(PIECE_BYTES / uploads));
      while (isSlow() && compressed.length < AHEAD && next < artefact.sizeBytes)
        compressed.push(awaitedLater(take(share).then((plain) => threads(compress, plain))));
      const piece = await (compressed.shift() ?? take(PIECE_BYTES));
      const { offset } = piece;
      if (givesWay?.(offset)) return await before.then(() => null);
      const [sentAt, bytesBefore] = [clock.monotonicMs(), probedBytes];
      const sent = awaitedLater(send(piece));
      await before;
      progress(offset);
      before = sent;
      if (!isFast && !isSlow() && piece.bytes === PIECE_BYTES) {
        await sent;
        probes += 1;
        probedBytes += piece.bytes;
        isFast ||= (probedBytes - bytesBefore) / (clock.monotonicMs() - sentAt) > SLOW_BYTES_PER_MS;
      }
      if (offset + piece.bytes >= artefact.sizeBytes) return sent;
    }
  }

  return (artefact, begin, send, givesWay) => {
    uploads += 1;
    return upload(artefact, begin, send, givesWay).finally(() => {
      uploads -= 1;
    });
  };
}

/** Returns the error of a transfer that its `idle` signal has stopped. */
export function stopped({ idle }: Artefact): KeelsonError {
  return new KeelsonError('interrupted', 'interrupted during a transfer', { cause: idle?.reason });
}

/** Prevents an unhandled rejection. The promise throws its error when it is awaited, unless an earlier piece has failed and ended the upload. */
function awaitedLater<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}

/**
 * Compresses a piece of a file with gzip. Returns the piece uncompressed if gzip does not make it smaller, or if the file cannot be read. A read error is
 * reported later, when the piece is sent.
 */
async function compress(plain: PlainPiece): Promise<Piece> {
  const gzip = createGzip({ chunkSize: 256 * 1024 });
  const input = await buffer(plain.input.open().compose(gzip)).catch(() => null);
  return input !== null && input.length < plain.bytes ? { ...plain, coding: 'gzip', input } : plain;
}

/** Returns a function that is told how many bytes have arrived, and notes the progress and the time left every few seconds. */
export function progressOf({ sizeBytes, note }: Artefact, begin: number, clock: Clock): (arrived: number) => void {
  const begun = clock.monotonicMs();
  let noted = begun;
  const part = (bytes: number): string => `${Math.floor(bytes / 1e6)} of ${Math.ceil(sizeBytes / 1e6)} MB`;
  if (begin > 0) note?.(`resumes at ${part(begin)}`);
  return (arrived) => {
    const now = clock.monotonicMs();
    if (now - noted < NOTE_EVERY_MS || arrived <= begin) return;
    noted = now;
    const seconds = Math.ceil((((now - begun) / (arrived - begin)) * (sizeBytes - arrived)) / 1000);
    note?.(`${part(arrived)}, about ${seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`} left`);
  };
}
