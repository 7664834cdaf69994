import { expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { CLUSTER_HOSTS, controlPlaneNode, kubeFacts, runningCluster } from '../../testing/views/nodes.ts';
import { openVault, scene } from '../../testing/views/scene.ts';
import { isControlPlane } from './control-plane.ts';

it('is known by its machine when its manifests are gone and no API server answers', () => {
  const silent = { is: 'failed', message: 'connection refused' } as const;
  const node = { ...controlPlaneNode, manifests: new Set(['etcd']), kubeconfigs: new Set(['kubelet']) };
  const told = (machineId: string): boolean => {
    const hosts = CLUSTER_HOSTS.map(({ name, address, role }) => ({ name, address, machineId, roles: [role] }));
    const facts = runningCluster({
      kube: kubeFacts({ servers: { 'cp-0': silent, 'cp-1': silent, 'cp-2': silent } }),
      vault: openVault('handed-over', { inventory: { hosts } }),
      facts: { 'cp-0': { node } },
    });
    return isControlPlane(scene(facts).view, hostId('cp-0'));
  };
  expect(told('machine-0')).toBe(true);
  expect(told('another machine')).toBe(false);
});
