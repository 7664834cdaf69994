import { APPLIED } from '../../desired/network.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { networkChange } from './network-change.ts';

/** The command after which flannel on every node has read all Nodes again. */
export const RESTART_FLANNEL = 'kubectl -n kube-flannel delete pod -l app=flannel';

/** Returns the annotation in which flannel announces a node's address of this one's IP family. */
export function flannelAnnotation(address: string): string {
  return `flannel.alpha.coreos.com/public-ip${address.includes(':') ? 'v6' : ''}`;
}

/**
 * Returns a node's flannel annotation `public-ip` or `public-ipv6`: the address to which other nodes send its pod traffic. flannel updates the annotation only at startup.
 * Returns undefined if an administrator has set that annotation's `-overwrite`.
 */
export function flannelAddress(view: View, on: HostId): string | undefined {
  if (!view.desired.podNetwork.isFlannel) return undefined;
  const { name, address } = desiredNode(view, on);
  const [key, annotations] = [flannelAnnotation(address), liveNodeNamed(view, name)?.annotations ?? {}];
  return `${key}-overwrite` in annotations ? undefined : annotations[key];
}

/** Whether the node's flannel announces another address than that of cluster.yaml. */
export function isFlannelBehind(view: View, on: HostId): boolean {
  const { address } = desiredNode(view, on);
  return (flannelAddress(view, on) ?? address) !== address;
}

/** Whether flannel's DaemonSet, which names the endpoint, differs from cluster.yaml. */
export function isFlannelOutdated(view: View): boolean {
  const { podNetwork, network } = view.desired;
  const wanted = network.find(({ object }) => object.kind === 'DaemonSet')?.object;
  if (!podNetwork.isFlannel || wanted === undefined || networkChange(view) !== null) return false;
  return liveCluster(view)?.applied.get(keyOf(wanted)) !== wanted.metadata.annotations?.[APPLIED];
}
