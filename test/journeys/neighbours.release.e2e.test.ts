import type { TestCluster } from '../e2e/harness.ts';
import { createNodes, withVirtualIp } from '../e2e/nodes.ts';
import { journey } from './journey.ts';
import { companyImageCase, useCompanyImage } from './neighbours/company-image.ts';
import { foreignBalancerCases } from './neighbours/load-balancer.ts';
import { otherClusterCase } from './neighbours/other-cluster.ts';
import { sharedMachineCases, shareMachines } from './neighbours/shared-machines.ts';

// A member of etcd, a control plane and a worker share their machines and their network with others. keelson names what it has not made, and leaves it alone.

async function create(): Promise<TestCluster> {
  const cluster = await createNodes({
    name: 'neighbours',
    machines: ['etcd-0', 'cp-0', 'worker-0'].map((name) => ({ name })),
    config: (file, lab) => {
      withVirtualIp(file, lab);
    },
  });
  await Promise.all(cluster.machines().map(useCompanyImage));
  await shareMachines(cluster);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  return cluster;
}

journey(create, [
  ...foreignBalancerCases,
  { name: 'the cluster is bootstrapped', needed: true, run: (cluster) => cluster.install() },
  companyImageCase,
  otherClusterCase,
  ...sharedMachineCases,
]);
