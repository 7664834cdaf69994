import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { addDisk, unmountDisk } from '../../e2e/etcd-disk.ts';
import { CONTROL_PLANES } from '../../e2e/ha-cluster.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { survivesOutage } from '../../e2e/in-use/index.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { APPLY, CONFIRMED, endsWith, hasMark, mark, statusAdvises } from './advice.ts';

const BACKUP = 'before-unmount.backup';
const MOUNT = 'Mount /var/lib/etcd on cp-0';

export async function addDisks(cluster: TestCluster): Promise<void> {
  await onMembers(cluster, addDisk);
}

export const diskCases: readonly Case[] = [
  {
    name: 'the disks of etcd are only unmounted: no restore is advised or begun, and no write is lost',
    run: (cluster) =>
      survivesOutage(cluster, async () => {
        await cluster.keelsonEnds(0, ['backup', 'create', '--out', BACKUP]);
        await mark(cluster, 'on-old-disks');
        await onMembers(cluster, unmountDisk);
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
