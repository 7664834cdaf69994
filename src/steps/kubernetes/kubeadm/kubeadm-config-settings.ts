import { kubeadmClusterOf, withExistingEtcd } from '../../../desired/kubeadm-cluster.ts';
import type { View } from '../../../facts/types.ts';
import { withSettings } from '../../../render/cluster-configuration.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { withRunningSettings } from '../../../state/running-settings.ts';
import { verdictFor } from '../../lib/compare.ts';
import { changeConfigMap } from '../../lib/config-map.ts';
import { diffLines } from '../../lib/diff.ts';
import { defineStep } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';

/**
 * Writes the control plane's settings to kubeadm's ConfigMap before any manifest is generated from it. Otherwise the next join or upgrade of a control plane
 * would restore the old settings.
 */
export const kubeadmConfigSettings = defineStep({
  kind: 'kubeadm-config-settings',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'write the control plane’s settings to kubeadm’s ConfigMap',
  reads: () => ['kube'],
  judge: (_params, view) => {
    // During a restore, the backup's ConfigMap cannot be read before an API server answers, so the step stays in the plan.
    if (liveCluster(view) === null && view.desired.cluster.seed !== null)
      return verdictFor([{ summary: 'change ConfigMap kube-system/kubeadm-config, if the backup has other settings' }]);
    const text = liveCluster(view)?.kubeadmConfig ?? null;
    const wanted = text === null ? null : wantedKubeadmConfig(view, text);
    if (text === null || wanted === null || wanted === text) return { is: 'satisfied' };
    return verdictFor([{ summary: 'change ConfigMap kube-system/kubeadm-config', diff: diffLines(text, wanted) }]);
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const place = { name: 'kubeadm-config', key: 'ClusterConfiguration' };
    await changeConfigMap(ctx, cluster.through, place, (text) => ({ text: wantedKubeadmConfig(view, text) }));
  },
});

/** Writes the settings of cluster.yaml into the ClusterConfiguration `text`, and returns the new text. */
export function wantedKubeadmConfig(view: View, text: string): string {
  const { desired } = view;
  return withSettings(withRunningSettings(view, text), withExistingEtcd(kubeadmClusterOf(desired.config, desired)));
}
