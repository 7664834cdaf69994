import type { Ports } from '../../../src/engine/types.ts';
import type { ErrorCode } from '../../../src/model/codes.ts';
import { asKeelsonError, type KeelsonError } from '../../../src/model/errors.ts';
import type { RunEvent } from '../../../src/model/events.ts';
import type { StepId } from '../../../src/model/ids.ts';
import { planWithMembersBack } from '../../../src/operations/await-members.ts';
import { makePlan, type Ran, refused, runPlan, type Subject } from '../../../src/operations/run.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import type { Intent, Plan } from '../../../src/plan/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { type Shape, policy as standard, subjectOf } from './world.ts';

/** The end of one `keelson apply`. */
export type Applied = { is: 'done' | 'nothing-to-do' | 'died' } | { is: 'failed'; error: KeelsonError };

export interface ApplyOptions {
  policy?: Policy;
  /** The cluster that is to be made; by default that of the shape. */
  subject?: Subject;
  /** `keelson apply` by default. */
  intent?: Intent;
  /** A saved plan; by default the plan of this moment. */
  approved?: Plan;
  /** `cancel` stands for SIGINT, and `stop` for a second one. */
  cancel?: AbortSignal;
  stop?: AbortSignal;
  note?: (text: string) => void;
  /** Called for each step that begins although the approved plan does not show it. */
  unshown?: (step: StepId) => void;
}

const never = new AbortController().signal;

/** Plans, approves the plan, and runs it, as the command does. The process ends with it. */
export async function apply(process: SimProcess, shape: Shape, options: ApplyOptions = {}): Promise<Applied> {
  const { policy = standard, intent = { kind: 'apply' }, cancel = never, stop = never } = options;
  const { subject = subjectOf(shape) } = options;

  const signal = AbortSignal.any([cancel, stop]);
  const { clock } = process.ports;
  const note = options.note ?? (() => {});

  async function once(): Promise<{ ran: Ran | 'nothing-to-do'; again: boolean }> {
    const made = await planWithMembersBack(() => makePlan(subject, process.ports, intent, signal, policy), {
      clock,
      note,
      signal,
    });
    if (!made.result.ok) throw refused(made.result.refusals);
    const { plan } = made.result;
    if (plan.steps.length === 0) return { ran: 'nothing-to-do', again: false };
    const approved = options.approved ?? plan;
    const shown = new Set(approved.steps.map(({ id }) => id));
    const emit = (event: RunEvent): void => {
      if (event.type === 'step.started' && !shown.has(event.step)) options.unshown?.(event.step);
    };
    const ran = await runPlan(
      subject,
      process.ports,
      process,
      { intent, approved, seen: made.view, emit, note, signals: { cancel, stop } },
      policy,
    );
    const done = ran !== 'nothing-to-do' && ran.error === undefined;
    // `keelson rotate` leaves the second plan to `keelson apply`.
    const follows = plan.later !== undefined && intent.kind !== 'rotate';
    return { ran, again: done && options.approved === undefined && follows };
  }

  return ended(process, async () => {
    let { ran, again } = await once();
    // The command does the same: machines that could not be looked at before may need something, too.
    while (again) {
      const next = await once();
      if (next.ran === 'nothing-to-do') break;
      ({ ran, again } = next);
    }
    return ran;
  });
}

/** Lets a command run to its end, or to its process' death; the process ends with it. */
export async function ended(
  process: SimProcess,
  command: () => Promise<Pick<Ran, 'error'> | 'nothing-to-do'>,
): Promise<Applied> {
  try {
    const end = await Promise.race([command(), process.gate.death]);
    if (typeof end === 'string') return { is: end };
    return end.error === undefined ? { is: 'done' } : { is: 'failed', error: end.error };
  } catch (error) {
    return { is: 'failed', error: asKeelsonError(error) };
  } finally {
    process.exit();
  }
}

export function describeApplied(applied: Applied): string {
  return applied.is === 'failed' ? `${applied.error.code}: ${applied.error.message}` : applied.is;
}

export function codeOf(applied: Applied): ErrorCode | null {
  return applied.is === 'failed' ? applied.error.code : null;
}

/** Returns what `keelson plan` shows: the plan, or the refusals. */
export async function planOf(
  sim: SimCluster,
  shape: Shape,
  policy: Policy = standard,
  subject: Subject = subjectOf(shape),
  changed: (ports: Ports) => Ports = (ports) => ports,
): Promise<{ plan: Plan } | { refusals: readonly { code: string; message: string; host?: string }[] }> {
  const process = sim.process();
  const made = await sim.clock.drive(makePlan(subject, changed(process.ports), { kind: 'apply' }, never, policy));
  process.exit();
  return made.result.ok ? { plan: made.result.plan } : { refusals: made.result.refusals };
}
