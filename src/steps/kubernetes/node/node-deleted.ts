import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { joinWords, sanitizedLine } from '../../../model/text.ts';
import type { KubeCall } from '../../../ports/kube-api.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { isOtherMachine, type NodeParams, nodeParams, type StoredNode, whichNode } from './node-params.ts';

const FINALIZERS_MS = 60_000;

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
    if (removed.is === 'ok' && removed.pending) return awaitFinalizers(ctx, call, host);
    if (removed.is === 'ok' || removed.is === 'absent') return;
    throw new KeelsonError('kube.refused', `the API server refused to delete the Node ${host}: ${removed.message}`);
  },
});

/** Waits until the owners of a deleted Node's finalizers have removed them. keelson removes none itself, because their owners may have to clean up. */
async function awaitFinalizers(ctx: StepContext, call: KubeCall, host: HostId): Promise<void> {
  const late = await waitUntil(
    ctx,
    { withinMs: FINALIZERS_MS, everyMs: 1_000, mayStop: true, tells: true },
    async () => {
      const got = await ctx.kube.get(call, whichNode(host));
      const finalizers = got.is === 'ok' ? got.object.metadata.finalizers : undefined;
      if (!Array.isArray(finalizers) || finalizers.length === 0) return null;
      return `the Node ${host} stays because of the finalizer ${joinWords(finalizers.map(String).map(sanitizedLine))}`;
    },
  );
  if (late === null) return;
  throw new KeelsonError('kube.refused', late, {
    host,
    action: `Start the program that owns the finalizer, so that it can clean up. If that program was uninstalled, run kubectl patch node ${host} --type merge -p '{"metadata":{"finalizers":null}}'. Then run the same command again.`,
  });
}
