import { createTestCluster, hostsOf, type TestCluster } from '../e2e/harness.ts';
import { ofAll, type Tree } from '../e2e/machine-state.ts';
import { lookAt } from '../e2e/reset-aftermath.ts';
import { certificateCases, configureCertificates } from './etcd/certificates.ts';
import { driftCases } from './etcd/drift.ts';
import { installationCases } from './etcd/installation.ts';
import { memberCases } from './etcd/members.ts';
import { resetCases } from './etcd/reset.ts';
import { etcdJourney } from './journey.ts';

// Three bare machines become an etcd without Kubernetes. Two more machines wait for the changes of members.

let bare: Readonly<Record<string, Tree>>;

async function create(): Promise<TestCluster> {
  const cluster = await createTestCluster({
    name: 'journey-etcd',
    source: 'bundle',
    machines: [0, 1, 2, 3, 4].map((n) => ({ name: `etcd-${n}` })),
    config: (file) => {
      file.spec.hosts = file.spec.hosts.slice(0, 3);
      configureCertificates(file);
    },
  });
  bare = await ofAll(hostsOf(cluster), lookAt);
  return cluster;
}

// The changes of members come last, because all other cases expect etcd-0, etcd-1 and etcd-2.
etcdJourney(create, [
  ...installationCases,
  ...certificateCases,
  ...resetCases(() => bare),
  ...driftCases,
  ...memberCases,
]);
