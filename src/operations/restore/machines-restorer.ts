import type { View } from '../../facts/types.ts';
import type { Intent } from '../../plan/types.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { returnedData } from '../../state/etcd/returned-data.ts';
import { isBetween } from '../../state/etcd/set-aside-data.ts';
import { betterWay } from '../../state/etcd/way-advice.ts';
import { withDiskSpace } from '../backup/disk-space.ts';
import { refuseQuorum } from '../backup/from-member.ts';
import { isGone, planRebirth } from '../backup/rebuild-cluster.ts';
import type { OperationDeps } from '../deps.ts';
import { checkSteps } from '../findings/before-run.ts';
import { asWarning, withFindings } from '../findings/upgrade-findings.ts';
import type { Context } from '../open/context.ts';
import { planReport } from '../reports/plan-report.ts';
import { type MadePlan, makePlan, planOf, runPlan, withoutDead } from '../run/run.ts';
import type { Target } from '../target.ts';
import type { PlannedBackup, PlannedRun, Restorer } from './restorer.ts';

/** Returns the functions that implement a restore for a cluster of machines. */
export function machinesRestorer(context: Context, deps: OperationDeps, reopen: () => Promise<Target>): Restorer {
  const { subject, ports, identityFile, text: configuration } = context;
  const make = (intent: Intent, signal: AbortSignal) => makePlan(subject, ports, intent, signal, deps.policy);
  const toRun = (intent: Intent, { result, view }: MadePlan): PlannedRun => ({
    report: planReport(context, intent, result),
    locked: withoutDead(ports, view, intent).machines,
    run: (approved) => (operator, request) =>
      runPlan(subject, ports, operator, { ...request, intent, approved, seen: view }, deps.policy),
  });
  const saving =
    (view: View): PlannedBackup['saveFirst'] =>
    ({ note: _note, ...asked }, limit) =>
      deps.saveBeforeRestore(context, view, { ...asked, configuration }, limit);
  const { name } = subject.config.metadata;
  const dataId = async (): Promise<string> => {
    const vault = await ports.vault.read();
    return vault.is === 'open' ? (vault.identity.etcd.clusterId ?? '') : '';
  };
  return {
    lastSaved: () => deps.lastSaved(name, '.', dataId),
    markSaved: (is) => deps.markSaved(name, is, dataId),
    plan: async (request, signal) => {
      const intent = await deps.restoreIntent(request, identityFile);
      const made = await withDiskSpace(await make(intent, signal), intent.backup.bytes, context, signal);
      const { view } = made;
      if (isGone(view)) {
        const { plan, ...rebuild } = await planRebirth(context, { view, intent }, signal);
        return { is: 'rebuild', ...rebuild, plan: planOf(plan.result) };
      }
      // A restore is an emergency, so its checks only warn.
      const { found } = await checkSteps(made, intent, ports, signal, deps.policy);
      return {
        is: 'restore',
        isRepeated: restoredOn(view) !== undefined || view.desired.members.some(({ host }) => isBetween(view, host)),
        ...toRun(intent, { view, result: withFindings(made.result, found.map(asWarning)) }),
        createdAt: intent.backup.createdAt,
        betterWay: (than) => betterWay(view, than, intent.destroyed),
        saveFirst: saving(view),
      };
    },
    machines: {
      planOldData: async (kind, signal) => {
        const made = await make({ kind }, signal);
        const isBack = made.result.ok && returnedData(made.view) !== null;
        return { ...toRun({ kind }, made), ...(isBack ? { saveReturned: saving(made.view) } : {}) };
      },
      planSurvivors: async (intent, signal) => {
        const made = await make(intent, signal);
        if (made.result.ok) refuseQuorum(made.view);
        return {
          ...toRun(intent, made),
          save: (asked, limit) => deps.backupFromMember(context, made.view, { ...asked, configuration }, limit),
        };
      },
      reopen,
    },
  };
}
