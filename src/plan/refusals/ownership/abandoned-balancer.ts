import { idleBalancerHosts } from '../../../config/rules/new-cluster.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { type HostId, hostId } from '../../../model/ids.ts';
import { joinWords } from '../../../model/text.ts';
import { recordedHosts } from '../../../ports/vault.ts';
import { runsBalancer } from '../../../steps/load-balancer/load-balancer-leave.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses to move the load balancer to other machines before the first apply (or the apply after a restore) has finished. Until then, keelson does not remove
 * the load balancer from the old machines. So the old and the new machines would both hold the virtual IP.
 */
export const abandonedBalancer: PlanRefusal = (view) => {
  const { desired, facts } = view;
  if (desired.loadBalancer === null || appliedInventory(view) !== undefined) return [];
  const former = desired.machines.find(({ id }) => runsBalancer(view, id) && !isBalancer(view, id));
  if (former !== undefined) return [stillBalances(former.id)];
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : {};
  const begun = recordedHosts(vault).filter(({ roles }) => roles.includes('load-balancer'));
  if (begun.length === 0 || begun.some(({ name }) => desired.machines.some(({ id }) => id === name))) return [];
  const names = joinWords(begun.map(({ name }) => name));
  const message = `${names}, which cluster.yaml no longer lists, may hold the virtual IP, and cannot leave before an apply has finished`;
  const action = `Put ${names} back into cluster.yaml, and run keelson apply. Afterwards you can change the load balancer. If a machine is permanently lost, list a new one under its name.`;
  return [{ ...refusal('load-balancer.unknown-peer', message), action }];
};

/** Refuses load balancer machines in a new cluster with local load balancers, if it has a vault already. Before that, opening cluster.yaml refuses them. */
export const idleBalancers: PlanRefusal = ({ desired: { cluster, config } }) =>
  (cluster.phase === 'new' ? idleBalancerHosts(config) : []).map(({ name, message }) => ({
    ...refusal('change.load-balancer', `${name} ${message}`, hostId(name)),
    action: `Remove ${name} from cluster.yaml, or give it the role worker.`,
  }));

function isBalancer({ desired: { loadBalancer } }: View, on: HostId): boolean {
  return loadBalancer?.kind === 'haproxy-keepalived' && loadBalancer.hosts.some(({ host }) => host === on);
}

function stillBalances(host: HostId): Finding {
  const message = `${host} runs the old load balancer, which cannot move before an apply has finished`;
  const action = 'Revert the change to spec.controlPlane.loadBalancer, and run keelson apply.';
  return { ...refusal('load-balancer.unknown-peer', message, host), action };
}
