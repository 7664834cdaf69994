import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { processState, thisProcess } from '../files/local-process.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Clock } from '../ports/clock.ts';
import { createAtomic, errorCode, type FileSystem, failingAs, readOptional } from './files.ts';

const holderSchema = z.object({
  version: z.literal(1),
  host: z.string(),
  machineId: z.string().optional(),
  bootId: z.string(),
  pidNamespace: z.string().optional(),
  pid: z.number(),
  pidStart: z.string(),
  since: z.string(),
  nonce: z.string(),
});
type Holder = z.infer<typeof holderSchema>;

export interface LockOptions {
  fs: FileSystem;
  clock: Clock;
  /** How long to wait while another process holds the lock. Writes take only milliseconds. */
  waitMs?: number;
}

const POLL_MS = 25;

/**
 * Runs `body` under a lock that excludes other processes on this machine. The lock is a file that identifies its holder. If the holder has died, the lock is
 * taken over at once. Rejects with `vault.busy` when a live holder does not release it in time.
 */
export async function withFileLock<T>(path: string, options: LockOptions, body: () => Promise<T>): Promise<T> {
  const nonce = await acquire(path, options);
  try {
    return await body();
  } finally {
    await release(path, options.fs, nonce);
  }
}

async function acquire(path: string, { fs, clock, waitMs = 10_000 }: LockOptions): Promise<string> {
  const own = thisProcess();
  const me: Holder = {
    version: 1,
    ...own,
    since: clock.now().toISOString(),
    nonce: randomBytes(8).toString('hex'),
  };
  const deadline = clock.monotonicMs() + waitMs;
  for (;;) {
    if (await createAtomic(fs, path, `${JSON.stringify(me)}\n`)) return me.nonce;
    const text = await readOptional(fs, path);
    if (text === null) continue;
    const holder = parseHolder(text);
    // A lock file is created atomically, so only a power failure can leave one that cannot be parsed. Its holder therefore counts as dead.
    const state = holder === null ? 'dead' : processState(holder, own);
    if (state === 'dead') {
      await removeStale(path, fs, text);
      continue;
    }
    if (clock.monotonicMs() >= deadline) throw busy(path, holder, state);
    await clock.sleep(POLL_MS);
  }
}

/**
 * Removes the lock file of a dead process. Another process may have taken the lock since `staleText` was read. So the file is first renamed, which only one
 * process can do, and is put back if its content is no longer `staleText`.
 */
async function removeStale(path: string, fs: FileSystem, staleText: string): Promise<void> {
  await failingAs(path, async () => {
    const aside = `${path}.${randomBytes(6).toString('hex')}.stale`;
    try {
      await fs.rename(path, aside);
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return;
      throw error;
    }
    if ((await readOptional(fs, aside)) !== staleText) await fs.link(aside, path).catch(() => undefined);
    await fs.unlink(aside);
  });
}

async function release(path: string, fs: FileSystem, nonce: string): Promise<void> {
  const text = await readOptional(fs, path).catch(() => null);
  if (text !== null && parseHolder(text)?.nonce === nonce) await fs.unlink(path).catch(() => undefined);
}

function parseHolder(text: string): Holder | null {
  try {
    return holderSchema.parse(JSON.parse(text));
  } catch {
    return null;
  }
}

function busy(path: string, holder: Holder | null, state: 'alive' | 'unknown'): KeelsonError {
  const who = holder === null ? 'another process' : `process ${holder.pid} on ${holder.host} since ${holder.since}`;
  const unseen = 'That process cannot be seen from here: it is on another computer, or in another container. ';
  return new KeelsonError('vault.busy', `The vault is being written by ${who}.`, {
    where: path,
    action: `${state === 'unknown' ? unseen : ''}Wait for that process to end. If it no longer runs, or is not a keelson process, remove the lock file ${path}.`,
  });
}
