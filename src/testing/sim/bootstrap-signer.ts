import type { KubeStore } from './kube-store.ts';

const CLUSTER_INFO = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-public', name: 'cluster-info' } as const;

/** Removes the signatures of deleted bootstrap tokens from `cluster-info`, as the controller manager does. */
export function removeSignatures(store: KubeStore): void {
  const isOrphan = (key: string): boolean => {
    const name = key.replace(/^jws-kubeconfig-/, 'bootstrap-token-');
    return (
      name !== key && store.find({ apiVersion: 'v1', kind: 'Secret', namespace: 'kube-system', name }) === undefined
    );
  };
  const orphans = Object.keys(store.find(CLUSTER_INFO)?.data ?? {}).filter(isOrphan);
  if (orphans.length > 0)
    store.mergePatch(CLUSTER_INFO, { data: Object.fromEntries(orphans.map((key) => [key, null])) });
}
