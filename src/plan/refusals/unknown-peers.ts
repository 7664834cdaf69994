import { paths } from '../../desired/paths.ts';
import { inventoryIn } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { list } from '../../model/text.ts';
import { recordedHosts } from '../../ports/vault.ts';
import { keepalivedPeers } from '../../render/keepalived.ts';
import { balances } from '../../steps/load-balancer/load-balancer-leave.ts';
import type { PlanRefusal } from './types.ts';

/**
 * Refuses while keepalived has a peer that keelson does not know. This happens when an interrupted run added a machine, and the machine was removed from
 * cluster.yaml before an apply recorded it. keelson would remove the peer from the other machines' lists, and two machines would then hold the virtual IP at
 * once.
 */
export const unknownPeers: PlanRefusal = ({ desired, facts }) => {
  const { loadBalancer, machines, leaving } = desired;
  if (loadBalancer?.kind !== 'haproxy-keepalived') return abandoned({ desired, facts });
  const known = new Set([...machines, ...leaving].map(({ address }) => address));
  const found = loadBalancer.hosts.flatMap(({ host }) => {
    const files = facts.hosts.get(host)?.files;
    const text = files?.is === 'known' ? files.value.text.get(paths.keepalivedConfig) : undefined;
    return keepalivedPeers(text ?? '')
      .filter((address) => !known.has(address))
      .map((address) => ({ host, address }));
  });
  const [first] = found;
  if (first === undefined) return abandoned({ desired, facts });
  const { host, address } = first;
  const message = `${host} shares the virtual IP with ${address}, which cluster.yaml does not list`;
  return [refusal('load-balancer.unknown-peer', message, host)];
};

/**
 * Refuses to move the load balancer to other machines before the first apply, or the one after a restore, has finished. keelson clears the former machines only
 * in a complete cluster, so they would hold the virtual IP beside the new ones.
 */
function abandoned(view: View): Finding[] {
  const { desired, facts } = view;
  if (desired.loadBalancer === null || inventoryIn(view) !== undefined) return [];
  const former = desired.machines.find(({ id }) => balances(view, id) && !isBalancer(view, id));
  if (former !== undefined) return [stillBalances(former.id)];
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : {};
  const begun = recordedHosts(vault).filter(({ roles }) => roles.includes('load-balancer'));
  if (begun.length === 0 || begun.some(({ name }) => desired.machines.some(({ id }) => id === name))) return [];
  const names = list(begun.map(({ name }) => name));
  const message = `${names}, which cluster.yaml no longer lists, may hold the virtual IP, and cannot leave before an apply has finished`;
  const action = `Add ${names} to cluster.yaml again, and run keelson apply. Afterwards you can change the load balancer. If a machine is gone for good, list a new one under its name.`;
  return [{ ...refusal('load-balancer.unknown-peer', message), action }];
}

function isBalancer({ desired: { loadBalancer } }: View, on: HostId): boolean {
  return loadBalancer?.kind === 'haproxy-keepalived' && loadBalancer.hosts.some(({ host }) => host === on);
}

function stillBalances(host: HostId): Finding {
  const message = `${host} runs the former load balancer, which cannot move before an apply has finished`;
  const action = 'Take back the change of spec.controlPlane.loadBalancer, and run keelson apply.';
  return { ...refusal('load-balancer.unknown-peer', message, host), action };
}
