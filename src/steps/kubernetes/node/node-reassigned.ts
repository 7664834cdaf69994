import { nodeFact } from '../../../facts/kube.ts';
import type { View } from '../../../facts/types.ts';
import { mustGet } from '../../../facts/upgrade/node-pods.ts';
import type { HostId } from '../../../model/ids.ts';
import { sameValue } from '../../../render/fields.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { isInMaintenance } from '../../../state/nodes/cordoned.ts';
import { anyServer } from '../../drain/any-server.ts';
import {
  displacedBySettings,
  displacedNow,
  drainChanges,
  evictingTaints,
  liveNode,
  needsDrain,
  plannedPods,
  strandedPods,
} from '../../drain/displaced-pods.ts';
import { drainNode, returnNode } from '../../drain/drain-node.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep } from '../../lib/types.ts';
import { whichNode } from './node-params.ts';
import { nodeSettings, setNode, wantedLabels } from './node-settings.ts';

/** Takes the place of {@link nodeSettings} if running pods may be unable to stay: drains the node, changes it, and waits until the workloads are ready again. */
export const nodeReassigned = defineStep({
  kind: 'node-reassigned',
  traits: { seenByApi: true, besideEtcd: true },
  risk: 'disruptive',
  attempts: 3,
  settleMs: 5_000,
  stops: () => [],
  title: (_params, on) => `label and taint the node ${on}`,
  reads: () => ['kube'],
  judge: (_params, view, on) => {
    const check = nodeSettings.bind({}, on).judge(view);
    if (check.is !== 'needed')
      return verdictFor(isInMaintenance(view, on) ? [{ summary: 'uncordon it, and wait for its pods' }] : []);
    const displaced = displacedInPlan(view, on);
    const stranded = strandedPods(view, on, displaced);
    if (stranded !== null) return { is: 'blocked', finding: stranded, waits: 'alone' };
    return verdictFor([...drainChanges(displaced, needsDrain(displaced), true), ...check.changes]);
  },
  apply: async (_params, ctx, view, on) => {
    const displaced = await displacedNow(ctx, view, on, (pods) => displacedBySettings(view, on, pods));
    await drainNode(ctx, view, on, { purpose: 'kubelet', evicts: needsDrain(displaced) });
    // The Node is read again, because its taints are written as a whole, and have changed during the drain.
    const ask = anyServer(ctx, view, on);
    const found = await ask((call) => mustGet(ctx.kube, call, whichNode(desiredNode(view, on).name)));
    await setNode(ctx, view, on, found === null ? undefined : nodeFact(found), { keepsCordon: true });
    await returnNode(ctx, view, on);
  },
});

function displacedInPlan(view: View, on: HostId) {
  return displacedBySettings(view, on, plannedPods(view, on) ?? []);
}

/** Whether the node needs this step. A `NoExecute` taint always does, because it would delete a pod that arrives after the plan was made. */
export function isReassigned(view: View, on: HostId): boolean {
  if (evictingTaints(view, on).length > 0) return true;
  if (plannedPods(view, on) !== null) return displacedInPlan(view, on).length > 0;
  const fact = liveNode(view, on);
  return fact !== undefined && !sameValue(wantedLabels(desiredNode(view, on), fact), fact.labels);
}

export function drainsForSettings(view: View, on: HostId): boolean {
  return needsDrain(displacedInPlan(view, on));
}
