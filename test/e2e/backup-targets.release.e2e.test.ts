import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { backupsOnTargets } from './backups-on-targets.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from './harness.ts';
import { compileS3, serveS3 } from './s3-server.ts';

const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];
const account = { id: 'keeper', secret: 'a secret+of/S3' };
const ROUNDS = 10;

// The build takes minutes with an empty Go cache, which must not count for a time limit.
await compileS3();

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await createTestCluster({
    name: 'e2e-targets',
    machines: [...MEMBERS, 'nas'].map((name) => ({ name })),
    config: (file, lab) => {
      const { address } = lab.machine('nas');
      file.spec.hosts = file.spec.hosts.filter(({ name }: ClusterYaml) => name !== 'nas');
      file.spec.backup = {
        schedule: '1m',
        keep: { last: 5 },
        to: [
          { kind: 's3', endpoint: `http://${address}:7070`, bucket: 'etcd', prefix: 'lab/' },
          { kind: 'folder', path: '/mnt/full' },
          { kind: 'ssh', url: `ssh://keeper@${address}:2222/srv/etcd` },
          { kind: 'folder', path: '/mnt/good' },
        ],
      };
    },
  });
  await serveS3(cluster.machine('nas'), 'etcd', account);
  await Promise.all(MEMBERS.map(mountFolders));
}, 400_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

const mountFolders = (name: string) =>
  cluster
    .machine(name)
    .exec([
      'sh',
      '-ec',
      'mkdir -p /mnt/full /mnt/good; mount -t tmpfs -o size=4k tmpfs /mnt/full; mount -t tmpfs tmpfs /mnt/good',
    ]);

const enter = (secret: string) =>
  cluster.keelsonEnds(0, ['backup', 'access', '--replace'], {
    env: { AWS_ACCESS_KEY_ID: account.id, AWS_SECRET_ACCESS_KEY: secret },
  });

/** The targets that the last backup did not reach, by their places in cluster.yaml. */
async function missed(): Promise<number[]> {
  const { backup } = JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
  return (backup?.targets ?? []).flatMap(({ ok }: ClusterYaml, n: number) => (ok ? [] : [n]));
}

it('a backup reaches the good targets, and status names each bad one', { timeout: 400_000 }, async () => {
  await cluster.install();
  await enter('wrong');
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await expect.poll(missed, { timeout: 150_000, interval: 3_000 }).toEqual([0, 1, 2]);
  const { findings } = await cluster.document(3, ['status']);
  expect(findings.map(({ code }: ClusterYaml) => code)).toEqual(Array(3).fill('backup.target'));
  await enter(account.secret);
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await expect.poll(missed, { timeout: 150_000, interval: 3_000 }).toEqual([1, 2]);
});

it('a backup is made when somebody wants one, and the command ends when it is there', async () => {
  const newest = async () => (await cluster.document(0, ['backup', 'list'])).backups[0].name;
  const before = await newest();
  await cluster.keelsonEnds(0, ['backup', 'create', '--to-targets']);
  expect((await newest()) > before).toBe(true);
});

it('backups go on while machines go off and on, and each one that is listed is whole', {
  timeout: ROUNDS * 200_000,
}, async () => {
  const newest = async (): Promise<string> => {
    const names = await backupsOnTargets(cluster);
    expect(names.length).toBeLessThanOrEqual(5);
    return names[0] ?? '';
  };
  for (let round = 0; round < ROUNDS; round += 1) {
    const name = MEMBERS[round % MEMBERS.length] ?? '';
    const before = await newest();
    await cluster.machine(name).powerOff();
    await expect.poll(newest, { timeout: 180_000, interval: 1_000 }).not.toBe(before);
    await cluster.keelsonEnds(0, ['backup', 'fetch', '--out', `round-${round}`]);
    await cluster.keelsonEnds(0, ['backup', 'verify', join(cluster.folder, `round-${round}`)]);
    await cluster.machine(name).boot();
    await mountFolders(name);
  }
});
