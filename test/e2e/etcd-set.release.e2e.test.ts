import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { addBackupTools, BACKUP_TOOLS } from '../../lab/backup-tools-image.ts';
import { defaultEtcdVersion } from '../../lab/bundle/versions.ts';
import { type SetLoad, startSetLoad } from './etcd-set-load.ts';
import { createSet, createSetNodes, renew, type TestSet, wipe } from './etcd-sets.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';

const pods = ['etcd-0', 'etcd-1', 'etcd-2'];

// The cases follow one another on one cluster of three nodes.
describe('an etcd on Kubernetes', () => {
  let cluster: TestCluster;
  let set: TestSet;
  let load: SetLoad;
  beforeAll(async () => {
    cluster = await createSetNodes('e2e-set');
    // Its user gets the permissions for backups, which come later.
    set = await createSet(cluster, 'etcd', { backup: backup() });
    set.edit((spec) => {
      delete spec.backup;
    });
  }, 600_000);
  afterAll(async () => {
    await load?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
  const etcdctl = (pod: string, ...args: readonly string[]) => ctl('exec', pod, '--', 'etcdctl', ...args);
  const backup = () => ({
    image: BACKUP_TOOLS,
    schedule: '1m',
    keep: { last: 1 },
    to: [{ kind: 'ssh', url: `keeper@${cluster.machine('worker-0').address}:/srv/keeper/etcd` }],
  });
  const idle = () => set.keelsonEnds(0, ['plan', '--detailed-exitcode']);

  it('comes of one apply, with certificates of cert-manager, and then nothing is left to do', async () => {
    await set.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    await set.keelsonEnds(0, ['apply', '--yes']);
    await idle();
    const status = await set.document(0, ['status']);
    expect(status).toMatchObject({ healthy: true, founded: true, quorum: { members: 3, ready: 3, needed: 2 } });
    for (const { etcd, volumes, shows } of status.members) {
      expect(etcd).toMatchObject({ version: defaultEtcdVersion, revision: expect.stringMatching(/^\d+$/), errors: [] });
      expect([volumes.length, shows.length]).toEqual([1, 2]);
    }
    const members = await etcdctl('etcd-0', 'member', 'list');
    for (const pod of pods) expect(members).toContain(`started, ${pod}, https://${pod}.etcd:2380`);
    await expect(etcdctl('etcd-0', 'get', 'x', '--cert', '', '--key', '')).rejects.toThrow();
  });

  it('gives members other settings one after the other, and a client writes all the time', async () => {
    load = await startSetLoad(cluster, set, 'load');
    set.edit((spec) => {
      spec.extraArgs = [{ name: 'snapshot-count', value: '5000' }];
    });
    const plan = await set.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toMatch(/etcd-2 → etcd-1 → etcd-0/);
    await set.keelsonEnds(0, ['apply', '--yes']);
    await idle();
  });

  it('a member whose volume is lost does not come back by itself, and is replaced by apply', async () => {
    await wipe(cluster, 'etcd-1');
    await expect
      .poll(async () => (await set.keelsonEnds(0, ['plan'])).stdout, { timeout: 90_000, interval: 1_000 })
      .toContain('replace etcd-1, whose data is gone');
    expect(await etcdctl('etcd-0', 'member', 'list')).toContain('etcd-1');
    await set.keelsonEnds(0, ['apply', '--yes']);
    await idle();
  });

  it('shows renewed certificates without a restart', async () => {
    const started = () => ctl('get', 'pods', '-o', 'jsonpath={.items[*].status.startTime}');
    const issued = () => ctl('get', 'secret', 'etcd-server-tls', '-o', 'jsonpath={.data.tls\\.crt}');
    const [pods, before] = [await started(), await issued()];
    await renew(cluster, 'etcd-server');
    await expect.poll(issued, { timeout: 60_000 }).not.toBe(before);
    const shown = async () => {
      const { members } = await set.document(0, ['status']);
      return members.map(({ shows }: ClusterYaml) => shows.every(({ current }: ClusterYaml) => current));
    };
    await expect.poll(shown, { timeout: 180_000, interval: 1_000 }).toEqual([true, true, true]);
    expect(await started()).toBe(pods);
    await idle();
  });

  it('has lost no write that was acknowledged', async () => {
    const { count, wrong } = await load.stop();
    expect(count).toBeGreaterThan(100);
    expect(wrong).toEqual([]);
  });

  it('gets fewer members, and more again', async () => {
    const counted = async () => (await etcdctl('etcd-0', 'member', 'list')).trim().split('\n').length;
    for (const replicas of [1, 3]) {
      set.edit((spec) => {
        spec.replicas = replicas;
      });
      await set.keelsonEnds(0, ['apply', '--yes']);
      await idle();
      expect(await counted()).toBe(replicas);
    }
  });

  const status = async () => JSON.parse((await set.start(['status', '-o', 'json']).done).stdout);

  it('tells at once why the target of backups takes none, and gives the pods access', {
    timeout: 600_000,
  }, async () => {
    await addBackupTools(cluster.machines());
    const nas = cluster.machine('worker-0');
    const makeUser =
      'useradd --home-dir /srv/keeper --create-home --shell /bin/sh keeper; install -d -m 700 -o keeper /srv/keeper/.ssh';
    await nas.exec(['sh', '-ec', makeUser]);
    set.edit((spec) => {
      spec.backup = backup();
    });
    await set.keelsonEnds(0, ['apply', '--yes']);
    await idle();
    const told = async () => (await status()).findings.map(({ message }: ClusterYaml) => message).join();
    await expect.poll(told, { timeout: 180_000, interval: 1_000 }).toMatch(/keeper@.*: .*Permission denied/);
    const { targets } = await set.document(0, ['backup', 'access']);
    await nas.writeFile('/srv/keeper/.ssh/authorized_keys', `restrict ${targets[0].publicKey}\n`);
    await set.keelsonEnds(0, ['apply', '--yes']);
    await idle();
  });

  it('has proven backups on its target by its schedule, and only so many as are to stay', {
    timeout: 400_000,
  }, async () => {
    await etcdctl('etcd-0', 'put', 'case/kept', 'yes');
    const { revision } = (await status()).members[0].etcd;
    const made = async () => Number((await status()).backup?.revision ?? 0);
    await expect.poll(made, { timeout: 200_000, interval: 1_000 }).toBeGreaterThanOrEqual(Number(revision));
    const { backup: first, members } = await set.document(0, ['status']);
    expect(first.targets.map(({ ok }: ClusterYaml) => ok)).toEqual([true]);
    expect(first.member).not.toBe(members.find(({ etcd }: ClusterYaml) => etcd.leader).pod);
    // Nobody waits for the next minute; that the schedule itself starts jobs is seen here.
    const scheduled = () => ctl('get', 'cronjob', 'etcd-backup', '-o', 'jsonpath={.status.lastScheduleTime}');
    await expect.poll(scheduled, { timeout: 90_000, interval: 1_000 }).toMatch(/^20/);
    await ctl('create', 'job', '--from=cronjob/etcd-backup', 'next');
    await ctl('wait', '--for=condition=Complete', 'job/next', '--timeout=180s');
    const listed = async () =>
      (await set.document(0, ['backup', 'list'])).backups.map(({ name }: ClusterYaml) => name !== first.name);
    await expect.poll(listed, { timeout: 60_000, interval: 1_000 }).toEqual([true]);
  });

  it('gives a backup to this computer, from its target or from a member', { timeout: 120_000 }, async () => {
    for (const args of [['fetch'], ['create']]) {
      const file = join(cluster.folder, args[0] ?? '');
      await set.keelsonEnds(0, ['backup', ...args, '--out', file]);
      const found = await set.document(0, ['backup', 'verify', file]);
      expect(found).toMatchObject({ cluster: 'default.etcd', etcdVersion: defaultEtcdVersion });
    }
  });

  it('gets the data of a backup back, and then those of before again', { timeout: 600_000 }, async () => {
    const keys = async () => (await etcdctl('etcd-0', 'get', 'case/', '--prefix', '--keys-only')).trim().split(/\s+/);
    await etcdctl('etcd-0', 'put', 'case/later', 'yes');
    for (const [args, found] of [
      [[join(cluster.folder, 'fetch')], ['case/kept']],
      [['--undo'], ['case/kept', 'case/later']],
    ] as const) {
      await set.keelsonEnds(0, ['restore', ...args, '--yes', '--confirm', 'etcd']);
      expect(await keys()).toEqual(found);
      await idle();
    }
  });
});
