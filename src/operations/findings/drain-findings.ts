import { drainFindings } from '../../checks/drain/index.ts';
import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { gatherWorkloads } from '../../facts/upgrade/gather.ts';
import { advise, bringBack, runAgain } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { unreachableWorkers } from '../../plan/left-out-workers.ts';
import type { Intent, PlannedStep } from '../../plan/types.ts';
import { desiredNode, liveNodeNamed } from '../../state/cluster-view.ts';
import { isInMaintenance, LEAVING } from '../../state/nodes/cordoned.ts';
import { futureNodes } from '../../steps/drain/displaced-pods.ts';
import { nodeDrain } from '../../steps/kubernetes/node/node-drain.ts';
import { nodeToDrain } from '../../steps/reboot/prepare-reboot.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

/** Checks whether nodes can be drained before they reboot, get a new kubelet policy or leave the cluster. Drains for an upgrade are covered by the upgrade checks instead. */
export async function findBeforeDrains(
  { result, view }: MadePlan,
  { kube }: Pick<Ports, 'kube'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (!result.ok) return [];
  const drainedBy = ({ kind, on, params }: PlannedStep): readonly (readonly [string, HostId])[] => {
    const node = kind === nodeDrain.kind ? undefined : nodeToDrain(view, on);
    if (node !== undefined) return [[node.name, on]];
    const { host = '', machine } = params as { host?: string; machine?: string };
    return kind === nodeDrain.kind && machine !== 'away' ? [[host, hostId(host)]] : [];
  };
  const nodes = new Map(stepsNeeding('drain', { result, view }).flatMap(drainedBy));
  if (nodes.size === 0) return [];
  const removes = result.plan.steps.some(({ kind }) => kind === nodeDrain.kind);
  const ofApply = stepsNeeding('rebuild', { result, view }).length > 0 ? 'rebuild' : removes ? 'removal' : 'kubelet';
  const purpose = result.plan.intent.kind === 'reboot' ? 'reboot' : ofApply;
  const hasBegun = view.desired.nodes.some(({ host }) => isInMaintenance(view, host));
  const drains = {
    view,
    purpose,
    nodes,
    hasBegun,
    ...(purpose !== 'reboot' && purpose !== 'rebuild' && { future: futureNodes(view) }),
  } as const;
  const found = drainFindings(drains, await gatherWorkloads(view, kube, signal));
  return purpose === 'reboot' ? [...lostWhileDrained(view, result.plan.intent), ...found] : found;
}

/**
 * Finds unreachable workers that keelson has cordoned, such as one that has not come back from the reboot in its upgrade.
 * The finding names no host, so that it blocks all nodes: the next node would probably not come back either.
 */
export function lostWhileDrained(view: View, intent: Intent): readonly Finding[] {
  const { held = [] } = 'held' in intent ? intent : {};
  const isCordoned = (on: HostId): boolean =>
    liveNodeNamed(view, desiredNode(view, on).name)?.annotations[LEAVING] !== undefined;
  return unreachableWorkers(view, intent)
    .filter((on) => !held.includes(on) && view.facts.hosts.get(on)?.machine.is !== 'known')
    .filter((on) => view.desired.nodes.some(({ host }) => host === on) && isCordoned(on))
    .map((on) =>
      finding(
        'upgrade.not-ready',
        'error',
        `${on} has become unreachable while it was drained and is still cordoned, so keelson drains no other node`,
        advise`${bringBack(on)}, and ${runAgain}. To continue without it, add --except ${on}.`,
      ),
    );
}
