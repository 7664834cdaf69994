import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { wasEverComplete } from '../../../state/cluster-complete.ts';
import { liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { downMinority } from '../../../state/minority.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';

/**
 * Removes leftover bootstrap tokens. They are a risk: a token lets anybody join a machine as a node. Also, the keys that kubeadm uploads for a joining control
 * plane stay in the cluster as long as their token exists. A join removes its own token, unless the join is interrupted or cannot reach the API server at the
 * end.
 */
export const joinTokensRemoved = defineStep({
  kind: 'join-tokens-removed',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: () => 'remove keelson’s leftover bootstrap tokens',
  reads: () => ['kube', 'vault'],
  judge: (_params, view): StepVerdict => {
    const left = liveCluster(view)?.joinTokens ?? [];
    if (left.length === 0 && hasPendingJoins(view)) return { is: 'needed', changes: [] };
    return verdictFor(
      left.map((name) => ({ summary: `remove the Secret ${name}, which is left over from an interrupted join` })),
    );
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    for (const name of cluster.joinTokens) {
      const ref = { apiVersion: 'v1', kind: 'Secret', namespace: 'kube-system', name };
      const removed = await ctx.kube.remove(call, ref);
      if (removed.is === 'ok' || removed.is === 'absent') continue;
      throw new KeelsonError('kube.refused', `the API server refused to delete the Secret ${name}: ${removed.message}`);
    }
  },
});

/** Whether some nodes have not joined yet. Until they have, keelson cannot know which tokens will be left over, or on which nodes pods will run. */
export function hasPendingJoins(view: View): boolean {
  const { nodes } = view.desired;
  if (liveCluster(view) === null) return !wasEverComplete(view) && nodes.length > 1;
  const missing = nodes.filter(({ name }) => liveNodeNamed(view, name) === undefined);
  // Only workers join while a minority of the other machines is down.
  return missing.some(({ role }) => role === 'worker' || downMinority(view).length === 0);
}
