import { KeelsonError } from '../../model/errors.ts';
import type { RunEvent } from '../../model/events.ts';
import type { PlanReport } from '../reports/plan-report.ts';
import { together } from '../reports/probe-report.ts';
import { noRun, type RunReport, reporter, runsOf } from '../reports/run-report.ts';
import type { Target } from '../target.ts';
import type { Operator } from './locked-run.ts';
import type { Ran, RunRequest } from './run.ts';

/** Receives information about a running operation: a terminal shows it, a program may store it. Each callback may be left out. */
export interface Tells {
  /** Receives messages that belong to no step. */
  note?: (text: string) => void;
  /** Receives each plan, before the user is asked to confirm it. */
  plan?: (report: PlanReport) => void;
  event?: (event: RunEvent) => void;
  /** Receives the report of the last run, even if the run failed. `next` is the command that continues the work. */
  report?: (report: RunReport, next?: string) => Promise<void>;
  /** Whether `report` is called only after the pod test and the final wait, so that the report has `unhealthy`. */
  reportsLast?: boolean;
  /** Wraps work that only reads, for example to show progress. */
  reading?: <T>(work: Promise<T>) => Promise<T>;
  /** Wraps each run, for example to show a progress display while it lasts. */
  running?: <T>(work: () => Promise<T>) => Promise<T>;
}

/** The outcome of a run, and the results of the test writes during the run. */
export interface Ended extends Pick<Ran, 'error'>, Pick<RunReport, 'writes'> {
  outcome: Ran['outcome'] | 'nothing-to-do';
}

/** Runs one plan. */
export type RunOnce = (
  operator: Operator,
  request: Pick<RunRequest, 'emit' | 'note' | 'signals'>,
) => Promise<Ended | 'nothing-to-do'>;

interface OneRun {
  command: string;
  run: RunOnce;
  /** The command that continues the work after a successful run. */
  next?: string | undefined;
  /** Whether another run follows if this run succeeds. In that case this run is not reported. */
  more?: boolean;
  /** The report of the command's previous run, if that was not reported. This run's report includes it. */
  before?: RunReport | null;
}

/** Runs a plan, and reports the run. If the run was not successful, rejects with the run's error after the report. */
export async function runAndReport(
  { name, operator, explain }: Pick<Target, 'name' | 'operator' | 'explain'>,
  { command, run, next, more = false, before = null }: OneRun,
  signals: RunRequest['signals'],
  { event, note = () => {}, report: tellReport, running = (work) => work() }: Tells,
): Promise<RunReport> {
  const seen = reporter();
  const ran = await running(async () => {
    try {
      const emit = (one: RunEvent): void => {
        seen.add(one);
        event?.(one);
      };
      return await run(await operator(command), { emit, note, signals });
    } catch (error) {
      // If the user has stopped the run before its first step, the error is only a consequence. So the interruption is reported instead.
      if (!signals.stop.aborted) throw error;
      throw new KeelsonError('interrupted', 'this run was stopped before it had changed anything', {
        action: 'To start again, run the same command.',
        cause: error,
      });
    }
  });
  const { outcome, error: bare, writes: own }: Ended = ran === 'nothing-to-do' ? { outcome: ran } : ran;
  const error = bare && ((await explain?.(bare, signals.cancel)) ?? bare);
  const writes = together(before?.writes, own);
  const report: RunReport = {
    ...(outcome === 'nothing-to-do' ? { ...noRun, command, cluster: name, outcome } : seen.report),
    ...(error === bare || error === undefined ? {} : { error: error.toJSON() }),
    ...(writes === undefined ? {} : { writes }),
    ...(before === null ? {} : { earlier: runsOf(before) }),
  };
  const well = outcome === 'done' || outcome === 'nothing-to-do';
  if (!(well && more)) await tellReport?.(report, next);
  if (!well) throw error ?? new KeelsonError('interrupted', 'the run was interrupted');
  return report;
}
