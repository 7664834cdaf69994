import type { Clock } from '../ports/clock.ts';

export interface ManualClock extends Clock {
  /** Moves time forward by `ms`, and resolves the `sleep` calls that become due, earliest first. This includes sleeps that start during the advance. */
  readonly advance: (ms: number) => Promise<void>;
  /** Advances time from one pending `sleep` to the next until `work` settles, and returns its result. Fails when no sleep is pending, or after `limitMs`. */
  readonly drive: <T>(work: Promise<T>, limitMs?: number) => Promise<T>;
  /** Runs all pending promise callbacks without advancing time. */
  readonly idle: () => Promise<void>;
  readonly sleepers: () => number;
  /** Returns the time in milliseconds since 1970. */
  readonly wallMs: () => number;
  /** Freezes time until real asynchronous work, such as generating a key, is done. The work therefore takes no simulated time. */
  readonly outside: <T>(work: Promise<T>) => Promise<T>;
}

interface Sleeper {
  at: number;
  wake: () => void;
}

/**
 * Returns a fake clock that moves only when a test advances it. Sleeps that are due at the same time resolve in the order in which they started. After each one
 * the event loop turns `turns` times. One turn runs all promise callbacks; more turns also run callbacks that a port has deferred.
 */
export function manualClock(start = '2026-01-01T00:00:00.000Z', turns = 3): ManualClock {
  const origin = Date.parse(start);
  let now = 0;
  /** The pending sleeps. The last one is due first. */
  const sleepers: Sleeper[] = [];
  const outsiders = new Set<Promise<unknown>>();

  function sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      // Node's own timers reject with the same error.
      const aborted = () =>
        Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), { name: 'AbortError' });
      if (signal?.aborted) return reject(aborted());
      const sleeper: Sleeper = { at: now + Math.max(0, ms), wake };
      const onAbort = () => {
        sleepers.splice(sleepers.indexOf(sleeper), 1);
        reject(aborted());
      };
      function wake() {
        signal?.removeEventListener('abort', onAbort);
        resolve();
      }
      signal?.addEventListener('abort', onAbort, { once: true });
      sleepers.splice(sleepers.findLastIndex(({ at }) => at > sleeper.at) + 1, 0, sleeper);
    });
  }

  async function idle(): Promise<void> {
    for (let turn = 0; turn < turns || outsiders.size > 0; turn++) {
      if (turn >= turns) await Promise.allSettled(outsiders);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  function outside<T>(work: Promise<T>): Promise<T> {
    outsiders.add(work);
    return work.finally(() => outsiders.delete(work));
  }

  const next = (): Sleeper | undefined => sleepers.at(-1);

  async function wakeNext(sleeper: Sleeper): Promise<void> {
    now = Math.max(now, sleeper.at);
    sleepers.pop();
    sleeper.wake();
    await idle();
  }

  async function advance(ms: number): Promise<void> {
    const end = now + ms;
    await idle();
    for (let due = next(); due !== undefined && due.at <= end; due = next()) await wakeNext(due);
    now = end;
  }

  async function drive<T>(work: Promise<T>, limitMs = 24 * 3_600_000): Promise<T> {
    let settled = false;
    const done = () => {
      settled = true;
    };
    work.then(done, done);
    const end = now + limitMs;
    await idle();
    while (!settled) {
      const due = next();
      if (due === undefined) throw new Error('nothing sleeps, and the work does not end');
      if (due.at > end) throw new Error(`the work did not end within ${limitMs} ms`);
      await wakeNext(due);
    }
    return work;
  }

  return {
    now: () => new Date(origin + now),
    wallMs: () => origin + now,
    monotonicMs: () => now,
    sleep,
    advance,
    drive,
    idle,
    outside,
    sleepers: () => sleepers.length,
  };
}
