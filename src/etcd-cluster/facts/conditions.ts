import type { KubeObject } from '../../model/kube-object.ts';
import type { Conditions, WorkloadStatus } from '../../model/kube-shapes.ts';

/** Whether the member's pod is Ready and is not being deleted. Such a member serves requests, because the readiness probe makes a linearizable read. */
export function isReady(pod: KubeObject | undefined): boolean {
  return pod !== undefined && pod.metadata.deletionTimestamp === undefined && isTrue(pod, 'Ready');
}

/** Whether the controller has processed the latest settings of a StatefulSet. */
export function isObserved({ metadata, status }: KubeObject): boolean {
  return (status as WorkloadStatus | undefined)?.observedGeneration === metadata.generation;
}

/** Whether a pod runs the latest revision of its StatefulSet. */
export function hasLatest(set: KubeObject, pod: KubeObject | undefined): boolean {
  const { updateRevision } = (set.status ?? {}) as WorkloadStatus;
  if (!isObserved(set)) return false;
  return revisionOf(pod) === updateRevision;
}

/** Returns the StatefulSet revision from which the controller has created a pod. */
export function revisionOf(pod: KubeObject | undefined): string | undefined {
  return pod?.metadata.labels?.['controller-revision-hash'];
}

/** Whether a status condition of an object is `True`. A condition that was observed for an older generation does not count. */
export function isTrue({ status, metadata }: KubeObject, condition: string): boolean {
  const { conditions = [] } = (status ?? {}) as Conditions;
  return conditions.some(
    ({ type, status: is, observedGeneration }) =>
      type === condition &&
      is === 'True' &&
      (observedGeneration === undefined || observedGeneration === metadata.generation),
  );
}
