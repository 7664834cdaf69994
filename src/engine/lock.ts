import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import type { HostId, RunId } from '../model/ids.ts';
import { quorumOf } from '../model/quorum.ts';
import { word } from '../model/shell-word.ts';
import { moment } from '../model/text.ts';
import type { LockHolder, LockHost, LockState, RunningUnit } from '../ports/host.ts';
import { isUnanswered } from './connection.ts';

export interface UnreachableHost {
  host: HostId;
  because: string;
}

export interface AcquireOptions {
  /** Whether the lock's holder is certainly dead: its process ran on this computer, and either the process has exited or the computer has rebooted. */
  isDead: (holder: LockHolder) => boolean;
}

export interface AcquiredLock {
  fence: number;
  holder: LockHolder;
  taken: readonly HostId[];
  unreachable: readonly UnreachableHost[];
  /** Dead or superseded runs whose locks were taken over. Commands of these runs may still be running: see `settleLeftovers`. */
  tookOver: readonly LockHolder[];
  /** Machines on which commands of earlier runs were still running just before the lock was taken. */
  busy: readonly { host: HostId; commands: number }[];
  /** Machines that had no command of an earlier run when they were checked, right after they were locked. */
  settled: readonly HostId[];
}

const ROUNDS = 5;

/**
 * Takes the cluster's lock: first on a majority of the hosts that count for the lock (see `majorityHosts`), then on all other hosts. Rejects with `lock.held`,
 * which names the holder, or with `lock.no-majority`. After a rejection this run holds the lock on no host.
 */
export async function acquireLock(
  hosts: readonly LockHost[],
  owner: Omit<LockHolder, 'fence'>,
  options: AcquireOptions,
  signal: AbortSignal,
): Promise<AcquiredLock> {
  const counting = inNameOrder(majorityHosts(hosts));
  const others = inNameOrder(hosts).filter((host) => !counting.includes(host));
  const holdNothing = async (error: unknown): Promise<never> => {
    await giveBack(hosts, owner.run);
    throw error;
  };
  let above = 0;
  for (let round = 1; ; round++) {
    const seen = await readStates(counting, signal);
    const attempt = tryRound(counting, seen, { owner, above }, options, signal);
    // An earlier round may already have taken the lock on workers, which do not count for the majority. If this round fails, `holdNothing` releases the lock on
    // those workers too.
    const result = await (above > 0 ? attempt.catch(holdNothing) : attempt);
    if (result !== 'overtaken') {
      const all = await takeOthers(others, result, options, signal).catch(holdNothing);
      if (typeof all !== 'number') return all;
      above = all;
    }
    // The lock's fencing number is too low. Either another run has taken and released the lock in the meantime, or a machine that does not count for the
    // majority has a higher number. The next round reads the states again.
    if (round === ROUNDS) {
      await giveBack(hosts, owner.run);
      throw new KeelsonError('lock.held', 'this run cannot lock the cluster: other runs keep taking the lock first', {
        action: 'Run the same command again.',
      });
    }
  }
}

/**
 * Returns the hosts that count for the lock's majority. Workers do not count, unless there are no other hosts. The reason is that a run queries these hosts
 * repeatedly, and a thousand workers would take too long to answer.
 */
export function majorityHosts(hosts: readonly LockHost[]): readonly LockHost[] {
  const counting = hosts.filter(({ counts }) => counts !== false);
  return counting.length === 0 ? hosts : counting;
}

/**
 * Takes the lock, in parallel, on all hosts that do not count for the majority (the workers). If any of them has a higher fencing number than `lock`, returns
 * the highest number instead of the lock. A worker can have a higher number if the other hosts were replaced, or were unreachable when an earlier lock was
 * released.
 */
