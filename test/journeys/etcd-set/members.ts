import { expect } from 'vitest';
import { largeStorageClass } from '../../../lab/etcd-set-nodes.ts';
import { underSetLoad } from '../../e2e/etcd-set-load.ts';
import { wipe } from '../../e2e/etcd-sets.ts';
import type { ClusterYaml } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import {
  apply,
  expectEmptyPlan,
  freeUnclaimedVolumes,
  membersOf,
  onEtcd,
  PODS,
  plansToReplace,
  replacement,
  SPARE_NODES,
  stepsOf,
  volumesOf,
} from './fixture.ts';

/** These cases leave three members on the first three nodes. The last one leaves them on volumes of the class `large`. */
export const memberCases: readonly Case[] = [
  onEtcd('members get other settings one after the other, from one apply at a time', (cluster, set) =>
    underSetLoad(cluster, set, 'settings', async () => {
      set.edit((spec) => {
        spec.extraArgs = [{ name: 'snapshot-count', value: '5000' }];
      });
      const { steps } = await set.document(2, ['plan', '--detailed-exitcode']);
      expect(steps.filter(({ kind }: ClusterYaml) => kind === 'set-member-renewed')).toMatchObject(
        PODS.toReversed().map((pod) => ({ title: expect.stringContaining(pod) })),
      );
      const first = set.start(['apply', '--yes', '-o', 'json'], (line) => {
        if (line.includes('"step.started"')) first.kill('SIGSTOP');
      });
      try {
        const holder = async () => (await set.document(0, ['lock'])).holder?.pid;
        await expect.poll(holder, { timeout: 60_000 }).toBe(first.pid);
        const second = await set.keelsonEnds(4, ['apply', '--yes']);
        expect(second.stderr).toMatch(/lock\.held.*\S+@\S+ runs apply/s);
      } finally {
        first.kill('SIGKILL');
        await first.done;
      }
      // The process is permanently lost, and its lock is taken over.
      await apply(set);
    }),
  ),
  onEtcd('a member that once found no data is left alone when it serves again', async (cluster, set) => {
    const name = (await ctl(cluster, 'get', 'pvc', 'etcd-data-etcd-1', '-o', 'jsonpath={.spec.volumeName}')).trim();
    const volume = (await volumesOf(cluster)).find((one) => one.name === name);
    if (volume === undefined) throw new Error('etcd-1 has no volume');
    const onVolume = (script: string) =>
      cluster.machine(volume.node).exec(['sh', '-ec', script, 'sh', volume.directory]);
    await onVolume('mkdir /srv/aside; mv "$1"/* /srv/aside/');
    try {
      await ctl(cluster, 'delete', 'pod', 'etcd-1', '--grace-period=0', '--force');
      await plansToReplace(set, 'etcd-1');
    } finally {
      await onVolume('find "$1" -mindepth 1 -delete; mv /srv/aside/* "$1"/; rmdir /srv/aside');
    }
    await ctl(cluster, 'wait', '--for=condition=Ready', 'pod/etcd-1', '--timeout=360s');
    const lastState = await ctl(
      cluster,
      'get',
      'pod',
      'etcd-1',
      '-o',
      'jsonpath={.status.containerStatuses[0].lastState}',
    );
    expect(lastState).toContain("couldn't find local name");
  }),
  onEtcd('a member whose volume is lost does not come back by itself, and apply replaces it', (cluster, set) =>
    underSetLoad(cluster, set, 'lost-volume', async () => {
      await wipe(cluster, 'etcd-1');
      await plansToReplace(set, 'etcd-1');
      expect((await membersOf(cluster, 'etcd')).join('\n')).toContain('etcd-1');
      await apply(set);
    }),
  ),
  onEtcd('three members become one, and three again', async (cluster, set) => {
    await freeUnclaimedVolumes(cluster);
    await apply(set, { replicas: 1 });
    await expectEmptyPlan(set);
    expect(await membersOf(cluster, 'etcd')).toHaveLength(1);
    await apply(set, { replicas: 3 });
    expect(await membersOf(cluster, 'etcd')).toHaveLength(3);
  }),
  onEtcd('three members become five, lose two volumes at once, and become three again', async (cluster, set) => {
    await ctl(cluster, 'uncordon', ...SPARE_NODES);
    try {
      await underSetLoad(cluster, set, 'members', async () => {
        await apply(set, { replicas: 5 });
        expect(await membersOf(cluster, 'etcd')).toHaveLength(5);
        const lost = ['etcd-1', 'etcd-2'];
        await Promise.all(lost.map((pod) => wipe(cluster, pod)));
        const joins = async () => (await stepsOf(set)).filter(({ kind }) => kind === 'set-member-joins');
        await expect
          .poll(joins, { timeout: 120_000, interval: 1_000 })
          .toEqual(lost.map((pod) => replacement(pod, 'data')));
        await apply(set);
        await apply(set, { replicas: 3 });
        expect(await membersOf(cluster, 'etcd')).toHaveLength(3);
      });
    } finally {
      await ctl(cluster, 'cordon', ...SPARE_NODES);
    }
  }),
  onEtcd('members move to volumes of another class, which grow', async (cluster, set) => {
    const storageClass = largeStorageClass.metadata.name;
    await underSetLoad(cluster, set, 'volumes', async () => {
      await apply(set, { storage: { size: '8Gi', storageClass } });
      await apply(set, { storage: { size: '16Gi', storageClass } });
    });
    const { members } = await set.document(0, ['status']);
    for (const { volumes } of members) expect(volumes).toMatchObject([{ size: '16Gi', wanted: '16Gi', storageClass }]);
  }),
];
