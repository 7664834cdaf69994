import { expect, vi } from 'vitest';
import { addDisk, FSTAB, unmountDisk } from '../../e2e/etcd-disk.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { APPLY, CONFIRMED, endsWith, hasMark, mark, statusAdvises } from '../dead-ends/advice.ts';
import type { Case } from '../journey.ts';
import { settled } from '../settled.ts';

const GIVE_UP = "sed -i '1s/^/#/' /etc/fstab";
const MARK = 'on-old-disk';

export const returningDiskCase: Case = {
  name: 'etcd’s disk is given up and returns after a restore: the user keeps its data, or restores a file',
  run: async (cluster) => {
    const controlPlane = cluster.machine('cp-0');
    await addDisk(controlPlane);
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', 'before-loss.backup']);
    await mark(cluster, MARK);
    await unmountDisk(controlPlane);
    await statusAdvises(cluster, 'safety.not-mounted', GIVE_UP);
    await controlPlane.exec(['sh', '-c', GIVE_UP]);
    await statusAdvises(cluster, 'safety.all-data-gone', 'keelson restore');
    await cluster.keelsonEnds(0, ['restore', 'before-loss.backup', ...CONFIRMED]);
    expect(await hasMark(cluster, MARK)).toBe(false);

    await bootWith(cluster, FSTAB);
    await statusAdvises(cluster, 'safety.cluster-id', 'keelson restore --undo');
    await endsWith(cluster, APPLY, 'safety.cluster-id', 'keelson restore --undo');
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', 'returned.backup']);
    await cluster.keelsonEnds(0, ['restore', '--undo', ...CONFIRMED]);
    expect(await hasMark(cluster, MARK)).toBe(true);
    await settled(cluster);

    // Without the mount, etcd finds the data of the first restore again.
    await bootWith(cluster, '');
    await statusAdvises(cluster, 'safety.cluster-id', 'or name a file');
    expect(await hasMark(cluster, MARK)).toBe(false);
    await cluster.keelsonEnds(0, ['restore', 'returned.backup', ...CONFIRMED]);
    expect(await hasMark(cluster, MARK)).toBe(true);
  },
};

/** Boots the control plane with this /etc/fstab, and waits until the API serves the data that it then has. */
async function bootWith(cluster: TestCluster, fstab: string): Promise<void> {
  const controlPlane = cluster.machine('cp-0');
  await controlPlane.writeFile('/etc/fstab', fstab);
  await controlPlane.reboot();
  await vi.waitFor(() => hasMark(cluster, MARK), { timeout: 300_000, interval: 2_000 });
}
