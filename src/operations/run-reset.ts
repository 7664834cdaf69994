import type { Plan } from '../plan/types.ts';
import { refuseLocked } from './lock.ts';
import { noRun, type RunReport } from './reports/run-report.ts';
import { planOf, type RunRequest } from './run/run.ts';
import { runAndReport, type Tells } from './run/run-and-report.ts';
import type { Target } from './target.ts';

export interface ResetTargetRequest extends Tells {
  /** The machines to reset, which must already have left the cluster. By default the whole cluster is reset. */
  hosts?: readonly string[];
  /** Machines that the reset does not change. */
  except?: readonly string[];
  /** Asks whether to run this plan, which removes software and data permanently. */
  confirm: (plan: Plan) => Promise<boolean>;
  signals?: RunRequest['signals'];
}

const never = new AbortController().signal;

/** Removes what keelson has created: plans, asks for confirmation, and runs the plan. Returns the report of the run; null when the plan was not confirmed. */
export async function reset(target: Target, request: ResetTargetRequest): Promise<RunReport | null> {
  const { hosts = [], except = [], confirm, signals = { cancel: never, stop: never } } = request;
  const planned = await target.plan({ kind: 'reset', hosts, except }, { signal: signals.cancel });
  const plan = planOf(planned.report.result);
  const isNeeded = plan.steps.length > 0;
  if (isNeeded) await refuseLocked(planned.locked, (await target.operator('reset')).isDead, signals.cancel);
  request.plan?.(planned.report);
  if (!isNeeded) {
    const report: RunReport = { ...noRun, command: 'reset', cluster: target.name, outcome: 'nothing-to-do' };
    await request.report?.(report);
    return report;
  }
  if (!(await confirm(plan))) return null;
  return runAndReport(target, { command: 'reset', run: planned.run(plan) }, signals, request);
}
