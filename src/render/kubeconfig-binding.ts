import type { KubeObject } from '../model/kube-object.ts';
import { grantsIn } from '../model/rbac.ts';

// The certificates of `keelson kubeconfig` belong to a random group, which one binding makes administrators. Binding another group revokes them all.
// The group's name has the id of the etcd cluster, which every restore changes. So a group that a backup brings back is never taken for the current one.

const apiGroup = 'rbac.authorization.k8s.io';

export const KUBECONFIG_BINDING = {
  apiVersion: `${apiGroup}/v1`,
  kind: 'ClusterRoleBinding',
  name: 'keelson:kubeconfigs',
} as const;

/** Returns the beginning of the names of the groups that are made while etcd has this cluster id. */
export function groupPrefix(etcdClusterId: string | null): string {
  return `${KUBECONFIG_BINDING.name}:${etcdClusterId ?? ''}:`;
}

export function isKubeconfigGroup(name: string): boolean {
  return name.startsWith(`${KUBECONFIG_BINDING.name}:`);
}

/** Returns the binding's group; undefined if it has none, or if the group is from before the last restore. */
export function currentGroup(binding: KubeObject, etcdClusterId: string | null): string | undefined {
  return grantsIn(binding)
    .map(({ subject }) => subject.name)
    .find((name) => name.startsWith(groupPrefix(etcdClusterId)));
}

export function kubeconfigBinding(group: string): KubeObject {
  const { name, ...kind } = KUBECONFIG_BINDING;
  return {
    ...kind,
    metadata: { name },
    roleRef: { apiGroup, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ apiGroup, kind: 'Group', name: group }],
  };
}
