import { KeelsonError } from '../../../src/model/errors.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { Cut } from '../../../src/testing/sim/gate.ts';
import { type Applied, codeOf } from './apply.ts';
import { type Mutation, type Process, type Restoring, releaseLock, restoreOne, runOne, started } from './commands.ts';
import { type Fault, strike } from './fault.ts';
import type { BackupFile } from './restoring.ts';
import type { Shape } from './world.ts';

const HOURS = 6 * 3_600_000;

/** An event at the moment when a process makes its call number `at`. */
export type CallEvent = { at: number } & (Fault | { is: 'pause'; ms: number } | { is: 'interrupt' });

/** What strikes a command while it runs. */
export interface UnderFire {
  cuts: readonly Cut[];
  events: readonly CallEvent[];
  /** Faults that strike this long after the beginning of the command, unless it has ended by then. */
  timed?: readonly { afterMs: number; fault: Fault }[];
}

export interface ApplyAct extends UnderFire {
  is: 'apply';
  /**
   * A second operator at another computer, who begins when the first one makes call number `at`. With `steals` the second one releases the first one's lock.
   */
  rival?: { at: number; steals: boolean };
  /** `--except`: the nodes that are not upgraded. */
  except?: readonly string[];
}

/** `keelson restore`. The apply that follows runs only with `whole`. Without `file` it takes the same backup as the restore before, or the last one that was made since. */
export interface RestoreAct extends UnderFire {
  is: 'restore';
  file?: BackupFile;
  whole?: boolean;
}

/** Lets a command run while faults strike. */
export async function underFire<T>(
  sim: SimCluster,
  { cuts, events, timed = [] }: UnderFire,
  mutation: Mutation,
  run: (process: Process, cancel: AbortSignal) => Promise<T>,
  onCall: (call: number) => void = () => {},
): Promise<T> {
  const cancel = new AbortController();
  const process: Process = await started(sim, mutation, {
    cuts,
    onCall: (call) => {
      onCall(call);
      for (const event of events.filter((e) => e.at === call)) {
        if (event.is === 'pause') process.gate.pause(event.ms);
        else if (event.is === 'interrupt') cancel.abort(new KeelsonError('interrupted', 'SIGINT'));
        else strike(sim, event);
        sim.note(`call ${call}: ${event.is}`);
      }
    },
  });
  let ended = false;
  for (const { afterMs, fault } of timed)
    void sim.clock.sleep(afterMs).then(() => {
      if (!ended) strike(sim, fault);
    });
  const result = await run(process, cancel.signal);
  ended = true;
  return result;
}

/** Returns how the first operator's command has ended. */
export function applyUnderFire(
  sim: SimCluster,
  { shape }: { shape: Shape },
  act: ApplyAct,
  mutation: Mutation,
): Promise<Applied> {
  const meeting = Promise.withResolvers<void>();
  return underFire(
    sim,
    act,
    mutation,
    async (process, cancel) => {
      const first = runOne(sim, process, shape, { ...mutation, cancel, request: { except: act.except ?? [] } });
      const second =
        act.rival === undefined
          ? null
          : Promise.race([meeting.promise, first]).then(() => rival(sim, shape, act.rival?.steals === true, mutation));
      await second;
      return first;
    },
    (call) => {
      if (act.rival?.at === call) meeting.resolve();
    },
  );
}

export async function restoreUnderFire(
  sim: SimCluster,
  { shape }: { shape: Shape },
  { act, restores, mutation }: Restoring & { act: RestoreAct },
): Promise<void> {
  const run = (process: Process) => restoreOne(sim, process, shape, { restores, mutation }, act);
  await sim.clock.drive(underFire(sim, act, mutation, run), HOURS);
}

/** Runs apply for a second operator, who may take the lock away from the first. */
async function rival(sim: SimCluster, shape: Shape, steals: boolean, mutation: Mutation): Promise<void> {
  const applied = await runOne(sim, await started(sim, mutation, { desk: 'other-desk' }), shape, mutation);
  if (codeOf(applied) !== 'lock.held' || !steals) return;
  await releaseLock(sim, 'other-desk');
  await runOne(sim, await started(sim, mutation, { desk: 'other-desk' }), shape, mutation);
}
