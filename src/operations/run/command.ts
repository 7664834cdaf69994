import type { RunSignals } from '../../engine/types.ts';
import { adviceOf } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import type { Plan } from '../../plan/types.ts';
import { refuseLocked } from '../lock.ts';
import type { PlanReport } from '../reports/plan-report.ts';
import { noRun, type RunReport } from '../reports/run-report.ts';
import type { Planned, PlanRequest, Target, Wanted } from '../target.ts';
import { planOf, refused } from './run.ts';
import { runAndReport, type Tells } from './run-and-report.ts';

// Each command that changes a cluster goes through runCommand, and each dry run through previewCommand. The safeguards come with the plan: see ../safeguards.ts.

/** A plan, with those safeguards that it needs. */
type Runnable = Pick<Planned, 'report' | 'locked' | 'run'> & Partial<Planned>;

/** A command states here how it differs from the others. */
export interface Command {
  name: string;
  plan: (request: PlanRequest) => Promise<Runnable>;
  /** Whether the plan was made earlier, so that no other plan may replace it when it is stale. */
  isFixed?: boolean;
  /** Whether the caller has more to do after a successful run, and reports the run itself. */
  isPart?: boolean;
  /** Whether the command fails at its end if the plan has left something out. */
  needsAll?: boolean;
  /** The command to suggest afterwards. */
  next?: string;
  /** The message for a user who declines a plan after earlier plans have run. */
  paused?: string;
  /** Whether the command ends without this plan, after earlier plans have run. */
  stopsBefore?: (planned: Runnable) => boolean;
  /** Called for a plan without steps. */
  idle?: (planned: Runnable) => void | Promise<void>;
  /** Shows the plan and asks about it, in place of the usual question. */
  agree?: (report: PlanReport) => Promise<boolean>;
  /** The words for the backup before the run: what it is for, and when the run may go without it. By default those of an upgrade. */
  saves?: { purpose: string; needless: string };
  /** Called between the confirmation and the run. */
  begin?: () => Promise<void>;
  /** Whether another plan follows this one. */
  more?: (plan: Plan) => boolean;
  /** Called after each successful run. */
  ran?: (planned: Runnable) => void;
  /** Called after the tests. Returns the command's report with whatever it adds. */
  last?: (report: RunReport, planned: Runnable, signal: AbortSignal) => Promise<RunReport>;
}

export interface CommandRequest extends Tells {
  confirm: (plan: Plan) => Promise<boolean>;
  skipBackup?: boolean;
  signals?: RunSignals;
}

const never = new AbortController().signal;
export const UNINTERRUPTED: RunSignals = { cancel: never, stop: never };

/** The maximum number of stale plans that are replaced. If the machines keep changing between plan and run, more attempts would not help. */
const MOST_CHANGES = 5;

/** Plans, checks, asks, backs up and runs, once for each of the command's plans, and then tests. Returns the last run's report; null if a plan was declined. */
export async function runCommand(target: Target, command: Command, request: CommandRequest): Promise<RunReport | null> {
  const { note = () => {}, reading = (work) => work, signals = UNINTERRUPTED } = request;
  const job: Job = { ...request, target, command, note, reading, signal: signals.cancel };
  const { name, isPart = false } = command;
  let [changes, isSaved] = [0, request.skipBackup === true];
  // The last finished run, until the caller has received its report.
  let unreported = null as RunReport | null;
  const isHeld = request.reportsLast === true && !isPart;
  const end = async (report: RunReport, planned: Runnable): Promise<RunReport> => {
    unreported = isHeld ? report : null;
    const proven = await tested(report, planned, job);
    const whole = (await command.last?.(proven, planned, job.signal)) ?? proven;
    if (isHeld) unreported = whole;
    if (command.needsAll === true) refuseLeftOut(planned.leftOut?.() ?? []);
    return whole;
  };
  try {
    for (;;) {
      const planned = await reading(command.plan({ signal: job.signal, onWait: note }));
      const plan = await planOrReason(planned, job);
      const before: RunReport | null = unreported;
      if (plan.steps.length === 0) await command.idle?.(planned);
      if (plan.steps.length === 0 || (before !== null && command.stopsBefore?.(planned) === true)) {
        const report = before ?? nothingToDo(name, planned);
        unreported = null;
        if (!isPart && !isHeld) await request.report?.(report, command.next);
        return await end(report, planned);
      }
      if (!(await isWanted(planned, job))) {
        note(before === null ? 'Nothing was changed.' : (command.paused ?? 'Nothing more was changed.'));
        return null;
      }
      if (!isSaved) isSaved = await saveFirst(planned, job);
      await command.begin?.();
      const more = command.more?.(plan) === true;
      const next = plan.later === undefined || command.more === undefined ? command.next : 'apply';
      unreported = null;
      try {
        const one = { command: name, run: planned.run(plan), next, more: more || isPart || isHeld, before };
        const report = await runAndReport(target, one, signals, request);
        command.ran?.(planned);
        if (!more) return await end(report, planned);
        unreported = report;
      } catch (error) {
        changes += 1;
        const isStale = error instanceof KeelsonError && error.code === 'plan.stale';
        if (!isStale || command.isFixed === true || changes > MOST_CHANGES) throw error;
        unreported = before;
        note(`\nNothing was changed yet: ${error.message}.`);
      }
    }
  } finally {
    if (unreported !== null) await request.report?.(unreported);
  }
}

