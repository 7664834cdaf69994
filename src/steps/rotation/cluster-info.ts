import { AUTHORITY_LINE, CLUSTER_INFO } from '../../facts/kube-trust.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { isClusterInfoOld } from '../../state/keys/cluster-trust.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import { defineStep } from '../lib/types.ts';

/** Writes the trusted Kubernetes CAs to the ConfigMap cluster-info, from which kubeadm reads them at a join. Nothing else ever updates them there. */
export const clusterInfo = defineStep({
  kind: 'cluster-info',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'publish the CAs that joining machines must trust',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) =>
    verdictFor(isClusterInfoOld(view) ? [{ summary: 'change the CAs in ConfigMap kube-public/cluster-info' }] : []),
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const data = Buffer.from(view.desired.clusterKeys.get('kubernetes-ca') ?? '').toString('base64');
    await changeConfigMap(ctx, cluster.through, { ...CLUSTER_INFO, key: 'kubeconfig' }, (text) => ({
      text: text.replace(AUTHORITY_LINE, `$1${data}`),
    }));
  },
});
