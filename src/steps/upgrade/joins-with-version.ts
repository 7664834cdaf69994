import type { View } from '../../facts/types.ts';
import { parseVersion } from '../../model/version.ts';
import { asV1beta4, settingIn } from '../../render/cluster-configuration.ts';
import { withFields } from '../../render/fields.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { hasReached, type VersionChange } from '../../state/software/upgrade.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import { defineStep } from '../lib/types.ts';
import { hopParams, type StoredHop } from './hop.ts';

/**
 * Writes the new version to kubeadm's ConfigMap, because kubeadm joins a control plane with the version in that ConfigMap. This is needed when a lost control
 * plane is replaced during an upgrade: the new machine has only the programs of the new version.
 */
export const joinsWithVersion = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'joins-with-version',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  parse: hopParams,
  title: ({ to }) => `let new control planes join with Kubernetes ${to}`,
  reads: () => ['kube'],
  judge: (hop, view) =>
    isRecordedVersion(view, hop)
      ? { is: 'satisfied' }
      : {
          is: 'needed',
          changes: [{ summary: `set kubernetesVersion: ${hop.to} in ConfigMap kube-system/kubeadm-config` }],
        },
  apply: async ({ to }, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const place = { name: 'kubeadm-config', key: 'ClusterConfiguration' };
    await changeConfigMap(ctx, cluster.through, place, (text) => ({
      text: withFields(asV1beta4(text), [{ path: ['kubernetesVersion'], wanted: to }]),
    }));
  },
});

/** Whether kubeadm's ConfigMap names the new version or a later one. Also true while no API server answers. */
export function isRecordedVersion(view: View, hop: VersionChange): boolean {
  const text = liveCluster(view)?.kubeadmConfig ?? null;
  const told = text === null ? null : settingIn(text, ['kubernetesVersion']);
  return typeof told !== 'string' || parseVersion(told) === null || hasReached(told, hop);
}
