import { expect } from 'vitest';
import { parse } from 'yaml';
import { olderKubernetesVersion } from '../../../lab/bundle/versions.ts';
import type { Lab } from '../../../lab/index.ts';
import { routeBetweenSubnets } from '../../../lab/routed-subnets.ts';
import { CONTROL_PLANES } from '../../e2e/ha-cluster.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from '../../e2e/harness.ts';
import { ended, startKeelson } from '../../e2e/keelson-process.ts';
import { LAB_KUBE_PROXY, LAB_KUBELET } from '../../e2e/nodes.ts';

/** The machine that replaces each control plane. */
export const SUCCESSORS = { 'cp-0': 'cp-3', 'cp-1': 'cp-4', 'cp-2': 'cp-5' } as const;

/** Makes bare machines in two routed subnets, and the file that `init` writes for three of them and a worker. The file gets only what lab machines need. */
export function createZones(): Promise<TestCluster> {
  return createTestCluster({
    name: 'zones',
    source: 'bundle',
    content: 'cluster',
    defaults: true,
    kubernetesVersion: olderKubernetesVersion,
    machines: [...CONTROL_PLANES, ...Object.values(SUCCESSORS), 'worker-0', 'router'].map((name) => ({ name })),
    config: async (file, lab) => {
      await routeBetweenSubnets(lab, 'router', ['cp-1', 'cp-3', 'cp-5', 'worker-0']);
      const { spec } = await fileOfInit(lab, file.spec.software.bundle);
      expect(spec.controlPlane).toEqual({ loadBalancer: { kind: 'local' } });
      file.spec = {
        ...spec,
        ssh: { ...spec.ssh, identityFile: lab.identityFile },
        kubelet: { ...spec.kubelet, ...LAB_KUBELET },
        kubeProxy: { ...spec.kubeProxy, ...LAB_KUBE_PROXY },
        kubeadm: { ignorePreflightErrors: ['SystemVerification'] },
      };
    },
  });
}

async function fileOfInit(lab: Lab, bundle: string): Promise<ClusterYaml> {
  const host = (name: string): string => `${name}=${lab.machine(name).address}`;
  const flags = [
    '--name=lab',
    `--kubernetes-version=${olderKubernetesVersion}`,
    '--source=bundle',
    `--bundle=${bundle}`,
    ...CONTROL_PLANES.map((name) => `--control-plane=${host(name)}`),
    `--worker=${host('worker-0')}`,
  ];
  return parse(ended(await startKeelson(['init', '-f', '-', ...flags], { cwd: lab.directory }).done, 0).stdout);
}
