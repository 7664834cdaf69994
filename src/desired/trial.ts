import type { ClusterConfig } from '../config/schema.ts';
import { minorOf } from '../model/version.ts';
import type { VaultState } from '../ports/vault.ts';
import type { Trial } from '../render/trial.ts';

/** Returns the trial that cluster.yaml asks for. The field may stay in the file when `kubernetesVersion` has caught up with it, and then means nothing. */
export function configuredTrial({ spec: { kubernetesVersion: from, upgrade } }: ClusterConfig): Trial | undefined {
  const to = upgrade?.trial;
  return to !== undefined && minorOf(to) > minorOf(from) ? { from, to } : undefined;
}

/** Returns the trial that the control planes must run now. A trial begins only when the cluster exists, and has the version of cluster.yaml. */
export function trialOf(config: ClusterConfig, vault: VaultState): Trial | undefined {
  const trial = configuredTrial(config);
  return vault.is !== 'absent' && vault.inventory?.kubernetesVersion === trial?.from ? trial : undefined;
}
