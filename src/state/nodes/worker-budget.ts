import { ZONE } from '../../desired/nodes.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { liveNodeNamed } from '../cluster-view.ts';
import { isInMaintenance } from './cordoned.ts';

/** Returns the workers that are unreachable, not Ready or cordoned, unless keelson itself has cordoned them. */
export function unavailableWorkers(view: View): readonly HostId[] {
  const down = view.desired.nodes.filter(({ role, name, host }) => {
    const node = role === 'worker' ? liveNodeNamed(view, name) : undefined;
    return node !== undefined && (!node.ready || node.unschedulable) && !isInMaintenance(view, host);
  });
  return [...view.desired.away.map(({ id }) => id), ...down.map(({ host }) => host)];
}

/**
 * Returns how many workers keelson may disturb at a time: `maxUnavailable` less the workers that are unavailable
 * anyway. The result is at least one, because a single broken worker must not keep all others from their updates. A
 * percentage is rounded down, as in Kubernetes.
 */
export function workersAtOnce(view: View): number {
  const { config, nodes, away } = view.desired;
  const { maxUnavailable = 1 } = config.spec.upgrade ?? {};
  const workers = (): number => nodes.filter(({ role }) => role === 'worker').length + away.length;
  const wanted =
    typeof maxUnavailable === 'number'
      ? maxUnavailable
      : Math.floor((workers() * Number.parseInt(maxUnavailable, 10)) / 100);
  return wanted <= 1
    ? 1
    : Math.max(1, Math.min(config.spec.concurrency.hosts, wanted - unavailableWorkers(view).length));
}

/** Returns a node's zone, from cluster.yaml or else from its label; empty when it has none. */
export function zoneOf(view: View, on: HostId): string {
  const node = view.desired.nodes.find(({ host }) => host === on);
  return node === undefined ? '' : (node.labels.get(ZONE) ?? liveNodeNamed(view, node.name)?.labels[ZONE] ?? '');
}
