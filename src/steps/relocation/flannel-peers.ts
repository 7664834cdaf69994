import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { World } from '../../ports/world.ts';
import { clusterOf, nodeFactOf, nodeOf } from '../../state/cluster-view.ts';
import type { Change } from '../lib/types.ts';

/** flannel describes a node's tunnel in JSON, in one annotation for each IP family. */
const TUNNELS = ['flannel.alpha.coreos.com/backend-data', 'flannel.alpha.coreos.com/backend-v6-data'];

/** The kubelet and flannel write to a moved Node too, so a patch may conflict. */
const ATTEMPTS = 5;

/** Returns the change that `notifyFlannelPeers` makes. Only a dual-stack node needs it. */
export function flannelPeerChanges(view: View, on: HostId): readonly Change[] {
  const annotations = nodeFactOf(view, nodeOf(view, on).name)?.annotations ?? {};
  const isDualStack = view.desired.podNetwork.isFlannel && TUNNELS.every((key) => key in annotations);
  return isDualStack ? [{ summary: 'annotate the Node, so that flannel on the other nodes reads it again' }] : [];
}

/**
 * Makes flannel on the other nodes notice a dual-stack node's new address. flannel ignores an update of a Node unless both IP families have changed
 * (`handleUpdateLeaseEvent`), and a move changes only one. So keelson puts a space before the JSON of both, which does not change its meaning. If the node's
 * flannel already has the new address, this patch is the update. Otherwise its next start removes the spaces and writes the address, in one patch.
 *
 * A refusal is no error, because a webhook may itself wait for the pod network. The pod test at the end of `apply` finds lost routes, and names their repair.
 */
export async function notifyFlannelPeers(world: World, view: View, on: HostId): Promise<void> {
  const cluster = clusterOf(view);
  if (cluster === null || flannelPeerChanges(view, on).length === 0) return;
  const call = { on: cluster.through, signal: world.signal };
  const ref = { apiVersion: 'v1', kind: 'Node', name: nodeOf(view, on).name };
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const got = await world.kube.get(call, ref);
    if (got.is !== 'ok') return;
    const { annotations: current = {}, resourceVersion } = got.object.metadata;
    const tunnels = Object.entries(current).filter(([key]) => TUNNELS.includes(key));
    const annotations = Object.fromEntries(tunnels.map(([key, json]) => [key, ` ${json}`]));
    const patched = await world.kube.mergePatch(call, ref, { metadata: { resourceVersion, annotations } });
    if (patched.is !== 'conflict') return;
  }
}
