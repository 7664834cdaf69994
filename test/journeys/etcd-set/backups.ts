import { join } from 'node:path';
import { expect } from 'vitest';
import { defaultEtcdVersion } from '../../../lab/bundle/versions.ts';
import type { TestSet } from '../../e2e/etcd-sets.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import {
  apply,
  etcdctl,
  expectEmptyPlan,
  findingsOf,
  onEtcd,
  PODS,
  rendered,
  sshBackup,
  statusOf,
  stepsOf,
} from './fixture.ts';

export const CONFIRMED = ['--yes', '--confirm', 'etcd'];

/** Writes the key `NAME/kept`, saves a backup on this computer, and writes `NAME/later`. Returns the backup's path. */
export async function backupBetweenWrites(cluster: TestCluster, set: TestSet, name: string): Promise<string> {
  const file = join(cluster.folder, `${name}.backup`);
  await etcdctl(cluster, 'etcd-0', 'put', `${name}/kept`, 'yes');
  await set.keelsonEnds(0, ['backup', 'create', '--out', file]);
  await etcdctl(cluster, 'etcd-0', 'put', `${name}/later`, 'yes');
  return file;
}

async function keysOf(cluster: TestCluster, name: string): Promise<string[]> {
  return (await etcdctl(cluster, 'etcd-0', 'get', `${name}/`, '--prefix', '--keys-only')).trim().split(/\s+/);
}

/** Waits for the backup that was started last. It would fail if the next case stopped the members, and `status` would report that. */
async function newestJobCompletes(cluster: TestCluster): Promise<void> {
  const jobs = ['jobs', '-l', 'app.kubernetes.io/instance=etcd', '--sort-by=.metadata.creationTimestamp'];
  const conditions = () => ctl(cluster, 'get', ...jobs, '-o', 'jsonpath={.items[-1:].status.conditions[*].type}');
  await expect.poll(conditions, { timeout: 180_000, interval: 1_000 }).toContain('Complete');
}

async function runJob(cluster: TestCluster, name: string): Promise<void> {
  await ctl(cluster, 'create', 'job', '--from=cronjob/etcd-backup', name);
  await ctl(cluster, 'wait', '--for=condition=Complete', `job/${name}`, '--timeout=180s');
}

