import type { NodeFact, View } from '../facts/types.ts';
import { STATIC_PODS } from '../ports/commands/node/node-logs.ts';
import { isBootstrapped } from '../ports/vault.ts';

/**
 * Whether kubeadm has started to create a control plane on the machine, as its static pod manifests show. The load balancer's static pods do not count, because
 * keelson places them earlier.
 */
export function kubeadmBegan(state: NodeFact | null): boolean {
  return STATIC_PODS.some((name) => state?.manifests.has(name));
}

/**
 * Whether the cluster may have clients that a restart would disturb. This is true after etcd's bootstrap. It is also true throughout a rebuild from a backup,
 * because etcd will have been bootstrapped by the time that any component restarts.
 */
export function isInUse({ desired: { cluster } }: View): boolean {
  return isBootstrapped(cluster.phase) || cluster.seed !== null;
}

/** Whether the cluster has been complete at least once. If so, any missing part was lost later, and keelson repairs it instead of creating the cluster again. */
export function wasEverComplete({ desired, facts }: View): boolean {
  if (desired.config.spec.etcd.topology === 'stacked') return isBootstrapped(desired.cluster.phase);
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : null;
  return vault?.inventory?.hosts.some(({ roles }) => roles.includes('control-plane')) === true;
}