async function takeOthers(
  others: readonly LockHost[],
  lock: AcquiredLock,
  { isDead }: AcquireOptions,
  signal: AbortSignal,
): Promise<AcquiredLock | number> {
  const take = async (host: LockHost): Promise<LockState> => {
    const answer = await bringNumber(host, lock.holder, signal);
    return answer === 'taken' ? await host.state(signal) : answer;
  };
  // A worker that cannot be locked blocks nobody else. The engine tries again before it writes there.
  const { results, unreachable } = await askAllHosts(others, take, 'any error');
  signal.throwIfAborted();
  const taken: HostId[] = [];
  const states = new Map<HostId, LockState>();
  let above = 0;
  for (const [id, state] of results) {
    const { holder, fence } = state;
    if (fence > lock.fence || (holder !== null && holder.run !== lock.holder.run)) {
      if (holder !== null && !isDead(holder)) throw heldBy(holder);
      above = Math.max(above, fence);
    }
    taken.push(id);
    states.set(id, state);
  }
  if (above > 0) return above;
  return {
    ...lock,
    taken: [...lock.taken, ...taken],
    unreachable: [...lock.unreachable, ...unreachable],
    busy: [...lock.busy, ...busyIn(states)],
    settled: taken.filter((id) => states.get(id)?.units.length === 0),
  };
}

/** Rejects with `lock.held` if `acquireLock` would do so now. Takes no lock, so another run may take it right after this check. */
export async function refuseHeld(
  hosts: readonly LockHost[],
  options: AcquireOptions,
  signal: AbortSignal,
): Promise<void> {
  const counting = inNameOrder(majorityHosts(hosts));
  const { states } = await readStates(counting, signal);
  for (const { holder } of states.values())
    if (holder !== null && !mayBeTakenOver(holder, states, counting.length, options)) throw heldBy(holder);
}

interface Seen {
  states: ReadonlyMap<HostId, LockState>;
  unreachable: readonly UnreachableHost[];
}

async function readStates(hosts: readonly LockHost[], signal: AbortSignal): Promise<Seen> {
  const read = await askAllHosts(hosts, (host) => host.state(signal));
  signal.throwIfAborted();
  return { states: read.results, unreachable: read.unreachable };
}

async function tryRound(
  hosts: readonly LockHost[],
  seen: Seen,
  { owner, above }: { owner: Omit<LockHolder, 'fence'>; above: number },
  options: AcquireOptions,
  signal: AbortSignal,
): Promise<AcquiredLock | 'overtaken'> {
  const stale = new Map<HostId, LockHolder>();
  for (const [host, { holder }] of seen.states) {
    if (holder === null || holder.run === owner.run) continue;
    if (!mayBeTakenOver(holder, seen.states, hosts.length, options)) throw heldBy(holder);
    stale.set(host, holder);
  }
  const need = quorumOf(hosts.length);
  if (seen.states.size < need) throw noMajority(hosts.length, seen.unreachable);

  const holder: LockHolder = { ...owner, fence: Math.max(above, highestFence(seen.states)) + 1 };
  const taken: HostId[] = [];
  const unreachable = [...seen.unreachable];
  const touched: LockHost[] = [];
  try {
    for (const host of hosts) {
      if (!seen.states.has(host.id)) continue;
      touched.push(host);
      const answer = await takeOn(host, holder, stale.get(host.id)?.run ?? null, signal);
      if (answer === 'taken') taken.push(host.id);
      else if ('because' in answer) unreachable.push(answer);
      else if (isOvertaken(answer, holder.fence, stale.get(host.id))) {
        await giveBack(touched, owner.run);
        return 'overtaken';
      } else throw answer.holder === null ? unreadableHolder(host.id) : heldBy(answer.holder);
    }
    if (taken.length < need) throw noMajority(hosts.length, unreachable);
  } catch (error) {
    await giveBack(touched, owner.run);
    throw error;
  }
  const tookOver = distinct(stale.values());
  return { fence: holder.fence, holder, taken, unreachable, tookOver, busy: busyIn(seen.states), settled: [] };
}