/** The first case leaves `spec.backup`, which every restore needs. */
export const backupCases: readonly Case[] = [
  {
    needed: true,
    ...onEtcd('status tells at once why the target takes no backup, and the pods get access', async (cluster, set) => {
      const nas = cluster.machine('worker-0');
      const makeUser =
        'useradd --home-dir /srv/keeper --create-home --shell /bin/sh keeper; install -d -m 700 -o keeper /srv/keeper/.ssh';
      await nas.exec(['sh', '-ec', makeUser]);
      await apply(set, { backup: sshBackup(cluster) });
      await expectEmptyPlan(set);
      const told = async () => (await findingsOf(set, 'message')).join();
      await expect.poll(told, { timeout: 180_000, interval: 1_000 }).toMatch(/keeper@.*: .*Permission denied/);
      const { targets } = await set.document(0, ['backup', 'access']);
      await nas.writeFile('/srv/keeper/.ssh/authorized_keys', `restrict ${targets[0].publicKey}\n`);
      await apply(set);
      await expectEmptyPlan(set);
      // The key is the same, so `apply` has started no backup. The failed Job may have used up its attempts, and `status` advises a new one.
      await ctl(cluster, 'delete', 'jobs', '-l', 'app.kubernetes.io/instance=etcd', '--cascade=foreground');
      await runJob(cluster, 'with-access');
    }),
  },
  onEtcd('a schedule makes verified backups, and only so many stay as are to be kept', async (cluster, set) => {
    await apply(set, { backup: { ...sshBackup(cluster), schedule: '1m' } });
    await etcdctl(cluster, 'etcd-0', 'put', 'schedule/kept', 'yes');
    const { revision } = (await statusOf(set)).members[0].etcd;
    const made = async () => Number((await statusOf(set)).backup?.revision ?? 0);
    await expect.poll(made, { timeout: 200_000, interval: 1_000 }).toBeGreaterThanOrEqual(Number(revision));
    const { backup: first, members } = await set.document(0, ['status']);
    expect(first.targets.map(({ ok }: ClusterYaml) => ok)).toEqual([true]);
    expect(first.member).not.toBe(members.find(({ etcd }: ClusterYaml) => etcd.leader).pod);
    const scheduled = () => ctl(cluster, 'get', 'cronjob', 'etcd-backup', '-o', 'jsonpath={.status.lastScheduleTime}');
    await expect.poll(scheduled, { timeout: 90_000, interval: 1_000 }).toMatch(/^20/);
    await runJob(cluster, 'next');
    const listed = async () =>
      (await set.document(0, ['backup', 'list'])).backups.map(({ name }: ClusterYaml) => name !== first.name);
    await expect.poll(listed, { timeout: 60_000, interval: 1_000 }).toEqual([true]);
    await apply(set, { backup: sshBackup(cluster) });
    await newestJobCompletes(cluster);
  }),
  onEtcd('backups come from the target and from a member, and a restore is undone', async (cluster, set) => {
    await etcdctl(cluster, 'etcd-0', 'put', 'undo/kept', 'yes');
    await runJob(cluster, 'to-fetch');
    for (const command of ['fetch', 'create']) {
      const file = join(cluster.folder, command);
      await set.keelsonEnds(0, ['backup', command, '--out', file]);
      const found = await set.document(0, ['backup', 'verify', file]);
      expect(found).toMatchObject({ cluster: 'default.etcd', etcdVersion: defaultEtcdVersion });
    }
    await etcdctl(cluster, 'etcd-0', 'put', 'undo/later', 'yes');
    await set.keelsonEnds(0, ['restore', join(cluster.folder, 'fetch'), ...CONFIRMED]);
    expect(await keysOf(cluster, 'undo')).toEqual(['undo/kept']);
    await expectEmptyPlan(set);
    await set.keelsonEnds(0, ['restore', '--undo', ...CONFIRMED]);
    expect(await keysOf(cluster, 'undo')).toEqual(['undo/kept', 'undo/later']);
  }),
  onEtcd('a restore succeeds while GitOps applies the manifests all the time', async (cluster, set) => {
    const backup = await backupBetweenWrites(cluster, set, 'gitops');
    const machine = cluster.machine('cp-0');
    const loop =
      'until [ -e /root/stop ]; do kubectl --kubeconfig=/etc/kubernetes/admin.conf apply -k "$1" >/dev/null; sleep 1; done';
    const applies = machine.exec(['sh', '-c', loop, 'sh', await rendered(cluster, set, 'gitops')], {
      timeoutMs: 660_000,
    });
    try {
      await set.keelsonEnds(0, ['restore', backup, ...CONFIRMED]);
    } finally {
      await machine.writeFile('/root/stop', '');
      await applies;
    }
    expect(await keysOf(cluster, 'gitops')).toEqual(['gitops/kept']);
  }),
  onEtcd(
    'a flag that etcd refuses blocks a restore, and apply starts the members that have got it',
    async (cluster, set) => {
      const backup = await backupBetweenWrites(cluster, set, 'flag');
      const patch = (change: object) =>
        ctl(cluster, 'patch', 'statefulset', 'etcd', '--type=json', '--patch', JSON.stringify([change]));
      const waitFor = (object: string, path: string) =>
        ctl(cluster, 'wait', object, `--for=jsonpath=${path}`, '--timeout=120s');
      await patch({ op: 'add', path: '/spec/template/spec/containers/0/args/-', value: '--snapshot-count=many' });
      const generation = await ctl(cluster, 'get', 'statefulset', 'etcd', '-o', 'jsonpath={.metadata.generation}');
      await waitFor('statefulset/etcd', `{.status.observedGeneration}=${generation.trim()}`);
      expect((await set.keelsonEnds(5, ['restore', backup, ...CONFIRMED])).stderr).toContain('set.update-unfinished');

      await patch({ op: 'replace', path: '/spec/updateStrategy/rollingUpdate/partition', value: 0 });
      await ctl(cluster, 'delete', 'pod', ...PODS);
      await waitFor('statefulset/etcd', '{.status.updatedReplicas}=3');
      for (const pod of PODS)
        await waitFor(`pod/${pod}`, '{.status.containerStatuses[0].lastState.terminated.exitCode}');
      expect((await stepsOf(set)).map(({ kind }) => kind)).toContain('set-members-restarted');
      await apply(set);
      expect(await etcdctl(cluster, 'etcd-0', 'get', 'flag/kept', '--print-value-only')).toContain('yes');
    },
  ),
];
