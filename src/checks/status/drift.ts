import type { ErrorCode } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { type Drift, driftIn } from '../../plan/drift.ts';
import type { PlanResult } from '../../plan/types.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import { joinWords, plural, sanitizedLine } from '../text.ts';
import { behind } from './outdated-nodes.ts';
import { insteadOfApply } from './refused.ts';
import type { StatusCheck } from './types.ts';

/**
 * Reports the changes that `apply` would make, in one finding for each machine. They are reported even if `apply` would refuse the plan. Nothing is reported
 * before the bootstrap, because everything still has to be created.
 */
export const drift: StatusCheck = (input) => {
  const { view, plan, kubernetes } = input;
  if (!isBootstrapped(view.desired.cluster.phase)) return [];
  // The steps of an upgrade do not count as drift from cluster.yaml, because the finding `status.behind` already reports the pending upgrade.
  const isTold = plan.ok && behind(input).length > 0;
  if (isTold && versionChangeOf(view) !== null) return [];
  const unseen = kubernetes?.made !== false && kubernetes?.asked === false;
  return driftIn(plan, !unseen, isTold).map((part) => findingOf(part, plan));
};

function findingOf({ in: place, steps }: Drift, plan: PlanResult): Finding {
  const changes = steps.flatMap((step) => step.changes.map((change) => sanitizedLine(change.summary)));
  const what = joinWords(changes, 3);
  if (place !== 'machine')
    return finding(
      'status.drift',
      'info',
      `apply would ${place === 'cluster' ? 'change in the cluster' : 'write to the vault'}: ${what}`,
    );
  const host = steps[0].on;
  return finding('status.drift', 'info', `${host} differs in ${plural(changes.length, 'point')}: ${what}`, {
    host,
    ...insteadOfApply(plan),
  });
}

/** The failures that a changed file, kernel setting or module on their machine can cause. */
const OF_SETTINGS: ReadonlySet<ErrorCode> = new Set([
  'status.container-runtime',
  'status.kubelet',
  'status.member-down',
  'status.api-server',
  'status.component',
  'status.load-balancer',
  'status.node-not-ready',
  'node.no-pod',
  'node.network',
]);
/** Captures the file, kernel setting or module in the summary of a change. */
const SUBJECT = /(?:^set |^load (?:the )?(?:kernel )?(?:module )?| (?=\/[a-z]))([\w./-]+)/;

/** Adds the files and kernel settings that differ on a machine to a failure there that nothing else explains. */
export function withDrift(found: Finding, plan: PlanResult): Finding {
  if (found.cause !== undefined || found.host === undefined || !OF_SETTINGS.has(found.code)) return found;
  const changes = driftIn(plan, false, true)
    .flatMap(({ steps }) => steps.filter(({ on }) => on === found.host))
    .flatMap((step) => step.changes.map(({ summary }) => sanitizedLine(summary)))
    .filter((summary) => !found.message.includes(SUBJECT.exec(summary)?.[1] ?? ''));
  if (changes.length === 0) return found;
  return { ...found, message: `${found.message}. On ${found.host}, apply would ${joinWords(changes, 3)}` };
}
