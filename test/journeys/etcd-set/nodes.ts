import { expect } from 'vitest';
import { underSetLoad } from '../../e2e/etcd-set-load.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ended } from '../../e2e/keelson-process.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { backupBetweenWrites, CONFIRMED } from './backups.ts';
import { etcdctl, findingsOf, lastOnEtcd, onEtcd, podOn, replacement, stepsOf, withReaderRole } from './fixture.ts';

async function lose(cluster: TestCluster, node: string): Promise<void> {
  await cluster.machine(node).powerOff();
  await ctl(cluster, 'delete', 'node', node);
}

export const nodeCases: readonly Case[] = [
  onEtcd('a member whose node is permanently lost is replaced by a user who may read nodes', async (cluster, set) => {
    const machine = cluster.machine('worker-1');
    const pod = await podOn(cluster, machine.name);
    try {
      await underSetLoad(cluster, set, 'node', async () => {
        await lose(cluster, machine.name);
        const told = async () => (await findingsOf(set, 'message')).join();
        await expect
          .poll(told, { timeout: 180_000, interval: 2_000 })
          .toContain('you have no permission to read nodes or volumes');
        await withReaderRole(cluster, 'etcd', async () => {
          expect(await stepsOf(set)).toContainEqual(replacement(pod, 'node'));
          // Another node comes, under the same name.
          const applied = set.start(['apply', '--yes']);
          await machine.boot();
          ended(await applied.done, 0);
        });
      });
    } finally {
      if (machine.condition() === 'off') await machine.boot();
    }
  }),
  lastOnEtcd('a restore brings the data back to the one member whose node is left', async (cluster, set) => {
    const backup = await backupBetweenWrites(cluster, set, 'survivor');
    const pod = await podOn(cluster, 'cp-0');
    await withReaderRole(cluster, 'etcd', async () => {
      for (const node of ['worker-0', 'worker-1']) await lose(cluster, node);
      const refusals = async () => (await set.document(5, ['plan'])).refusals.map(({ code }: ClusterYaml) => code);
      await expect.poll(refusals, { timeout: 180_000, interval: 2_000 }).toContain('set.quorum-lost');
      await set.keelsonEnds(0, ['restore', backup, ...CONFIRMED]);
    });
    expect(await etcdctl(cluster, pod, 'get', 'survivor/kept')).toContain('yes');
  }),
];
