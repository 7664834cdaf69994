import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { desiredNode, liveNodeNamed } from '../cluster-view.ts';
import { AWAITED, awaitedIn } from './awaited-pods.ts';

/**
 * The annotation on a node that keelson has cordoned. It lists the changes that keelson has made to the node. keelson
 * undoes only these changes, so a cordon by somebody else is kept.
 */
export const LEAVING = 'keelson.dev/leaving';
export type LeavingMark = 'unschedulable' | 'out-of-service';

export function leavingMarks(annotations: Readonly<Record<string, string>>): readonly string[] {
  return (annotations[LEAVING] ?? '').split(',').filter((mark) => mark !== '');
}

/** Whether keelson has begun to drain, upgrade or reboot the machine's node, and has yet to uncordon the node or to wait until its pods are ready. */
export function isInMaintenance(view: View, on: HostId): boolean {
  const node = view.desired.nodes.find(({ host }) => host === on);
  const { annotations = {} } = (node === undefined ? undefined : liveNodeNamed(view, node.name)) ?? {};
  return annotations[LEAVING] !== undefined || annotations[AWAITED] !== undefined;
}

/** Whether keelson has begun to change the node's kubelet settings, labels or taints, and has not yet seen its workloads become ready again. */
export function isClosedForKubelet(view: View, on: HostId): boolean {
  return awaitedIn(liveNodeNamed(view, desiredNode(view, on).name)?.annotations ?? {}).some(
    (one) => one.purpose === 'kubelet',
  );
}
