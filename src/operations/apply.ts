import type { RunSignals } from '../engine/types.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { checkApproved, withoutWaiting } from '../plan/approved.ts';
import type { Plan } from '../plan/types.ts';
import { refuseLocked, releaseDeadLock } from './lock.ts';
import { isChosen, type MachineChoice } from './machines/machine-choice.ts';
import { refuseUnnamed, unnamedRemovals } from './machines/removal.ts';
import type { PlanReport } from './reports/plan-report.ts';
import { noRun, type RunReport } from './reports/run-report.ts';
import { withRevocation } from './revocation.ts';
import { planOf, refused } from './run/run.ts';
import { runAndReport, type Tells } from './run/run-and-report.ts';
import type { LastControlPlane, MaxGap, Planned, Target, Wanted } from './target.ts';

/** Callbacks for the confirmations that `apply` needs. The answers may come from a person, a flag or a program. */
export interface Asks {
  /** Whether to run this plan. */
  confirm: (plan: Plan) => Promise<boolean>;
  /**
   * Asks whether one machine may be removed permanently. It is called for each leaving machine that {@link ApplyRequest.remove} does not list. These answers
   * then replace the call of `confirm`. Without this callback, `remove` must list the leaving machines, unless there is only one.
   */
  name?: (host: HostId) => Promise<boolean>;
  /** Asks, during an upgrade, whether the last control plane may get the newer minor version. Without this callback, the upgrade continues without asking. */
  lastControlPlane?: LastControlPlane;
}

/** `only` and `except` limit which nodes are upgraded. They do not limit other kinds of change, which are applied to all machines. */
export interface ApplyRequest extends Asks, Tells, MachineChoice {
  /** A plan that was approved earlier. Only its steps run. */
  approved?: Plan;
  /** The machines that may leave the cluster. */
  remove?: readonly string[];
  restartFounding?: boolean;
  /** Whether to leave out the backup that apply makes before an upgrade of Kubernetes or etcd. */
  skipBackup?: boolean;
  /** The longest time that a test write to the cluster may take. If a write takes longer, the run stops before its next step. */
  maxGap?: MaxGap;
  signals?: RunSignals;
}

/** The maximum number of times that apply replaces a stale plan. If the machines keep changing between plan and run, more attempts would not help. */
export const MOST_CHANGES = 5;

const never = new AbortController().signal;

/**
 * Makes the cluster match its configuration: plans, asks for confirmation, and runs the plan, and repeats this while more is needed. Returns the report of the
 * last run; null when a plan was not confirmed. Rejects if a part of the cluster still does not match the configuration afterwards.
 */
export function apply(target: Target, request: ApplyRequest): Promise<RunReport | null> {
  const { signals = { cancel: never, stop: never } } = request;
  return withRevocation(target, { ...request, signals }, (watched) => runPlans(watched, request));
}

async function runPlans(target: Target, request: ApplyRequest): Promise<RunReport | null> {
  const { approved, note, signals = { cancel: never, stop: never } } = request;
  let changes = 0;
  let isSaved = request.skipBackup === true;
  // One `apply` may run several plans in a row. This variable holds the report of the last finished run until that report is passed to the caller.
  let before: RunReport | null = null;
  try {
    for (;;) {
      const { planned, plan } = await planToRun(target, request, signals.cancel);
      if (plan.steps.length === 0) {
        const { isDead } = await target.operator('apply');
        await releaseDeadLock(planned.locked, isDead, signals.cancel);
        const last = before ?? nothingToDo(planned);
        before = null;
        await request.report?.(last, 'status');
        return await whole(last, planned, request, signals.cancel);
      }
      if (!(await isWanted(target, planned, plan, request, signals.cancel))) {
        note?.(before === null ? 'Nothing was changed.' : 'Nothing more was changed.');
        return null;
      }
      // A saved plan (`approved`) allows only its own steps, so no follow-up plan is made.
      const more = plan.later !== undefined && approved === undefined;
      if (!isSaved) isSaved = await saveFirst(target, planned, request, signals.cancel);
      const held: RunReport | null = before;
      before = null;
      try {
        const run = planned.run(approved ?? plan, request.maxGap, request.lastControlPlane);
        const next = plan.later === undefined ? 'status' : 'apply';
        const report = await runAndReport(
          target,
          { command: 'apply', run, next, more, before: held },
          signals,
          request,
        );
        if (!more) return await whole(report, planned, request, signals.cancel);
        before = report;
        if (planned.beforeNext !== undefined) note?.(`\n${planned.beforeNext}`);
      } catch (error) {
        changes += 1;
        if (approved !== undefined || !isStale(error) || changes > MOST_CHANGES) throw error;
        before = held;
        note?.(`\nNothing was changed yet: ${error.message}.`);
      }
    }
  } finally {
    if (before !== null) await request.report?.(before);
  }
}

export interface PreviewRequest
  extends Pick<ApplyRequest, 'restartFounding' | 'only' | 'except'>,
    Pick<Tells, 'reading'> {
  signal?: AbortSignal;
}