function busyIn(states: ReadonlyMap<HostId, LockState>): AcquiredLock['busy'] {
  return [...states].flatMap(([host, { units }]) => {
    const commands = units.filter(({ state }) => state === 'running').length;
    return commands === 0 ? [] : [{ host, commands }];
  });
}

function isOvertaken(answer: LockState, fence: number, stale: LockHolder | undefined): boolean {
  return answer.fence >= fence && (answer.holder === null || answer.holder.run === stale?.run);
}

async function takeOn(
  host: LockHost,
  holder: LockHolder,
  insteadOf: RunId | null,
  signal: AbortSignal,
): Promise<'taken' | LockState | UnreachableHost> {
  try {
    return await host.take(holder, insteadOf, signal);
  } catch (error) {
    // No run can write to a read-only machine, and it does not count for the majority.
    if (!isUnanswered(error) && asKeelsonError(error).code !== 'host.read-only') throw error;
    return { host: host.id, because: messageOf(error) };
  }
}

/** Releases the lock, even on machines that have not answered, because they may have taken it. An interruption of the run does not stop the release. */
async function giveBack(touched: readonly LockHost[], run: RunId): Promise<void> {
  await Promise.allSettled(touched.map((host) => host.release(run, new AbortController().signal)));
}

function mayBeTakenOver(
  holder: LockHolder,
  states: ReadonlyMap<HostId, LockState>,
  all: number,
  { isDead }: AcquireOptions,
): boolean {
  return isDead(holder) || superseded(holder, states, all);
}

/**
 * Whether a majority of the machines have a higher fencing number than this lock holder. If so, the holder can no longer change the cluster, even if its lock
 * file still exists on some machines.
 */
function superseded(holder: LockHolder, states: ReadonlyMap<HostId, LockState>, all: number): boolean {
  let beyond = 0;
  for (const { fence } of states.values()) if (fence > holder.fence) beyond += 1;
  return beyond >= quorumOf(all);
}

/**
 * Ensures that a machine has this run's fencing number, and no higher one, before the run's first write there. Rejects with `lock.lost` when another run has
 * taken over.
 */
export async function ensureFence(host: LockHost, holder: LockHolder, signal: AbortSignal): Promise<void> {
  const answer = await bringNumber(host, holder, signal);
  if (answer !== 'taken') throw lockLost(host.id, answer.holder);
}

/** Takes the lock on one more machine, for a run that already has a majority. Returns the machine's lock state if another run may hold the lock on that machine. */
async function bringNumber(host: LockHost, holder: LockHolder, signal: AbortSignal): Promise<'taken' | LockState> {
  let insteadOf: RunId | null = null;
  for (let round = 1; ; round++) {
    const answer = await host.take(holder, insteadOf, signal);
    // The machine may already have this run's fencing number. If nobody holds the lock there, that is harmless: another run left the number when it failed to
    // get the lock. If another run holds the lock with this number, that is a conflict: that run may have locked a different set of machines.
    if (answer === 'taken' || (answer.fence === holder.fence && answer.holder === null)) return 'taken';
    if (answer.fence >= holder.fence || round === 3) return answer;
    // This machine still has the lock of an older run: it was unreachable when a later run took over the lock on the other machines. The current run holds
    // the lock on a majority of the machines, with a higher fencing number, so it may replace the stale lock.
    insteadOf = answer.holder?.run ?? null;
  }
}

export interface ReleaseReport {
  released: readonly HostId[];
  /**
   * Machines on which the lock could not be released. The next run from this computer takes the lock over. A run from another computer needs `keelson unlock`
   * first.
   */
  unreachable: readonly UnreachableHost[];
}

export async function releaseLock(hosts: readonly LockHost[], run: RunId, signal: AbortSignal): Promise<ReleaseReport> {
  const { results, unreachable } = await askAllHosts(
    inNameOrder(hosts),
    (host) => host.release(run, signal),
    'any error',
  );
  return { released: [...results.keys()], unreachable };
}

