import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { factOf } from '../fact.ts';

/** Returns why other machines cannot reach this machine's pods, if an old subnet is the cause; otherwise null. */
export function formerSubnet(view: View, on: HostId): string | null {
  const there = [...(factOf(view, on, 'node')?.podSubnets ?? [])];
  const [first] = there;
  // No problem is reported while no API server answers, because keelson then cannot tell whether the Node exists.
  if (first === undefined || liveCluster(view) === null) return null;
  const node = liveNodeNamed(view, desiredNode(view, on).name);
  if (node === undefined) return `they have addresses of ${first}, and the node was deleted`;
  const wanted = subnetOf(view, on);
  const former = there.find((subnet) => subnet !== wanted);
  if (wanted === null) return null;
  if (former !== undefined) return `they have addresses of ${former}, and the node has ${wanted}`;
  // A Node that is made again may get the same subnet. flannel announces a node only when it starts.
  const isAnnounced = !view.desired.podNetwork.isFlannel || node.annotations[ANNOUNCED] !== undefined;
  return isAnnounced ? null : 'flannel has not announced the node since it was deleted';
}

const ANNOUNCED = 'flannel.alpha.coreos.com/backend-type';

/**
 * Returns the node's pod CIDR as flannel writes it, with the first usable address: `10.244.1.0/24` becomes `10.244.1.1/24`. Returns null when the node has no
 * IPv4 pod CIDR.
 */
export function subnetOf(view: View, on: HostId): string | null {
  const range = liveNodeNamed(view, desiredNode(view, on).name)?.podCidr ?? '';
  const [, begin, last, length] = /^(\d+\.\d+\.\d+\.)(\d+)(\/\d+)$/.exec(range) ?? [];
  return begin === undefined ? null : `${begin}${Number(last) + 1}${length}`;
}
