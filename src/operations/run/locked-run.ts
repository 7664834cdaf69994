import { plural, span } from '../../checks/text.ts';
import { type AcquiredLock, acquireLock, releaseLock, settleLeftovers } from '../../engine/lock.ts';
import type { RunSignals } from '../../engine/types.ts';
import type { RunEvent } from '../../model/events.ts';
import type { HostId, RunId } from '../../model/ids.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LockHolder, LockHost, RunningUnit } from '../../ports/host.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import type { Random } from '../../ports/random.ts';
import type { JournalWriter, RunStore } from '../../ports/run-store.ts';
import { openJournal } from './run-journal.ts';

export interface Operator {
  /** Identifies this process as a lock holder. The run adds its id, its fencing number and its start time later. */
  owner: Omit<LockHolder, 'run' | 'fence' | 'since'>;
  isDead: (holder: LockHolder) => boolean;
}

export interface LockedRun {
  cluster: string;
  /** The run must lock a majority of these machines. */
  locks: readonly LockHost[];
  /** All machines that the run may lock. The engine can lock more machines than `locks` during the run, so at the end the lock is released on all of these. */
  lockable: readonly LockHost[];
  operator: Operator;
  /** How long the run waits for commands of earlier runs before it stops them. */
  leftoverMs: number;
  /** Receives messages that belong to no step: unreachable machines, locks that were taken over. */
  note: (text: string) => void;
  signals: RunSignals;
}

export interface Held {
  run: RunId;
  lock: AcquiredLock;
  /** The machines that are locked, and on which no command of an earlier run is still running. */
  locked: readonly HostId[];
  journal: JournalWriter<RunEvent>;
  /** Call this just before the engine starts. After that, the engine is responsible for writing the run's final event to the journal. */
  engineBegins: () => void;
}

type Ports = {
  clock: Clock;
  random: Random;
  runStore: Pick<RunStore<RunEvent, unknown>, 'open'>;
  kube: Pick<KubeApi, 'nameRun'>;
};

/** Opens the journal, takes the lock, stops commands that earlier runs have left, does the work, and releases the lock. */
export async function runLocked<T>(
  ports: Ports,
  { cluster, locks, lockable, operator, leftoverMs, note, signals }: LockedRun,
  work: (held: Held) => Promise<T | 'nothing-to-do'>,
): Promise<T | 'nothing-to-do'> {
  const { clock } = ports;
  const { cancel, stop } = signals;
  const run = newRunId(clock, ports.random);
  const owner = { ...operator.owner, run, since: clock.now().toISOString() };
  // The journal is opened before the lock is taken. So every process that dies while it holds the lock has a journal.
  const journal = await openJournal(ports, run, cluster, operator.owner);
  let engineBegan = false;
  ports.kube.nameRun?.(run);
  try {
    const ran = await underLock();
    if (ran === 'nothing-to-do') await journal.endEarly('done');
    return ran;
  } catch (error) {
    const outcome = cancel.aborted || stop.aborted ? 'cancelled' : 'failed';
    // A failure to write the journal is ignored, so that it does not hide the original error.
    if (!engineBegan) await journal.endEarly(outcome, error).catch(() => undefined);
    throw error;
  } finally {
    ports.kube.nameRun?.(undefined);
    // Every event is already on the disk, so an error here loses nothing.
    await journal.writer.close().catch(() => undefined);
  }

  async function underLock(): Promise<T | 'nothing-to-do'> {
    const lock = await acquireLock(locks, owner, { isDead: operator.isDead }, AbortSignal.any([cancel, stop]));
    try {
      for (const { host, because } of lock.unreachable) note(`${host} could not be locked: ${because}`);
      for (const old of lock.tookOver) note(`took over the lock of run ${old.run}, whose process is gone`);
      const taken = locks.filter((l) => lock.taken.includes(l.id));
      for (const { host, commands } of lock.busy)
        note(`${host}: waiting for ${plural(commands, 'command')} of an earlier run, for ${span(leftoverMs)} at most`);
      const unsettled = taken.filter(({ id }) => !lock.settled.includes(id));
      const left = await settleLeftovers(unsettled, leftoverMs, AbortSignal.any([cancel, stop]));
      for (const { host, units } of left.ended)
        note(`${host}: ${plural(units.length, 'command')} of an earlier run ${endOf(units)}`);
      // `locked` omits the machines that became unreachable, because commands of earlier runs may still be running there. The engine stops those commands
      // before its first write to such a machine.
      const locked = lock.taken.filter((id) => !left.unreachable.some((u) => u.host === id));
      const engineBegins = (): void => {
        engineBegan = true;
      };
      return await work({ run, lock, locked, journal: journal.writer, engineBegins });
    } finally {
      const left = await releaseLock(lockable, run, stop.aborted ? AbortSignal.timeout(5_000) : stop);
      for (const { host, because } of left.unreachable)
        if (lock.taken.includes(host))
          note(
            `${host} keeps the lock of this run: ${because}. The next keelson apply from this computer takes the lock over. On another computer, run keelson unlock first`,
          );
    }
  }
}

function endOf(units: readonly RunningUnit[]): string {
  if (units.some(({ state }) => state === 'running')) return units.length === 1 ? 'was stopped' : 'were stopped';
  return units.length === 1 ? 'has ended' : 'have ended';
}

export function newRunId(clock: Clock, random: Random): RunId {
  const time = clock
    .now()
    .toISOString()
    .replace(/[-:]/g, '')
    .replace(/\.\d+Z$/, 'z')
    .toLowerCase();
  return `${time}-${random.hex(3)}` as RunId;
}
