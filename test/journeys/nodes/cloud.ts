import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl, write } from '../commands.ts';
import type { Case } from '../journey.ts';
import { IMAGE, nodeOf, shOn } from './fixture.ts';
import { leaveGroup } from './groups.ts';

/** A stand-in for a cloud controller manager. It only removes the taint of new nodes. */
const CONTROLLER = `
apiVersion: v1
kind: Pod
metadata: { name: cloud-controller, namespace: kube-system }
spec:
  nodeName: cp-0
  hostNetwork: true
  terminationGracePeriodSeconds: 0
  tolerations: [{ operator: Exists }]
  volumes: [{ name: kubectl, hostPath: { path: /usr/local/bin/kubectl } }]
  serviceAccountName: node-controller
  containers:
    - name: controller
      image: ${IMAGE}
      volumeMounts: [{ name: kubectl, mountPath: /kubectl }]
      command: [sh, -c, "while sleep 4; do /kubectl taint nodes --all node.cloudprovider.kubernetes.io/uninitialized-; done"]
`;

export function configureCloud({ spec }: ClusterYaml): void {
  spec.cloudProvider = { external: true };
  spec.addons = ['./controller.yaml'];
}

export function writeController(cluster: TestCluster): void {
  write(cluster, 'controller.yaml', CONTROLLER);
}

/**
 * Later cases need ordinary nodes: a kubelet with a cloud provider reports no new address, and the controller's pod would stop a drain.
 * The assertions are soft, so that those cases still run if one fails.
 */
export const noCloudCase: Case = {
  name: 'the cluster gives up its cloud provider, and the control plane stops being a worker',
  needed: true,
  run: async (cluster) => {
    // The node is still in its group if a later case runs alone.
    leaveGroup(cluster);
    cluster.editConfig(({ spec }) => {
      Object.assign(spec, { cloudProvider: undefined, addons: undefined });
      spec.hosts[0].roles = ['control-plane'];
    });
    await ctl(cluster, '-n', 'kube-system', 'delete', 'pod', 'cloud-controller');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    const { taints } = (await nodeOf(cluster, 'cp-0')).spec;
    expect.soft(taints).toEqual([{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }]);
    for (const { name } of cluster.machines())
      expect.soft(await shOn(cluster, name, 'pgrep -ax kubelet'), name).not.toContain('--cloud-provider');
  },
};
