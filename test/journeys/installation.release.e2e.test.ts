import { expect } from 'vitest';
import type { TestCluster } from '../e2e/harness.ts';
import { createNodes, kubectl } from '../e2e/nodes.ts';
import { disk } from '../e2e/power-cut.ts';
import { busyPortCase, missingImageCase, refusePulls, wrongFlagCase } from './installation/control-plane.ts';
import { lostTokenCase, oldSecretsCase } from './installation/join.ts';
import { leftoversCase } from './installation/leftovers.ts';
import { configureNetwork, networkImageCase, otherSubnetCase, writeWrongNetwork } from './installation/pod-network.ts';
import { cutAfterImportCase, cutAfterInitCase, cutAfterJoinCase, cutInInitCase } from './installation/power-cuts.ts';
import { journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';

// One installation on bare machines meets one obstacle after another, and each `apply` goes on where the last one has ended. Each error names the machine, the
// step, the cause in the words of the component that knows it, and what to do.
// The assertions about an error are soft: the later cases need only the failure, so they still run if its words are wrong.

async function create(): Promise<TestCluster> {
  const cluster = await createNodes({
    name: 'installation',
    source: 'bundle',
    machines: [{ name: 'cp-0', disk }, { name: 'worker-0' }],
    config: async (file, lab) => {
      configureNetwork(file);
      await Promise.all(lab.machines().map(refusePulls));
    },
  });
  writeWrongNetwork(cluster);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  return cluster;
}

// The order is that of an installation's steps. kubeadm checks ports only until it has written its files, so the busy port comes before the cut in its init.
journey(create, [
  leftoversCase,
  cutAfterImportCase,
  missingImageCase,
  busyPortCase,
  cutInInitCase,
  wrongFlagCase,
  cutAfterInitCase,
  lostTokenCase,
  networkImageCase,
  otherSubnetCase,
  {
    name: 'the next apply finishes the installation, once the last cause is gone',
    needed: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
      const rollout = ['-n', 'kube-system', 'rollout', 'status', 'deployment/coredns', '--timeout=180s'];
      await kubectl(cluster.machine('cp-0'), ...rollout);
      expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
      await becomesHealthy(cluster);
    },
  },
  cutAfterJoinCase,
  oldSecretsCase,
]);