export interface Previewing extends Pick<Tells, 'reading'>, Pick<PlanRequest, 'remove'> {
  signal?: AbortSignal;
}

/** Returns the plan that a command would run, with the errors that would make the command refuse it. Changes nothing. */
export async function previewCommand(
  target: Target,
  wanted: Wanted,
  { reading = (work) => work, signal = never, remove = [] }: Previewing,
): Promise<PlanReport> {
  const { report, unfit, saveFirst } = await reading(target.plan(wanted, { signal, remove }));
  return { ...report, unfit: await reading(unfit(signal)), ...(saveFirst === undefined ? {} : { savesFirst: true }) };
}

type Job = CommandRequest &
  Required<Pick<Tells, 'note' | 'reading'>> & { target: Target; command: Command; signal: AbortSignal };

/** Returns the plan. Planning has waited for what restarts, so a refusal gets the reason why that has not come back. */
async function planOrReason({ report: { result } }: Runnable, { target, reading, signal }: Job): Promise<Plan> {
  if (result.ok || target.explain === undefined) return planOf(result);
  throw await reading(target.explain(refused(result.refusals), signal));
}

/** Shows the plan, and asks whether to run it. Rejects first if it cannot run. */
async function isWanted({ report, locked, unfit }: Runnable, job: Job): Promise<boolean> {
  const { target, command, reading, signal } = job;
  await refuseLocked(locked, (await target.operator(command.name)).isDead, signal);
  const errors = unfit === undefined ? [] : await reading(unfit(signal));
  if (errors.length > 0) throw refused(errors);
  if (command.agree !== undefined) return command.agree(report);
  job.plan?.(report);
  return job.confirm(planOf(report.result));
}

/** Backs up etcd if the plan needs it, and returns whether it does. */
async function saveFirst(planned: Runnable, { target, command, note, reading, signal }: Job): Promise<boolean> {
  if (planned.saveFirst === undefined) return false;
  const saved = await reading(planned.saveFirst(signal, note));
  const { purpose, needless } = command.saves ?? {
    purpose: 'for a rollback',
    needless: 'the upgrade has already begun',
  };
  note(
    saved === null
      ? `No new backup was made: ${needless}, and no etcd member answers.`
      : `The data of ${target.name} is saved in ${saved.file}, ${purpose}.`,
  );
  return true;
}

function nothingToDo(command: string, { report: { cluster, basis }, leftOut = () => [] }: Runnable): RunReport {
  const notes = leftOut().map(({ host, message }) => ({
    at: basis.at,
    text: `${host === undefined ? 'Steps wait' : `${host} is left out`}: ${message}`,
  }));
  return { ...noRun, command, cluster, outcome: 'nothing-to-do', notes };
}

async function tested(report: RunReport, planned: Runnable, { note, signal }: Job): Promise<RunReport> {
  await planned.verify?.(signal);
  await planned.testPods?.(report, note, signal);
  const unhealthy = (await planned.awaitHealthy?.(report, note, signal)) ?? [];
  return unhealthy.length === 0 ? report : { ...report, unhealthy };
}

export function refuseLeftOut(leftOut: readonly Finding[]): void {
  const [first, ...others] = leftOut;
  if (first === undefined) return;
  if (leftOut.some(({ code }) => !code.startsWith('host.')))
    throw refused(leftOut.map((found) => ({ ...found, severity: 'error' })));
  const { code, message, host } = first;
  if (others.length === 0)
    throw new KeelsonError(code, message, { ...adviceOf(first), ...(host === undefined ? {} : { host }) });
  const names = leftOut.map((found) => found.host).join(', ');
  throw new KeelsonError(
    code,
    `${leftOut.length} machines ${leftOut.every((one) => one.code === 'host.unreachable') ? 'could not be reached' : 'were left out'}: ${names}`,
    adviceOf(first),
  );
}
