import { PROXY_CONFIG } from '../../facts/kube.ts';
import { SERVER_LINE } from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { restartNetworkPods } from '../../ports/commands/relocation/relocation.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { endpointUrl, isToMove } from '../../state/network/endpoint-change.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { mustPatch } from '../rotation/restart-pods.ts';

// These steps give kube-proxy a new endpoint without a rolling update. That would stop at a node that is down, and a webhook that must admit the new pods may
// need the Services. The ConfigMap gets a new digest, so `kubeProxyConfig` still replaces all pods when all nodes are up.

export const proxyServerSet = defineStep({
  kind: 'kube-proxy-server',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'write the endpoint to kube-proxy’s ConfigMap',
  reads: () => ['kube'],
  judge: (_params, view) =>
    verdictFor(
      isToMove(view, liveCluster(view)?.kubeProxy?.server)
        ? [{ summary: `set the server in ConfigMap kube-system/kube-proxy to ${endpointUrl(view)}` }]
        : [],
    ),
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    await changeConfigMap(ctx, cluster.through, { name: 'kube-proxy', key: 'kubeconfig.conf' }, (text) => ({
      text: text.replace(SERVER_LINE, `$1${endpointUrl(view)}`),
      annotations: { [PROXY_CONFIG]: digestOf([cluster.kubeProxy?.changed ?? '', endpointUrl(view)]) },
    }));
  },
});

/** Restarts kube-proxy's container on one node. An annotation on the Node records which ConfigMap it has read. */
export const proxyRestarted = defineStep({
  kind: 'kube-proxy-restarted',
  traits: { seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: (_params, on) => `let kube-proxy on ${on} use the endpoint`,
  reads: () => ['kube'],
  judge: (_params, view, on) => {
    const [proxy, node] = [liveCluster(view)?.kubeProxy, liveNodeNamed(view, desiredNode(view, on).name)];
    const { seed } = view.desired.cluster;
    if (seed !== null && liveCluster(view) === null) return verdictFor([{ summary: 'restart kube-proxy' }]);
    if (!proxy || node === undefined) return { is: 'satisfied' };
    const hasRead = [...(seed === null ? [proxy.runs] : []), node.annotations[PROXY_CONFIG]].includes(markOf(view));
    return verdictFor(
      hasRead && !isToMove(view, proxy.server)
        ? []
        : [
            { summary: 'restart the kubelet if it has not updated kube-proxy’s volume (containers keep running)' },
            { summary: 'restart kube-proxy' },
          ],
    );
  },
  apply: async (_params, ctx, view, on) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    await runOrThrow(ctx, restartNetworkPods(cluster.kubeProxy?.server ?? '', ['kube-proxy']));
    const ref = { apiVersion: 'v1', kind: 'Node', name: desiredNode(view, on).name };
    const metadata = { annotations: { [PROXY_CONFIG]: markOf(view) } };
    await mustPatch(ctx, { on: cluster.through, signal: ctx.signal }, ref, { metadata });
  },
});

/** Returns the digest of the ConfigMap that kube-proxy must have read. In a rebuild, kubeadm replaces the ConfigMap of the backup, and leaves no digest. */
function markOf(view: View): string | undefined {
  const { seed, token } = view.desired.cluster;
  return seed === null ? liveCluster(view)?.kubeProxy?.changed : digestOf([token, endpointUrl(view)]);
}
