import type { TestCluster } from '../e2e/harness.ts';
import { createNodes } from '../e2e/nodes.ts';
import { journey } from './journey.ts';
import { accessCase } from './nodes/access.ts';
import { addressCase, hostNameCase, wrongAddressesCase } from './nodes/addresses.ts';
import { configureCloud, noCloudCase, writeController } from './nodes/cloud.ts';
import { configureGroup, enterGroupCase, groupCases, prepareGroup, resetCase } from './nodes/groups.ts';
import { kubeletCases, policiesCase, registrationCase } from './nodes/kubelets.ts';
import { leavingCases } from './nodes/leaving.ts';
import { configureDualStack, newClusterCase } from './nodes/new-cluster.ts';
import { podFaultCases } from './nodes/pod-faults.ts';
import { renewalCase, settingsCase } from './nodes/settings.ts';
import { lostVaultCase } from './nodes/vault.ts';

// Three bare machines become a dual-stack cluster with a cloud provider. The control plane is also a worker, and the second worker is in a group.
// The second worker soon leaves, so most cases have an ordinary control plane and one worker.

async function create(): Promise<TestCluster> {
  const cluster = await createNodes({
    name: 'nodes',
    source: 'bundle',
    ipv6: true,
    machines: ['cp-0', 'worker-0', 'worker-1'].map((name) => ({ name })),
    config: (file, lab) => {
      const { spec } = file;
      spec.concurrency = { joins: 1 };
      spec.hosts[0].roles = ['control-plane', 'worker'];
      Object.assign(spec.hosts[1], { labels: { pool: 'a' }, zone: 'room-1' });
      configureDualStack(file, lab);
      configureCloud(file);
      configureGroup(file);
    },
  });
  writeController(cluster);
  await prepareGroup(cluster);
  return cluster;
}

// worker-0 enters the group after its last reboot, because the stand-in for the group's kernel module does not survive one.
journey(create, [
  { name: 'the cluster is bootstrapped', needed: true, run: (cluster) => cluster.install() },
  newClusterCase,
  ...groupCases,
  noCloudCase,
  ...leavingCases,
  lostVaultCase,
  registrationCase,
  settingsCase,
  accessCase,
  renewalCase,
  ...podFaultCases,
  ...kubeletCases,
  wrongAddressesCase,
  hostNameCase,
  enterGroupCase,
  policiesCase,
  addressCase,
  resetCase,
]);
