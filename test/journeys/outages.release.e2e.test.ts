import { createNodes } from '../e2e/nodes.ts';
import { journey } from './journey.ts';
import { expiryCase, renewalCase } from './outages/certificates.ts';
import { lostDataCase } from './outages/data.ts';
import { returningDiskCase } from './outages/returning-disk.ts';
import { configureGracePeriod, workerCases } from './outages/worker.ts';

// The only control plane has a stacked etcd and one worker. The cluster loses a Node, a machine, its certificates, its vault and its data.

const create = () =>
  createNodes({
    name: 'outages',
    machines: ['cp-0', 'worker-0'].map((name) => ({ name })),
    config: configureGracePeriod,
  });

// The cases that stop the control plane come last, so that their failure does not cost the others.
journey(create, [
  { name: 'the cluster is bootstrapped', needed: true, run: (cluster) => cluster.install() },
  renewalCase,
  ...workerCases,
  expiryCase,
  lostDataCase,
  returningDiskCase,
]);
