import type { HeldLock } from '../checks/status/types.ts';
import { askAllHosts, describeHolder, majorityHosts, refuseHeld } from '../engine/lock.ts';
import { type StealReport, stealLock } from '../engine/steal-lock.ts';
import type { HostId, RunId } from '../model/ids.ts';
import type { LockHolder, LockState } from '../ports/host.ts';
import type { Machine } from '../ports/machine.ts';

export type { StealReport };

export type HostLock = { host: HostId } & ({ is: 'known'; state: LockState } | { is: 'unreachable'; because: string });

export interface LockReport {
  /** The run that holds the lock on a majority of the locking machines; null if there is none. */
  holder: LockHolder | null;
  /** The lock state of each machine, sorted by name. A run that holds the lock on less than a majority was interrupted, or is just starting. */
  hosts: readonly HostLock[];
  /**
   * Runs that were started on this computer and still hold a lock, although their process has exited. The next run from this computer takes over their locks at
   * once.
   */
  dead: readonly RunId[];
}

export async function readLock(
  machines: ReadonlyMap<HostId, Machine>,
  isDead: (holder: LockHolder) => boolean,
  signal: AbortSignal,
): Promise<LockReport> {
  const locks = [...machines.values()].map((m) => m.lock);
  const { results, unreachable } = await askAllHosts(locks, (lock) => lock.state(signal), 'any error');
  signal.throwIfAborted();
  const hosts = [...machines.keys()].sort().flatMap((host): HostLock[] => {
    const state = results.get(host);
    const gone = unreachable.find((u) => u.host === host);
    if (state !== undefined) return [{ host, is: 'known', state }];
    return gone === undefined ? [] : [{ host, is: 'unreachable', because: gone.because }];
  });
  const holders = [...results.values()].map((state) => state.holder).filter((holder) => holder !== null);
  return {
    holder: majorityHolder(majorityHosts(locks).map(({ id }) => results.get(id))),
    hosts,
    dead: [...new Set(holders.filter(isDead).map((holder) => holder.run))],
  };
}

/** Describes the live run that holds the lock, for example `ops@desk runs apply (ID) since TIME`. Returns null if there is no such run. */
export async function describeRunAtWork(
  machines: ReadonlyMap<HostId, Machine>,
  isDead: (holder: LockHolder) => boolean,
  signal: AbortSignal,
): Promise<string | null> {
  const counting = majorityHosts([...machines.values()].map((m) => m.lock)).map(({ id }) => id);
  const asked = new Map([...machines].filter(([id]) => counting.includes(id)));
  const { holder, dead } = await readLock(asked, isDead, signal);
  return holder === null || dead.includes(holder.run) ? null : describeHolder(holder);
}

/** Returns the lock holder of each reachable machine that takes part in the lock. Each entry also says whether the holder's process is known to be dead. */
export async function readHolders(
  machines: ReadonlyMap<HostId, Machine>,
  isDead: (holder: LockHolder) => boolean,
  signal: AbortSignal,
): Promise<readonly HeldLock[]> {
  const { results } = await askAllHosts(
    majorityHosts([...machines.values()].map((m) => m.lock)),
    (lock) => lock.state(signal),
    'any error',
  );
  signal.throwIfAborted();
  return [...results].flatMap(([host, { holder }]) =>
    holder === null ? [] : [{ host, holder, isDead: isDead(holder) }],
  );
}

/** Returns the run that holds the lock on a majority of the machines, or null. In `states`, a machine that did not answer is undefined. */
function majorityHolder(states: readonly (LockState | undefined)[]): LockHolder | null {
  for (const { holder } of states.filter((state) => state !== undefined)) {
    if (holder === null) continue;
    const on = states.filter((s) => s?.holder?.run === holder.run && s.holder.fence === holder.fence).length;
    if (on > states.length / 2) return holder;
  }
  return null;
}

/**
 * Rejects with `lock.held` if another run has the lock. Call this before asking for confirmation, so that nobody approves a plan that cannot run. Call it also
 * before opening the journal. Otherwise `keelson runs` would list the refused run above the active run.
 */
export async function refuseLocked(
  machines: ReadonlyMap<HostId, Machine>,
  isDead: (holder: LockHolder) => boolean,
  signal: AbortSignal,
): Promise<void> {
  await refuseHeld(
    [...machines.values()].map((m) => m.lock),
    { isDead },
    signal,
  );
}

/**
 * Releases the lock of another run: see `stealLock`. Rejects without changing anything if the run's id is wrong, or if a machine is unreachable and not listed
 * in `except`.
 */
export async function unlock(
  machines: ReadonlyMap<HostId, Machine>,
  id: string,
  except: readonly string[],
  signal: AbortSignal,
): Promise<StealReport> {
  const locks = [...machines.values()].map((m) => m.lock);
  return stealLock(locks, id as RunId, { except: except as readonly HostId[] }, signal);
}

/**
 * Releases locks whose holder was a process on this computer and has exited. Other computers cannot detect that the process is dead, so the locks would block
 * them.
 */
export async function releaseDeadLock(
  machines: ReadonlyMap<HostId, Machine>,
  isDead: (holder: LockHolder) => boolean,
  signal: AbortSignal,
): Promise<void> {
  const locks = [...machines.values()].map((m) => m.lock);
  const { results } = await askAllHosts(locks, (lock) => lock.state(signal), 'any error');
  signal.throwIfAborted();
  await Promise.all(
    locks.map(async (lock) => {
      const holder = results.get(lock.id)?.holder ?? null;
      if (holder !== null && isDead(holder)) await lock.release(holder.run, signal);
    }),
  );
}
