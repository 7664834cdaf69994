import type { KubeStore } from './kube-store.ts';
import { type SimTaint, UNINITIALIZED } from './kubelet.ts';

/** Simulates a cloud controller manager, which removes the taint of new nodes. A ConfigMap of its name stands for its installation. */
export function initialiseNodes(store: KubeStore): void {
  const ref = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'cloud-controller' };
  if (store.find(ref) === undefined) return;
  for (const node of store.all('Node')) {
    const spec = node.spec as { taints?: readonly SimTaint[] };
    const taints = spec.taints?.filter(({ key }) => key !== UNINITIALIZED);
    if (taints?.length !== spec.taints?.length) store.put({ ...node, spec: { ...spec, taints } }, 'cloud-controller');
  }
}
