import type { KubeObject } from '../model/kube-object.ts';
import type { WorkloadShape } from '../model/kube-shapes.ts';
import type { KubeWorkloadFact } from './types.ts';

/** Returns the pod counts of a DaemonSet or Deployment, as a list with one fact. The list is empty for other kinds, and until the controller has seen the object. */
export function workloadFact(object: KubeObject): readonly KubeWorkloadFact[] {
  const { kind, metadata } = object;
  const { spec = {}, status = {} } = object as KubeObject & WorkloadShape;
  if (status.observedGeneration === undefined) return [];
  const { namespace = 'default', name } = metadata;
  const place = { kind, namespace, name };
  if (kind === 'DaemonSet')
    return [{ ...place, wanted: status.desiredNumberScheduled ?? 0, ready: status.numberReady ?? 0 }];
  if (kind === 'Deployment') return [{ ...place, wanted: spec.replicas ?? 1, ready: status.readyReplicas ?? 0 }];
  return [];
}

export function hasAllPods(object: KubeObject): boolean {
  return workloadFact(object).some(({ wanted, ready }) => ready >= wanted);
}
