import { KeelsonError } from '../model/errors.ts';
import type { Note } from '../model/events.ts';
import { type HostId, OPERATOR } from '../model/ids.ts';
import type { PlannedStep } from '../plan/types.ts';
import type { BoundStep, StepVerdict } from '../steps/lib/types.ts';
import { awaitReturn } from './return-of-host.ts';
import type { RunContext } from './run-context.ts';
import type { Views } from './views.ts';

export interface StepRun<V> {
  planned: PlannedStep;
  bound: BoundStep<V>;
  /**
   * The time of the last change to each machine, and to the vault. Only changes by this step's direct or indirect dependencies count. The values are logical
   * times from `ViewStore.mark`.
   */
  horizon: ReadonlyMap<HostId, number>;
  /** The logical time (`ViewStore.mark`) at which this step last changed something; 0 before its first change. */
  appliedAt: number;
  applies: number;
  failures: number;
  losses: number;
  /** Until this monotonic time, a machine that was unreachable may still be starting its services. */
  graceUntil: number;
}

// A step fails when its machines become unreachable more often than this.
const MOST_LOSSES = 3;
const LOSS_PAUSE_MS = 1000;
const GRACE_MS = 60_000;

export function newStepRun<V>(planned: PlannedStep, bound: BoundStep<V>): StepRun<V> {
  return { planned, bound, horizon: new Map(), appliedAt: 0, applies: 0, failures: 0, losses: 0, graceUntil: 0 };
}

/** Checks whether the step is needed, satisfied or blocked. As during planning, the step is blocked if a fact that it depends on is unknown. */
export function verdictOf<V>({ planned, bound }: StepRun<V>, view: V, { problem }: Views<V>): StepVerdict {
  const finding = problem(bound.reads, view, planned.on);
  return finding === null ? bound.judge(view) : { is: 'blocked', finding };
}

export function remaining(check: StepVerdict): string {
  if (check.is === 'satisfied') return '';
  return check.is === 'blocked' ? check.finding.message : check.changes.map((c) => c.summary).join('; ');
}

/**
 * Returns the error for a wait that the first Ctrl-C has ended. The message says what the step was waiting for, because the next run may get stuck there too.
 */
export function interruptedWhile(state: string): KeelsonError {
  return new KeelsonError('interrupted', `interrupted while waiting: ${state}`);
}

export function noteOf<V>({ planned }: StepRun<V>, ctx: RunContext<V>): Note {
  return (text, level) => ctx.log.note(planned.id, text, level);
}

/** Waits for machines that became unreachable during the step. */
export async function awaitHosts<V>(
  step: StepRun<V>,
  ctx: RunContext<V>,
  hosts: readonly HostId[],
  needless?: () => Promise<boolean>,
): Promise<'back' | 'needless' | KeelsonError> {
  step.losses += 1;
  if (step.losses > MOST_LOSSES) {
    const [host] = hosts;
    const where = host === undefined ? {} : { host };
    return new KeelsonError('step.host-lost', `${hosts.join(', ')} became unreachable too many times`, where);
  }
  for (const host of hosts) {
    ctx.fenced.delete(host);
    ctx.lost.add(host);
  }
  const end = await awaitReturn(ctx, {
    hosts,
    pauseMs: LOSS_PAUSE_MS * 2 ** (step.losses - 1),
    note: noteOf(step, ctx),
    ...(needless === undefined ? {} : { needless }),
  });
  step.graceUntil = ctx.deps.clock.monotonicMs() + GRACE_MS;
  return end;
}

/** Returns the same error, with the names of the step and its machine. */
export function withStepAndHost(error: KeelsonError, { planned }: Pick<StepRun<unknown>, 'planned'>): KeelsonError {
  const host = error.details.host ?? (planned.on === OPERATOR ? undefined : planned.on);
  return new KeelsonError(error.code, error.message, {
    ...error.details,
    ...(host === undefined ? {} : { host }),
    step: planned.title,
    cause: error,
  });
}
