import { join } from 'node:path';
import { expect } from 'vitest';
import { expectFailover, expectHighlyAvailable } from '../e2e/ha-cases.ts';
import { CONTROL_PLANES, createHaNodes, watchHaCluster } from '../e2e/ha-cluster.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { ended, KILLED } from '../e2e/keelson-process.ts';
import { applyKilledAt } from '../e2e/killed-apply.ts';
import { kubectl } from '../e2e/nodes.ts';
import { type Bare, expectBare, lookAtBare } from '../e2e/reset-aftermath.ts';
import { expectWorkload } from '../e2e/workload.ts';
import { journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';

// Four bare machines become three control planes and a worker, and end as bare machines.

let bare: Bare;

async function create(): Promise<TestCluster> {
  const cluster = await createHaNodes('stacked', { source: 'bundle' });
  bare = await lookAtBare(cluster);
  return cluster;
}

/** Runs `apply`, and kills it as soon as a step of this kind has begun. */
async function applyKilledIn(cluster: TestCluster, wanted: string): Promise<void> {
  const kinds = new Map<string, string>();
  const running = applyKilledAt(cluster, ({ type, step = '', plan }) => {
    for (const { id, kind } of plan?.steps ?? []) kinds.set(id, kind);
    return type === 'step.started' && kinds.get(step) === wanted;
  });
  ended(await running.done, KILLED);
}

journey(create, [
  {
    name: 'a killed apply resumes, and makes a highly available cluster',
    needed: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      await applyKilledIn(cluster, 'control-plane-join');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expectHighlyAvailable(cluster);
    },
  },
  {
    name: 'a power cut under a writer moves the virtual IP, and loses no write',
    run: async (cluster) => {
      await using ha = await watchHaCluster(cluster, 'power-cut', 200);
      await expectFailover(ha);
      await becomesHealthy(cluster);
      await ha.expectNothingLost();
    },
  },
  {
    name: 'a restore brings back what the backup has, and nothing newer',
    run: async (cluster) => {
      const [first, backup] = [cluster.machine('cp-0'), join(cluster.folder, 'lab.backup')];
      await kubectl(first, 'create', 'secret', 'generic', 'before', '--from-literal=is=there');
      const stored = () => kubectl(first, 'get', 'secrets,configmaps', '-o', 'jsonpath={.items[*].data}');
      const before = await stored();
      expect(before).toContain(btoa('there'));
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
      await kubectl(first, 'delete', 'secret', 'before');
      await kubectl(first, 'create', 'secret', 'generic', 'since', '--from-literal=is=gone');
      await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab']);
      expect(await stored()).toBe(before);
      for (const { members } of await cluster.gateways(CONTROL_PLANES))
        expect((await members()).map(({ isLearner }) => isLearner)).toEqual([false, false, false]);
      // Controllers, scheduler and kubelets work on, without a restart by hand.
      await expectWorkload(first, 4);
    },
  },
  {
    name: 'a reset leaves the machines as they were',
    last: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
      await expectBare(cluster, bare);
    },
  },
]);
