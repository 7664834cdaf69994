import type { KubeObject } from '../../model/kube-object.ts';
import { POD_SECURITY } from '../../render/rights.ts';
import type { KubeStore } from './kube-store.ts';

/** Returns the API server's warnings for a namespace that gets a level which its pods violate. Of the rules of `baseline`, only that for host paths is known. */
export function podSecurityWarnings(store: KubeStore, { kind, metadata }: KubeObject): readonly string[] {
  const level = metadata.labels?.[POD_SECURITY] ?? 'privileged';
  if (kind !== 'Namespace' || level === 'privileged') return [];
  const violating = store
    .all('Pod')
    .filter((pod) => pod.metadata.namespace === metadata.name && JSON.stringify(pod.spec).includes('"hostPath"'));
  if (violating.length === 0) return [];
  return [
    `existing pods in namespace "${metadata.name}" violate the new PodSecurity enforce level "${level}:latest"`,
    ...violating.map((pod) => `${pod.metadata.name}: hostPath volumes`),
  ];
}
