import type { KubeObject } from '../../model/kube-object.ts';

export const NAMESPACE = 'kube-system';
const RBAC = 'rbac.authorization.k8s.io';

/** Lets a pod run on every node, whatever its taints. */
export const EVERYWHERE = { nodeSelector: { 'kubernetes.io/os': 'linux' }, tolerations: [{ operator: 'Exists' }] };

export function namespaced(apiVersion: string, kind: string, name: string, fields: object = {}): KubeObject {
  return { apiVersion, kind, metadata: { name, namespace: NAMESPACE }, ...fields };
}

export function serviceAccount(name: string): KubeObject {
  return namespaced('v1', 'ServiceAccount', name);
}

export function clusterRole(name: string, rules: readonly object[], labels: Record<string, string> = {}): KubeObject {
  return { apiVersion: `${RBAC}/v1`, kind: 'ClusterRole', metadata: { name, labels }, rules };
}

/** Returns the binding that gives a role to a ServiceAccount of kube-system. */
export function binding(name: string, kind: 'Role' | 'ClusterRole', role: string, account: string): KubeObject {
  return {
    apiVersion: `${RBAC}/v1`,
    kind: `${kind}Binding`,
    metadata: kind === 'Role' ? { name, namespace: NAMESPACE } : { name },
    roleRef: { apiGroup: RBAC, kind, name: role },
    subjects: [{ kind: 'ServiceAccount', name: account, namespace: NAMESPACE }],
  };
}

/** Returns a Deployment or DaemonSet. `name` is also the value of its pods' label `k8s-app`, and the name of their ServiceAccount. */
export function workload(kind: 'Deployment' | 'DaemonSet', name: string, fields: object, pod: object): KubeObject {
  const labels = { 'k8s-app': name };
  const template = { metadata: { labels }, spec: { serviceAccountName: name, ...pod } };
  return namespaced('apps/v1', kind, name, { spec: { selector: { matchLabels: labels }, ...fields, template } });
}