/** Returns the plan that `apply` would run, without changing anything. `unfit` lists the findings that would make `apply` refuse this plan. */
export async function preview(
  target: Target,
  { reading = (work) => work, signal = never, ...request }: PreviewRequest = {},
): Promise<PlanReport> {
  const planned = await reading(target.plan(applying(request), { signal }));
  // The refusal `adopt.unfinished` is left out, because users are asked to read the plan before they finish an adoption. The plan shows a warning instead.
  const unfit = (await reading(planned.unfit(signal))).filter(({ code }) => code !== 'adopt.unfinished');
  return { ...planned.report, unfit, ...(planned.saveFirst === undefined ? {} : { savesFirst: true }) };
}

/** Converts the flags of `apply` into the request for the planner. For a saved plan, the flags with which that plan was made are used. */
function applying({
  approved,
  restartFounding,
  only = [],
  except = [],
}: Pick<ApplyRequest, 'approved' | 'restartFounding' | 'only' | 'except'>): Wanted {
  const saved = approved?.intent.kind === 'apply' ? approved.intent : undefined;
  const choice = { only, except };
  if (saved !== undefined && isChosen(choice))
    throw new KeelsonError('usage', '--only and --except cannot be used with a saved plan', {
      action: 'Leave out --only and --except here, and give them to keelson plan --out.',
    });
  return {
    kind: 'apply',
    ...(restartFounding === true || saved?.restartFounding === true ? { restartFounding: true } : {}),
    ...(isChosen(choice) ? { choice } : {}),
    ...(saved?.held === undefined ? {} : { held: saved.held }),
  };
}

/** Makes the plan with fresh facts. Rejects when the plan is refused, or has steps that are not in the approved plan. */
async function planToRun(
  target: Target,
  request: ApplyRequest,
  signal: AbortSignal,
): Promise<{ planned: Planned; plan: Plan }> {
  const { approved, note = () => {}, reading = (work) => work } = request;
  const planned = await reading(target.plan(applying(request), { signal, onWait: note }));
  const { report } = planned;
  const fresh = planOf(report.result);
  if (approved === undefined) return { planned, plan: fresh };
  const plan = withoutWaiting(fresh, approved);
  // The run repeats this check under the lock. Checking here as well avoids asking the user about a plan that cannot run.
  checkApproved(plan, approved);
  const result = report.result.ok ? { ...report.result, plan } : report.result;
  return { planned: { ...planned, report: { ...report, result } }, plan };
}

/** Shows the plan, and asks whether to run it. Rejects when the plan cannot be run. */
async function isWanted(
  target: Target,
  { report, locked, unfit }: Planned,
  plan: Plan,
  { confirm, name, remove = [], plan: show, reading = (work) => work }: ApplyRequest,
  signal: AbortSignal,
): Promise<boolean> {
  const { isDead } = await target.operator('apply');
  await refuseLocked(locked, isDead, signal);
  const blocking = await reading(unfit(signal));
  if (blocking.length > 0) throw refused(blocking);
  const unnamed = unnamedRemovals(plan, report, remove, target.hostsFile);
  if (name === undefined) refuseUnnamed(plan, unnamed, remove, target.hostsFile);
  show?.(report);
  if (name === undefined || unnamed.length === 0) return confirm(plan);
  for (const host of unnamed) if (!(await name(host))) return false;
  return true;
}

/** Backs up etcd if the plan needs a backup before its first step, and prints the backup's path. Returns whether the plan needs one. */
async function saveFirst(
  { name }: Target,
  planned: Planned,
  { note = () => {}, reading = (work) => work }: ApplyRequest,
  signal: AbortSignal,
): Promise<boolean> {
  if (planned.saveFirst === undefined) return false;
  const saved = await reading(planned.saveFirst(signal, note));
  note(
    saved === null
      ? 'No new backup was made: the upgrade has already begun, and no etcd member answers.'
      : `The data of ${name} is saved in ${saved.file}, for a rollback.`,
  );
  return true;
}

function nothingToDo({ report: { cluster, basis }, leftOut }: Planned): RunReport {
  const notes = leftOut().map(({ host, message }) => ({ at: basis.at, text: `${host} is left out: ${message}` }));
  return { ...noRun, command: 'apply', cluster, outcome: 'nothing-to-do', notes };
}

/** Does the final checks after the last run, and returns the report. Rejects if the verification fails, or if unreachable workers were skipped. */
async function whole(
  report: RunReport,
  { leftOut, verify, testPods, awaitHealthy }: Planned,
  { note = () => {} }: Tells,
  signal: AbortSignal,
): Promise<RunReport> {
  await verify(signal);
  await testPods?.(report, note, signal);
  await awaitHealthy?.(report, note, signal);
  const away = leftOut();
  if (away.length > 0) throw notAll(away);
  return report;
}

/** Returns the error for workers that were skipped because they were unreachable. */
export function notAll(leftOut: readonly Finding[]): KeelsonError {
  const [first, ...others] = leftOut;
  if (first === undefined) throw new Error('nothing was left out');
  const { code, message, action, host } = first;
  if (others.length === 0) return new KeelsonError(code, message, { action, ...(host === undefined ? {} : { host }) });
  const names = leftOut.map((found) => found.host).join(', ');
  return new KeelsonError(code, `${leftOut.length} workers could not be reached: ${names}`, { action });
}

export function isStale(error: unknown): error is KeelsonError {
  return error instanceof KeelsonError && error.code === 'plan.stale';
}
