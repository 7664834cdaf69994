import type { View } from '../../facts/types.ts';
import { liveCluster } from '../cluster-view.ts';
import { endpointChange, isOnMachines } from './endpoint-change.ts';
import { isFlannelBehind, isFlannelOutdated } from './flannel-address.ts';
import { presentNodes } from './network-change.ts';

// A restore brings back objects that name the endpoint of the backup's time. The machines keep the present one.

/** Whether the control planes use the endpoint of cluster.yaml, while kube-proxy or the pod network may still have an older one. */
export function objectsMayLag(view: View): boolean {
  return endpointChange(view) !== null && isOnMachines(view);
}

/**
 * Whether the cluster's objects must get the endpoint before any other work. This is so if kubeadm's ConfigMaps are older than the machines. It is also so if
 * a node needs a new flannel pod, which would crash with a dead endpoint.
 */
export function hasOutdatedObjects(view: View): boolean {
  if (liveCluster(view) === null || view.desired.cluster.seed !== null || !objectsMayLag(view)) return false;
  if (endpointChange(view) === 'wanted') return true;
  return isFlannelOutdated(view) && presentNodes(view).some(({ host }) => isFlannelBehind(view, host));
}
