import { nodeProblemDetectorImage } from '../../../lab/ecosystem/node-problem-detector.ts';
import { addImage } from '../../../lab/extra-images.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { createNodes } from '../../e2e/nodes.ts';
import { LONG_LEASES, TIMEOUTS } from '../emulated/patience.ts';

// Each cluster has one machine with its own kernel. Two such machines would overload a computer with two CPUs.

/** Makes a control plane that is also the worker. It has its own kernel, and none of the containers' settings. */
export async function createNode(): Promise<TestCluster> {
  const detector = await nodeProblemDetectorImage();
  return createNodes({
    name: 'real-kernel',
    machines: [{ name: 'cp-0', kernel: 'own' }],
    config: async ({ spec }, lab) => {
      await addImage([lab.machine('cp-0')], detector);
      delete spec.kubelet;
      delete spec.kubeadm;
      spec.kubeProxy = { mode: 'ipvs' };
      spec.addons = ['node-problem-detector'];
      spec.timeouts = TIMEOUTS;
      spec.controlPlane = LONG_LEASES;
      spec.hosts[0].roles.push('worker');
    },
  });
}

/** Makes a member of an external etcd with its own kernel, and a container that is control plane and worker. */
export function createMember(): Promise<TestCluster> {
  return createNodes({
    name: 'real-kernel',
    machines: [{ name: 'etcd-0', kernel: 'own', oneCpu: true }, { name: 'cp-0' }],
    config: ({ spec }) => {
      spec.timeouts = TIMEOUTS;
      spec.controlPlane = LONG_LEASES;
      spec.hosts[1].roles.push('worker');
    },
  });
}
