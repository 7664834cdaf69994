import type { RunSignals } from '../../engine/types.ts';
import { KEPT_IN, vaultRetire } from '../../steps/vault/vault-retire.ts';
import type { Asks } from '../apply.ts';
import { refuseLocked } from '../lock.ts';
import { noRun, type RunReport } from '../reports/run-report.ts';
import { planOf } from '../run/run.ts';
import { runAndReport, type Tells } from '../run/run-and-report.ts';
import type { Target } from '../target.ts';
import type { Handover } from './handover.ts';

export interface ReleaseRequest extends Pick<Asks, 'confirm'>, Tells {
  signals?: RunSignals;
}

export interface ReleaseReport extends RunReport {
  /**
   * What the user needs to run the cluster without keelson; absent if keelson was not managing the cluster. `vault` is the directory to which the vault has
   * moved.
   */
  handover?: Handover & { vault: string | null };
}

const never = new AbortController().signal;

/**
 * Hands a cluster back to plain kubeadm, and sets its vault aside. The cluster keeps running. Returns the report of the run, or null if the plan was not
 * confirmed. The same request continues an interrupted release.
 */
export async function release(target: Target, request: ReleaseRequest): Promise<ReleaseReport | null> {
  const { confirm, note = () => {}, reading = (work) => work, signals = { cancel: never, stop: never } } = request;
  const planned = await reading(target.plan({ kind: 'release' }, { signal: signals.cancel, onWait: note }));
  const plan = planOf(planned.report.result);
  const { handover } = planned;
  if (handover === undefined) {
    const report: RunReport = { ...noRun, command: 'release', cluster: target.name, outcome: 'nothing-to-do' };
    await request.report?.(report);
    return report;
  }
  await refuseLocked(planned.locked, (await target.operator('release')).isDead, signals.cancel);
  request.plan?.(planned.report);
  if (!(await confirm(plan))) {
    note('Nothing was changed.');
    return null;
  }
  const run = await runAndReport(target, { command: 'release', run: planned.run(plan), more: true }, signals, request);
  const kept = run.steps
    .find(({ kind }) => kind === vaultRetire.kind)
    ?.notes.findLast(({ text }) => text.startsWith(KEPT_IN));
  const report = { ...run, handover: { ...handover, vault: kept?.text.slice(KEPT_IN.length) ?? null } };
  await request.report?.(report);
  return report;
}
