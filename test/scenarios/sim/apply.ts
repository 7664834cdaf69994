import type { Ports } from '../../../src/engine/types.ts';
import type { ErrorCode } from '../../../src/model/codes.ts';
import { refuseWithout } from '../../../src/model/consent.ts';
import { asKeelsonError, type KeelsonError } from '../../../src/model/errors.ts';
import type { StepId } from '../../../src/model/ids.ts';
import { rememberedByIdentity } from '../../../src/model/memoize.ts';
import { type ApplyRequest, apply as applyTo } from '../../../src/operations/apply.ts';
import type { OperationDeps } from '../../../src/operations/deps.ts';
import { prepare } from '../../../src/operations/prepare.ts';
import { reboot } from '../../../src/operations/reboot.ts';
import { noRun, type RunReport } from '../../../src/operations/reports/run-report.ts';
import { restore } from '../../../src/operations/restore/restore.ts';
import { makePlan, planOf as planIn, type Ran, type Subject } from '../../../src/operations/run/run.ts';
import { runAndReport } from '../../../src/operations/run/run-and-report.ts';
import type { Target } from '../../../src/operations/target.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import type { Intent, IntentOf, Plan } from '../../../src/plan/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { targetIn } from './target.ts';
import { type Shape, policy as standard, subjectOf } from './world.ts';

/** The commands that need no backup and no reset. `put-back` stands for `restore --undo` without the `apply` that follows. */
export type SimIntent = Exclude<Intent, { kind: 'restore' | 'reset' | 'release' | 'revoke' | 'survivors' }>;

/** The end of one `keelson apply`. */
export type Applied = { is: 'done' | 'nothing-to-do' | 'died' } | { is: 'failed'; error: KeelsonError };

export interface ApplyOptions {
  policy?: Policy;
  /** The cluster that is to be made; by default that of the shape. */
  subject?: Subject;
  /** The real functions that run in place of the simulation's. */
  deps?: Partial<OperationDeps>;
  /** `keelson apply` by default. */
  intent?: SimIntent;
  /** More flags and answers for the operation. */
  request?: Partial<ApplyRequest>;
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
const idsIn = rememberedByIdentity(({ steps }: Plan) => new Set(steps.map(({ id }) => id)));

/** Runs the operation of the intent, and agrees to all that it asks. The process ends with it. */
export function apply(process: SimProcess, shape: Shape, options: ApplyOptions = {}): Promise<Applied> {
  const { policy = standard, intent = { kind: 'apply' }, cancel = never, stop = never } = options;
  const { subject = subjectOf(shape), approved, note = () => {} } = options;
  let shown = approved;
  const request: ApplyRequest = {
    confirm: async () => true,
    name: async () => true,
    // A pod network must be named even here, so that no test replaces it by accident.
    consent: async (one) => {
      refuseWithout(one.risk === 'network' ? [one] : [], ['apply', '--yes']);
      return true;
    },
    plan: ({ result }) => {
      shown = approved ?? planIn(result);
    },
    event: (event) => {
      if (event.type === 'step.started' && !(shown && idsIn(shown).has(event.step))) options.unshown?.(event.step);
    },
    note,
    signals: { cancel, stop },
    ...(approved === undefined ? {} : { approved }),
    ...options.request,
  };
  const target = targetIn(process, subject, { policy, ...options.deps }, { reopen: leaveOutApply });
  return reported(process, () => operate(target, intent, request));
}

function operate(target: Target, intent: SimIntent, request: ApplyRequest): Promise<RunReport | null> {
  switch (intent.kind) {
    case 'apply':
      return applyTo(target, {
        except: intent.held ?? [],
        restartFounding: intent.restartFounding === true,
        ...request,
      });
    case 'prepare':
      return prepare(target, request);
    case 'reboot':
      return reboot(target, {
        except: intent.held ?? [],
        ...request,
        hosts: intent.hosts,
        all: intent.which === 'all',
      });
    case 'put-back':
      return restore(target, { ...request, undo: true });
    case 'discard-old':
      return restore(target, { ...request, discardOld: true });
    default:
      return runOnePlan(target, intent, request);
  }
}

/** Runs a single plan: that of `backup create --to-targets`, or one pass of a rotation. */
async function runOnePlan(
  target: Target,
  wanted: IntentOf<'adopt' | 'rotate' | 'back-up'>,
  { signals = { cancel: never, stop: never }, ...tells }: ApplyRequest,
): Promise<RunReport> {
  const planned = await target.plan(wanted, { signal: signals.cancel, onWait: tells.note ?? (() => {}) });
  const plan = planIn(planned.report.result);
  if (plan.steps.length === 0) return { ...noRun, outcome: 'nothing-to-do' };
  tells.plan?.(planned.report);
  return runAndReport(target, { command: wanted.kind, run: planned.run(plan) }, signals, tells);
}

const LEFT_OUT = new Error('the apply after the restore is left out');

/** Ends a restore when it opens the cluster again for the `apply` that follows. */
export function leaveOutApply(): Promise<never> {
  return Promise.reject(LEFT_OUT);
}

/** Lets an operation run to its end, or to its process' death; the process ends with it. */
export function reported(process: SimProcess, operation: () => Promise<RunReport | null>): Promise<Applied> {
  return ended(process, async () => {
    try {
      const report = await operation();
      const isIdle = report === null || (report.outcome === 'nothing-to-do' && (report.earlier ?? []).length === 0);
      return isIdle ? 'nothing-to-do' : {};
    } catch (error) {
      if (error === LEFT_OUT) return {};
      throw error;
    }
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
