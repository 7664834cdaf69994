import { networkManifests } from '../../desired/network.ts';
import type { Node } from '../../desired/nodes.ts';
import { podNetworkName, type ReleaseName, releaseIn } from '../../desired/pod-network.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { isKnown, lastApplied } from '../last-applied.ts';

/** While one pod network replaces another, the vault records both names with this between them. Either may then be on the machines. */
export const REPLACED_BY = ', being replaced by ';

/** The annotation of a Node that names the pod network for which keelson has cleared the machine. That network is installed only after all nodes have it. */
export const CLEARED_FOR = 'keelson.dev/cleared-for-network';

/** A difference between the recorded pod network and that of cluster.yaml. `from` and `to` are the names of `podNetworkName`. */
export interface NetworkChange {
  from: string;
  to: string;
  /** The old network's release, if it is a chart. */
  release: ReleaseName | null;
  /** The old network's name for people, and for `--remove`. */
  name: string;
  /** The networks of a replacement that has begun; otherwise empty. */
  begun: readonly string[];
  /** Set if a restore has brought the old network back. That counts as a replacement that has begun, although the vault has no record of it yet. */
  isBack?: true;
}

/** Returns the pending replacement of the pod network; null if there is none. A reverted edit turns an unfinished replacement around. */
export function networkChange(view: View): NetworkChange | null {
  const recorded = lastApplied(view)?.cni.split(REPLACED_BY) ?? [];
  const to = podNetworkName(view.desired.config);
  const edited = recorded.find((name) => name !== to);
  const from = edited ?? liveCluster(view)?.formerNetwork;
  if (from === undefined || view.desired.nodes.length === 0) return null;
  // A pod network that the user has installed with helm can be handed over to keelson.
  const isInstalled = view.desired.releases.some(
    ({ id, isPodNetwork }) => isPodNetwork && liveCluster(view)?.releases?.get(id)?.revisions.length,
  );
  if (from === 'none' && isInstalled) return null;
  const release = releaseIn(from);
  const change = { from, to, release, name: release?.name ?? from };
  if (edited === undefined) return { ...change, begun: [from, to], isBack: true };
  return { ...change, begun: recorded.length > 1 ? recorded : [] };
}

/** Returns the nodes that take part in a replacement. Machines join and leave after it. */
export function presentNodes(view: View): readonly Node[] {
  return view.desired.nodes.filter(({ host, name }) => isKnown(view, host) && liveNodeNamed(view, name) !== undefined);
}

/** Whether the old pod network has yet to be removed from the machine. */
export function hasOldNetwork(view: View, on: HostId): boolean {
  const change = networkChange(view);
  if (change === null) return false;
  return (
    change.begun.length === 0 || liveNodeNamed(view, desiredNode(view, on).name)?.annotations[CLEARED_FOR] !== change.to
  );
}

/** Whether cluster.yaml names Cilium, as a chart or as manifests. */
export function wantsCilium({ desired }: View): boolean {
  return networkManifests(desired).some(({ object }) => object.metadata.name === 'cilium-config');
}
