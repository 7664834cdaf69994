import type { RunSignals } from '../engine/types.ts';
import { KeelsonError } from '../model/errors.ts';
import { type Asks, isStale, MOST_CHANGES, notAll } from './apply.ts';
import { refuseLocked } from './lock.ts';
import { isChosen, type MachineChoice } from './machines/machine-choice.ts';
import type { PlanReport } from './reports/plan-report.ts';
import { noRun, type RunReport } from './reports/run-report.ts';
import { planOf, refused } from './run/run.ts';
import { runAndReport, type Tells } from './run/run-and-report.ts';
import type { Planned, Target, Wanted } from './target.ts';

/** Selects the machines to reboot. By default these are the machines whose operating system reports that a reboot is required. `only` and `except` narrow the selection. */
export interface WhichMachines extends MachineChoice {
  /** The machines to reboot, even if their operating system does not require it. */
  hosts?: readonly string[];
  all?: boolean;
}

export interface RebootRequest extends WhichMachines, Pick<Asks, 'confirm'>, Tells {
  signals?: RunSignals;
}

const never = new AbortController().signal;

/**
 * Reboots machines one at a time, each only when the cluster can tolerate its absence. Returns the report of the run, or null if the plan was not confirmed.
 * Repeating an interrupted request reboots no machine twice. If the plan becomes stale before it runs, plans and asks for confirmation again.
 */
export async function reboot(target: Target, request: RebootRequest): Promise<RunReport | null> {
  for (let changes = 1; ; changes += 1) {
    try {
      return await rebootOnce(target, request);
    } catch (error) {
      if (!isStale(error) || changes >= MOST_CHANGES) throw error;
      request.note?.(`\nNo machine was rebooted yet: ${error.message}.`);
    }
  }
}

async function rebootOnce(target: Target, request: RebootRequest): Promise<RunReport | null> {
  const { confirm, note = () => {}, reading = (work) => work, signals = { cancel: never, stop: never } } = request;
  const planned = await reading(target.plan(wantedBy(request), { signal: signals.cancel, onWait: note }));
  const plan = planOf(planned.report.result);
  if (plan.steps.length === 0) {
    const report: RunReport = { ...noRun, command: 'reboot', cluster: target.name, outcome: 'nothing-to-do' };
    await request.report?.(report);
    if (request.all !== true && (request.only ?? []).length > 0)
      note('None of the chosen machines asks for a reboot. To reboot them anyway, add --all.');
    return whole(report, planned, request);
  }
  await refuseLocked(planned.locked, (await target.operator('reboot')).isDead, signals.cancel);
  const blocking = await reading(planned.unfit(signals.cancel));
  if (blocking.length > 0) throw refused(blocking);
  request.plan?.(planned.report);
  if (!(await confirm(plan))) {
    note('No machine was rebooted.');
    return null;
  }
  const run = { command: 'reboot', run: planned.run(plan), next: 'status' };
  const report = await runAndReport(target, run, signals, request);
  await planned.testPods?.(report, note, signals.cancel);
  await planned.awaitHealthy?.(report, note, signals.cancel);
  return whole(report, planned, request);
}

/** Returns the plan that `reboot` would run. Changes nothing. `unfit` lists the findings that would make `reboot` refuse it. */
export async function previewReboot(
  target: Target,
  {
    reading = (work) => work,
    signal = never,
    ...which
  }: WhichMachines & Pick<Tells, 'reading'> & { signal?: AbortSignal },
): Promise<PlanReport> {
  const planned = await reading(target.plan(wantedBy(which), { signal }));
  return { ...planned.report, unfit: await reading(planned.unfit(signal)) };
}

function wantedBy({ hosts = [], all = false, only = [], except = [] }: WhichMachines): Wanted {
  if (all && hosts.length > 0)
    throw new KeelsonError('usage', '--all cannot be combined with machine names', {
      action: 'Give either machine names or --all.',
    });
  const choice = { only, except };
  return {
    kind: 'reboot',
    which: all ? 'all' : hosts.length > 0 ? 'named' : 'asked',
    hosts,
    ...(isChosen(choice) ? { choice } : {}),
  };
}

/** Throws if the run has skipped an unreachable worker that may need a reboot. Otherwise returns `report` unchanged. */
function whole(report: RunReport, { leftOut }: Planned, { hosts = [] }: WhichMachines): RunReport {
  const away = leftOut().filter(({ host }) => hosts.length === 0 || hosts.some((name) => name === host));
  if (away.length > 0) throw notAll(away);
  return report;
}
