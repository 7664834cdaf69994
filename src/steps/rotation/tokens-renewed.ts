import { liveCluster } from '../../state/cluster-view.ts';
import { tokenHolders, tokenMark } from '../../state/keys/cluster-trust.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { defineStep } from '../lib/types.ts';
import { restartPods } from './restart-pods.ts';

/**
 * Restarts the pod network after the service account signing key has changed. This is needed because Calico copies its token to each node, and renews the copy
 * only after hours.
 */
export const tokensRenewed = defineStep({
  kind: 'tokens-renewed',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  stops: () => [],
  title: () => 'give the pod network and add-ons new tokens',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) => {
    const changes = tokenHolders(view).map(({ kind, namespace, name }) => ({
      summary: `restart the pods of ${kind} ${namespace}/${name}, one after the other`,
    }));
    // An add-on that is down is left out, and may be up again when the others have restarted.
    return changes.length === 0 ? { is: 'satisfied' } : { is: 'needed', changes, needsApply: true };
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    for (const ref of tokenHolders(view))
      await restartPods(ctx, { on: cluster.through, signal: ctx.signal }, ref, tokenMark(view) ?? '');
  },
});
