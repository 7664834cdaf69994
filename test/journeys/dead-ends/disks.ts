import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { CONTROL_PLANES } from '../../e2e/ha-cluster.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { survivesOutage } from '../../e2e/in-use/index.ts';
import { processesOf } from '../../e2e/machine-state.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { APPLY, CONFIRMED, endsWith, hasMark, mark, statusAdvises } from './advice.ts';
import { BACKUP } from './move.ts';

/** A bind mount stands in for etcd's disk, because a lab machine can mount no block device. */
const FSTAB = '/var/lib/etcd-disk /var/lib/etcd none bind,nofail 0 0\n';
const MOUNT = 'Mount /var/lib/etcd on cp-0';

export async function addDisks(cluster: TestCluster): Promise<void> {
  await onMembers(cluster, async (machine) => {
    await machine.exec(['mkdir', '-p', '-m', '700', '/var/lib/etcd-disk', '/var/lib/etcd']);
    await machine.writeFile('/etc/fstab', FSTAB);
    await machine.exec(['mount', '/var/lib/etcd']);
  });
}

export const diskCases: readonly Case[] = [
  {
    name: 'the disks of etcd are only unmounted: no restore is advised or begun, and no write is lost',
    run: (cluster) =>
      survivesOutage(cluster, async () => {
        await mark(cluster, 'on-old-disks');
        await onMembers(cluster, unmount);
        await statusAdvises(cluster, 'safety.not-mounted', MOUNT);
        await endsWith(cluster, APPLY, 'safety.not-mounted', MOUNT);
        await endsWith(cluster, ['restore', BACKUP, ...CONFIRMED], 'safety.not-mounted', MOUNT);
        await onMembers(cluster, (machine) => machine.exec(['mount', '/var/lib/etcd']));
        await becomesHealthy(cluster);
        expect(await hasMark(cluster, 'on-old-disks')).toBe(true);
      }),
  },
];

function onMembers(cluster: TestCluster, act: (machine: Machine) => Promise<unknown>): Promise<unknown> {
  return Promise.all(CONTROL_PLANES.map((name) => act(cluster.machine(name))));
}

async function unmount(machine: Machine): Promise<void> {
  await machine.exec(['umount', '--lazy', '/var/lib/etcd']);
  for (const { pid } of (await processesOf(machine)).etcd) await machine.exec(['sh', '-c', `kill -KILL ${pid}`]);
}
