import { socketPath } from '../../desired/paths.ts';
import { nodeFact } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { LONGEST_GRACE_SECONDS, leavePodNetwork } from '../../ports/commands/node/leave-pod-network.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { CLEARED_FOR, hasOldNetwork, networkChange, wantsCilium } from '../../state/network/network-change.ts';
import { NETWORK_SEEN } from '../../state/network/network-seen.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { removeFromKernel } from '../machine/reset-host.ts';

/** Matches the annotations and taints that flannel and Cilium put on a Node. */
const OF_NETWORKS = {
  flannel: /^flannel\.alpha\.coreos\.com\//,
  cilium: /^(?:node|network)\.cilium\.io\//,
  none: /^$/,
};
/** The kubelet reports within this time that it has no network. Later steps must not take its earlier report for the new network's. */
const REPORT_MS = 20_000;

/**
 * Removes the old pod network from a node, and stops the pods on it. They stay in the API, and the kubelet starts them again. A drain would not do: without a
 * network no budget allows an eviction and no webhook admits a replacement, and it would lose emptyDirs and pods without a controller.
 */
export const nodeCleared = defineStep({
  kind: 'pod-network-cleared',
  traits: { seenByApi: true, besideEtcd: true },
  risk: 'destructive',
  attempts: 2,
  settleMs: 5_000,
  stops: () => [],
  title: (_params, on) => `take ${on} off the old pod network`,
  reads: () => ['vault', 'kube'],
  judge: (_params, view, on) => {
    if (!hasOldNetwork(view, on)) return { is: 'satisfied' };
    const traces = tracesOf(view);
    return verdictFor(
      [
        `stop all pods on the pod network, each with its grace period of up to ${LONGEST_GRACE_SECONDS} s; they start again with new addresses, and keep their volumes and emptyDirs`,
        'pods with restartPolicy Never fail, and a Job counts that against its backoffLimit',
        ...(traces === 'none' ? [] : [`remove any interfaces, firewall rules and files of ${traces}`]),
      ].map((summary) => ({ summary })),
    );
  },
  apply: async (_params, ctx, view, on) => {
    const [cluster, traces, { criSocket, software }] = [liveCluster(view), tracesOf(view), view.desired];
    if (cluster === null) return retryWhenApiReady(ctx, view);
    await removeFromKernel(ctx, leavePodNetwork(socketPath(criSocket), traces, software.source !== 'bundle'));
    const call = { on: cluster.through, signal: ctx.signal };
    const ref = { apiVersion: 'v1', kind: 'Node', name: desiredNode(view, on).name };
    const wait = { withinMs: REPORT_MS, everyMs: 1000, mayStop: false };
    // A node may stay Ready: after a reverted edit it can still have the wanted network.
    await waitUntil(ctx, wait, async () => {
      const got = await ctx.kube.get(call, ref);
      return got.is === 'ok' && nodeFact(got.object).ready ? 'the node is still Ready' : null;
    });
    const failure = await waitUntil(ctx, wait, async () => {
      const got = await ctx.kube.get(call, ref);
      if (got.is !== 'ok') return got.is === 'absent' ? 'it does not exist' : got.message;
      const { annotations = {}, resourceVersion } = got.object.metadata;
      const dropped = [NETWORK_SEEN, ...Object.keys(annotations).filter((key) => OF_NETWORKS[traces].test(key))];
      const marks = {
        ...Object.fromEntries(dropped.map((key) => [key, null])),
        [CLEARED_FOR]: networkChange(view)?.to,
      };
      const taints: readonly { key: string }[] = Object(got.object.spec).taints ?? [];
      const patched = await ctx.kube.mergePatch(call, ref, {
        metadata: { resourceVersion, annotations: marks },
        spec: { taints: taints.filter(({ key }) => !OF_NETWORKS[traces].test(key)) },
      });
      return patched.is === 'ok' ? null : patched.is === 'absent' ? 'it does not exist' : patched.message;
    });
    if (failure !== null)
      throw new KeelsonError('kube.refused', `the Node ${on} is not changed: ${failure}`, { host: on });
  },
});

/** Any chart may be Cilium's. Its traces stay if Cilium is wanted, because they are then those of a running agent. */
function tracesOf(view: View): keyof typeof OF_NETWORKS {
  const change = networkChange(view);
  if (change?.from === 'flannel') return 'flannel';
  return change?.release && !wantsCilium(view) ? 'cilium' : 'none';
}
