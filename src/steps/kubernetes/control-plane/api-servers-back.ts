import type { View } from '../../../facts/types.ts';
import { type Advice, advise, listForNow, run } from '../../../model/advice.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { wasCleared } from '../../../state/control-plane/control-plane.ts';
import { isKnown } from '../../../state/last-applied.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep } from '../../lib/types.ts';
import { awaitApiServer } from './api-server.ts';

/**
 * Waits until an API server of an existing cluster is ready. Until then keelson cannot read the cluster's state, and plans no changes to it. Earlier steps have
 * repaired what they can on the machines.
 */
export const apiServersBack = defineStep({
  kind: 'api-servers-back',
  traits: { onlyWaits: true },
  risk: 'safe',
  settleMs: 30_000,
  title: () => 'wait until an API server is ready',
  reads: () => ['kube'],
  judge: (_params, view) => {
    if (liveCluster(view) !== null) return { is: 'satisfied' };
    const { kube } = view.facts;
    const servers = kube.is === 'known' ? [...kube.value.servers] : [];
    return verdictFor([
      ...servers.map(([host, server]) => ({
        summary:
          server.is === 'failed'
            ? `${host}: ${server.message}`
            : `${host} is not ready: ${server.failing.join(', ') || 'it does not say why'}`,
      })),
      { summary: 'changes to the cluster’s objects are planned after this step' },
    ]);
  },
  apply: async (_params, ctx, view) => {
    if (await awaitApiServer(ctx, view)) return;
    throw new KeelsonError('kube.unreachable', 'no API server of the cluster has become ready', formerAdvice(view));
  },
});

/**
 * Returns special advice when all control planes in cluster.yaml are new or were reset, and the old ones are down. `keelson apply` cannot repair the old API
 * servers in this case, because it repairs only machines that cluster.yaml lists.
 */
function formerAdvice(view: View): Advice {
  const { leaving, controlPlanes } = view.desired;
  const former = leaving.flatMap(({ host, role, replaced }) => (role === 'control-plane' && !replaced ? [host] : []));
  if (former.length === 0 || [...controlPlanes.keys()].some((host) => isKnown(view, host) && !wasCleared(view, host)))
    return {
      action: 'Run keelson status, which names the repair for the API servers. Then run the same command again.',
    };
  return advise`All control planes in cluster.yaml are new or were reset, and the old ones are down. ${listForNow(former)}, and ${run('apply')}. When it has succeeded, another keelson apply can remove the old ones.`;
}
