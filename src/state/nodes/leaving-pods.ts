import type { KubePodFact, View } from '../../facts/types.ts';
import type { PlacedPod } from '../../facts/upgrade/types.ts';

/**
 * Whether a drain waits for the pod, by the same rules as in kubectl. A drain does not wait for a pod of a DaemonSet, which would be created again at once, nor
 * for a static pod, which only the kubelet can stop. A completed pod uses no resources, and is removed with the node.
 */
export function mustLeave(pod: KubePodFact): boolean {
  return !pod.mirror && !pod.ended && pod.controller !== 'DaemonSet';
}

/** Whether the pod is lost with the node, because no controller would create it again. */
export function hasNoController(pod: KubePodFact): boolean {
  return mustLeave(pod) && pod.controller === null && pod.endsBy === null;
}

/** The reason for a drain. It decides what happens to a pod without a controller. */
export type DrainPurpose = 'removal' | 'upgrade' | 'reboot' | 'rebuild' | 'kubelet';

/** Whether `spec.upgrade.accept` names this PodDisruptionBudget or pod. */
export function isAccepted({ desired }: View, { namespace, name }: { namespace: string; name: string }): boolean {
  return (desired.config.spec.upgrade?.accept ?? []).some((pattern) =>
    new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll(/\*+/g, '[^/]*')}$`).test(`${namespace}/${name}`),
  );
}

/**
 * Whether a pod without a controller stays on its node during a drain.
 * - For a reboot or a rebuild, the pod stays, because it starts again with the machine.
 * - For a kubelet restart, the pod stays, because it keeps running.
 * - For an upgrade, which replaces the kubelet, the pod stays only if `spec.upgrade.accept` lists it.
 * Exception: if `spec.upgrade.accept` lists a pod whose `restartPolicy` is not `Always`, the drain waits for that pod to complete.
 */
export function stays(view: View, purpose: DrainPurpose, pod: PlacedPod): boolean {
  if (purpose === 'removal' || !hasNoController(pod)) return false;
  return isAccepted(view, pod) ? pod.completes !== true : purpose !== 'upgrade';
}

/** Whether a pod's replacement might be able to run only on the same node. StatefulSets and operators often pin their pods to a node. */
export function mayBeBound({ controller, mayBePinned }: PlacedPod): boolean {
  return mayBePinned === true || (controller !== 'ReplicaSet' && controller !== 'Job');
}

/** The longest time that a working kubelet needs to stop a pod after the pod's grace period. */
const LATE_MS = 60_000;

/** Whether a working kubelet would have stopped the pod long ago. */
export function isOverdue(pod: KubePodFact, now: Date): boolean {
  return pod.endsBy !== null && msUntilOverdue(pod, now) < 0;
}

/** Returns the time that a deleted pod may still take to stop; 0 for any other pod. */
export function msUntilOverdue({ endsBy }: KubePodFact, now: Date): number {
  return endsBy === null ? 0 : Date.parse(endsBy) + LATE_MS - now.getTime();
}

export function podName({ namespace, name }: KubePodFact): string {
  return `${namespace}/${name}`;
}

/** Returns a list of names as text, for example `a, b, c and 4 more`. */
export function listed(names: readonly string[], most = 3): string {
  const shown = names.slice(0, most).join(', ');
  return names.length > most ? `${shown} and ${names.length - most} more` : shown;
}
