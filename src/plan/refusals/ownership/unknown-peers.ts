import { paths } from '../../../desired/paths.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import { refusal } from '../../../model/finding.ts';
import { keepalivedPeers } from '../../../render/keepalived.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { movesIn } from '../../../state/network/relocation.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses while keepalived has a peer that keelson does not know. This happens when an interrupted run added a machine, and the machine was removed from
 * cluster.yaml before an apply recorded it. keelson would remove the peer from the other machines' lists, and two machines would then hold the virtual IP at
 * once.
 */
export const unknownPeers: PlanRefusal = (view) => {
  const { desired, facts } = view;
  const { loadBalancer, machines, leaving } = desired;
  if (loadBalancer?.kind !== 'haproxy-keepalived') return [];
  const known = new Set([...machines, ...leaving].map(({ address }) => address));
  for (const old of movesIn(view).flatMap(({ from }) => from)) known.add(old);
  // A machine may be lost in the middle of its move.
  for (const { name, movedFrom = [] } of appliedInventory(view)?.hosts ?? [])
    if (leaving.some(({ host }) => host === name)) for (const old of movedFrom) known.add(old);
  const found = loadBalancer.hosts.flatMap(({ host }) => {
    const text = factIfKnown(facts, host, 'files')?.text.get(paths.keepalivedConfig);
    return keepalivedPeers(text ?? '')
      .filter((address) => !known.has(address))
      .map((address) => ({ host, address }));
  });
  const [first] = found;
  if (first === undefined) return [];
  const { host, address } = first;
  const message = `${host} shares the virtual IP with ${address}, which cluster.yaml does not list`;
  return [refusal('load-balancer.unknown-peer', message, host)];
};
