import { EXISTING } from '../../../desired/kubeadm-cluster.ts';
import { withEtcdArguments } from '../../../render/cluster-configuration.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { verdictFor } from '../../lib/compare.ts';
import { changeConfigMap } from '../../lib/config-map.ts';
import { defineStep } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';

/**
 * Sets etcd's `initial-cluster-state: existing` in the cluster's ClusterConfiguration. kubeadm generates etcd's manifest from it at each join or upgrade of a
 * control plane. Without this setting, the first control plane's manifest would use the default, `new`. If that machine lost its data, it would start an empty
 * etcd cluster, and its API server would serve the empty data behind the load balancer.
 */
export const kubeadmConfigExisting = defineStep({
  kind: 'kubeadm-config-existing',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'tell kubeadm that etcd exists, in its ConfigMap',
  reads: () => ['kube'],
  judge: (_params, view) => {
    const text = liveCluster(view)?.kubeadmConfig ?? null;
    const right = text !== null && names(text);
    return verdictFor(
      right ? [] : [{ summary: 'set etcd’s initial-cluster-state: existing in ConfigMap kube-system/kubeadm-config' }],
    );
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const place = { name: 'kubeadm-config', key: 'ClusterConfiguration' };
    await changeConfigMap(ctx, cluster.through, place, (text) => ({ text: withEtcdArguments(text, EXISTING) }));
  },
});

function names(text: string): boolean {
  return /name: initial-cluster-state\s+value: existing/.test(text);
}