export interface LeftoverReport {
  /** The machines that still had commands from earlier runs. `units` says how each of these commands has ended. */
  ended: readonly { host: HostId; units: readonly RunningUnit[] }[];
  unreachable: readonly UnreachableHost[];
}

/**
 * Waits for commands of earlier runs that still run on the machines, and stops them at the deadline. Called after the lock was taken and before facts are read.
 */
export async function settleLeftovers(
  hosts: readonly LockHost[],
  deadlineMs: number,
  signal: AbortSignal,
): Promise<LeftoverReport> {
  const { results, unreachable } = await askAllHosts(inNameOrder(hosts), (host) =>
    host.settleUnits(deadlineMs, signal),
  );
  signal.throwIfAborted();
  const ended = [...results].filter(([, units]) => units.length > 0).map(([host, units]) => ({ host, units }));
  return { ended, unreachable };
}

/**
 * Calls `ask` for all hosts in parallel. Hosts that do not answer are listed in `unreachable`. Any other error is thrown after all calls have finished, unless
 * `tolerate` is 'any error'.
 */
export async function askAllHosts<T>(
  hosts: readonly LockHost[],
  ask: (host: LockHost) => Promise<T>,
  tolerate: 'losses' | 'any error' = 'losses',
): Promise<{ results: ReadonlyMap<HostId, T>; unreachable: readonly UnreachableHost[] }> {
  const answers = await Promise.allSettled(hosts.map(ask));
  const results = new Map<HostId, T>();
  const unreachable: UnreachableHost[] = [];
  for (const [index, host] of hosts.entries()) {
    const answer = answers[index];
    if (answer?.status === 'fulfilled') results.set(host.id, answer.value);
    else if (isUnanswered(answer?.reason) || tolerate === 'any error')
      unreachable.push({ host: host.id, because: messageOf(answer?.reason) });
    else throw answer?.reason;
  }
  return { results, unreachable };
}

export function highestFence(states: ReadonlyMap<HostId, LockState>): number {
  let fence = 0;
  for (const state of states.values()) fence = Math.max(fence, state.fence, state.holder?.fence ?? 0);
  return fence;
}

export function inNameOrder(hosts: readonly LockHost[]): readonly LockHost[] {
  return [...hosts].sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
}

/** Describes a lock holder for people, for example `ops@desk runs apply (20261121t101500z-3f9a1c) since 2026-11-21 10:15:00Z`. */
export function describeHolder(holder: LockHolder): string {
  return `${holder.user}@${holder.operator} runs ${holder.command} (${holder.run}) since ${moment(holder.since)}`;
}

function heldBy(holder: LockHolder): KeelsonError {
  return new KeelsonError('lock.held', `the cluster is locked: ${describeHolder(holder)}`, {
    action: `Wait until that run has ended. If it has died, run keelson unlock ${word(holder.run)}`,
  });
}

function unreadableHolder(host: HostId): KeelsonError {
  return new KeelsonError('lock.held', `the lock on ${host} is held, but the lock file does not name the holder`, {
    host,
    action: 'Look at /var/lib/keelson/lock on that machine; its first line is the ID for keelson unlock.',
  });
}

function noMajority(all: number, unreachable: readonly UnreachableHost[]): KeelsonError {
  const which = unreachable.map((u) => `${u.host} (${u.because})`).join(', ');
  return new KeelsonError(
    'lock.no-majority',
    `keelson must reach ${quorumOf(all)} of ${all} machines to lock the cluster; unreachable: ${which}`,
  );
}

export function lockLost(host: HostId, holder: LockHolder | null): KeelsonError {
  const who = holder === null ? 'it was released by keelson unlock, or another run took it' : describeHolder(holder);
  return new KeelsonError('lock.lost', `this run has lost the cluster’s lock on ${host}: ${who}`, { host });
}

function distinct(holders: Iterable<LockHolder>): LockHolder[] {
  return [...new Map([...holders].map((h) => [h.run, h])).values()];
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
