import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { clusterOf, nodeFactOf, nodeOf } from './cluster-view.ts';
import { factOf } from './fact.ts';

/** Returns why other machines cannot reach this machine's pods, if an old subnet is the cause; otherwise null. */
export function formerSubnet(view: View, on: HostId): string | null {
  const there = [...(factOf(view, on, 'node')?.podSubnets ?? [])];
  const [first] = there;
  // No problem is reported while no API server answers, because keelson then cannot tell whether the Node exists.
  if (first === undefined || clusterOf(view) === null) return null;
  if (nodeFactOf(view, nodeOf(view, on).name) === undefined)
    return `they have addresses of ${first}, and the node was deleted`;
  const wanted = subnetOf(view, on);
  const former = there.find((subnet) => subnet !== wanted);
  if (wanted === null || former === undefined) return null;
  return `they have addresses of ${former}, and the node has ${wanted}`;
}

/**
 * Returns the node's pod CIDR as flannel writes it, with the first usable address: `10.244.1.0/24` becomes `10.244.1.1/24`. Returns null when the node has no
 * IPv4 pod CIDR.
 */
export function subnetOf(view: View, on: HostId): string | null {
  const range = nodeFactOf(view, nodeOf(view, on).name)?.podCidr ?? '';
  const [, begin, last, length] = /^(\d+\.\d+\.\d+\.)(\d+)(\/\d+)$/.exec(range) ?? [];
  return begin === undefined ? null : `${begin}${Number(last) + 1}${length}`;
}
