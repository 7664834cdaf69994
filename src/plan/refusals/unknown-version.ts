import { unsupportedVersion } from '../../config/fields/kubernetes-policy.ts';
import { refusal } from '../../model/finding.ts';
import { isFounded } from '../../ports/vault.ts';
import { isKnown } from '../../state/last-applied.ts';
import { versionChangeOf } from '../../state/upgrade.ts';
import type { PlanRefusal } from './types.ts';

/**
 * Refuses new machines in a renewal of certificates, if keelson does not know their Kubernetes version. A renewal accepts
 * every version in cluster.yaml, and applies the rest of the file too.
 */
export const unknownVersion: PlanRefusal = (view) => {
  const { renewal, machines, nodes, cluster, config } = view.desired;
  const { kubernetesVersion, allowUntestedVersion } = config.spec;
  const why = unsupportedVersion(kubernetesVersion, allowUntestedVersion === undefined ? 0 : 1);
  if (renewal === undefined || why === null) return [];
  // While an upgrade is pending, new workers wait for it.
  const waiting = versionChangeOf(view) === null ? [] : nodes.filter(({ role }) => role === 'worker');
  return machines
    .filter(({ id }) => !isFounded(cluster.phase) || !isKnown(view, id))
    .filter(({ id }) => !waiting.some(({ host }) => host === id))
    .map(({ id }) => ({
      ...refusal('config.kubernetes-version', `${id} would get Kubernetes ${kubernetesVersion}, which ${why}`, id),
      action: `Take ${id} out of cluster.yaml for the renewal, or use a keelson that supports this version.`,
    }));
};
