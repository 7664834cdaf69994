import { KeelsonError } from '../../../model/errors.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { isOtherMachine, type NodeParams, nodeParams, type StoredNode, whichNode } from './node-params.ts';

/**
 * Deletes the Node of a machine that leaves the cluster. This step runs last, after the kubelet has been stopped. Otherwise a running kubelet would lose its
 * Node, and a restarting kubelet would register it again. After the deletion, the cluster's garbage collector removes the machine's remaining pods.
 */
export const nodeDeleted = defineStep<NodeParams, StoredNode>({
  kind: 'node-deleted',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'destructive',
  attempts: 3,
  settleMs: 120_000,
  parse: nodeParams,
  stops: () => [],
  title: ({ host }) => `delete the Node ${host}`,
  reads: () => ['kube'],
  judge: (params, view): StepVerdict => {
    const { host } = params;
    const cluster = liveCluster(view);
    const fact = cluster?.nodes.get(host);
    if (cluster !== null && (fact === undefined || isOtherMachine(params, fact))) return { is: 'satisfied' };
    return verdictFor([{ summary: `delete the Node ${host}, with its labels, taints and annotations` }]);
  },
  apply: async ({ host }, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    // The uid limits the deletion to the Node that was read into the facts. A Node that was registered later belongs to a running machine, and must stay.
    const uid = cluster.nodes.get(host)?.uid;
    if (uid === undefined) return;
    const call = { on: cluster.through, signal: ctx.signal };
    const removed = await ctx.kube.remove(call, whichNode(host), { uid });
    if (removed.is === 'ok' || removed.is === 'absent') return;
    throw new KeelsonError('kube.refused', `the API server refused to delete the Node ${host}: ${removed.message}`);
  },
});
