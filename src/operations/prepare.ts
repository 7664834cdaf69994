import type { RunSignals } from '../engine/types.ts';
import { type Asks, notAll } from './apply.ts';
import { refuseLocked } from './lock.ts';
import type { PlanReport } from './reports/plan-report.ts';
import { noRun, type RunReport } from './reports/run-report.ts';
import { planOf, refused } from './run/run.ts';
import { runAndReport, type Tells } from './run/run-and-report.ts';
import type { Target } from './target.ts';

export interface PrepareRequest extends Pick<Asks, 'confirm'>, Tells {
  signals?: RunSignals;
}

const never = new AbortController().signal;

/**
 * Brings the binaries and images of the version in cluster.yaml to the cluster's machines, and restarts nothing. Returns the report of the run, or null if the
 * plan was not confirmed. Rejects at the end if a machine was left out.
 */
export async function prepare(target: Target, request: PrepareRequest): Promise<RunReport | null> {
  const { note = () => {}, reading = (work) => work, signals = { cancel: never, stop: never } } = request;
  const planned = await reading(target.plan({ kind: 'prepare' }, { signal: signals.cancel, onWait: note }));
  const plan = planOf(planned.report.result);
  let report: RunReport = { ...noRun, command: 'prepare', cluster: target.name, outcome: 'nothing-to-do' };
  if (plan.steps.length === 0) {
    // A plan without steps is still shown if it has warnings, because they list problems that would block the upgrade.
    if (planned.report.result.warnings.length > 0) request.plan?.(planned.report);
    await request.report?.(report);
  } else {
    const blocking = await reading(planned.unfit(signals.cancel));
    if (blocking.length > 0) throw refused(blocking);
    await refuseLocked(planned.locked, (await target.operator('prepare')).isDead, signals.cancel);
    request.plan?.(planned.report);
    if (!(await request.confirm(plan))) return null;
    report = await runAndReport(target, { command: 'prepare', run: planned.run(plan), next: 'plan' }, signals, request);
  }
  const leftOut = planned.leftOut();
  if (leftOut.some(({ code }) => code === 'check.disk-space'))
    throw refused(leftOut.map((found) => ({ ...found, severity: 'error' })));
  if (leftOut.length > 0) throw notAll(leftOut);
  return report;
}

/** Returns the plan that `prepare` would run. Changes nothing. `unfit` lists the findings that would make `prepare` refuse it. */
export async function previewPrepare(
  target: Target,
  { reading = (work) => work, signal = never }: Pick<Tells, 'reading'> & { signal?: AbortSignal } = {},
): Promise<PlanReport> {
  const planned = await reading(target.plan({ kind: 'prepare' }, { signal }));
  return { ...planned.report, unfit: await reading(planned.unfit(signal)) };
}
