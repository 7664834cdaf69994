import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives, survivesTotalLoss } from './in-use/index.ts';
import { createNodes, kubectl } from './nodes.ts';
import { answerTo, expectRotationOver, halvesIn } from './rotation-cases.ts';

const LONG = { timeoutMs: 900_000 };
const TARGET = '/srv/backups';

// The cases follow one another on one cluster.
describe('a cluster in use, with encrypted Secrets and scheduled backups, whose keys are stolen', () => {
  let cluster: TestCluster;
  let stolen: { halves: readonly string[]; token: string; kubeconfig: string };
  const first = () => cluster.machine('cp-0');
  const mountTarget = () => first().exec(['sh', '-ec', 'mkdir -p "$0"; mount -t tmpfs tmpfs "$0"', TARGET]);
  const saved = (name: string) => join(cluster.folder, 'saved', `${name}.backup`);
  const restore = (name: string) => ['restore', saved(name), '--yes', '--confirm', 'lab'];
  const password = async () =>
    atob(await kubectl(first(), 'get', 'secret/password', '-o', 'jsonpath={.data.password}'));

  /** Lets the machine make a backup as on its schedule, and takes it from the target. */
  async function backUp(name: string): Promise<void> {
    await cluster.keelsonEnds(0, ['backup', 'create', '--to-targets']);
    await first().exec(['sh', '-ec', 'cp "$(ls "$0"/*.backup | tail -n 1)" /root/last.backup', TARGET]);
    copyFileSync(join(first().rootDir, 'root/last.backup'), saved(name));
  }

  async function expectThiefLockedOut(): Promise<void> {
    expect(await answerTo(cluster, stolen.token)).toBe('401');
    await first().writeFile('/root/stolen.conf', stolen.kubeconfig);
    const asked = await first().exec(
      ['kubectl', '--kubeconfig=/root/stolen.conf', '--insecure-skip-tls-verify', 'get', 'secrets'],
      { allowFailure: true },
    );
    expect(asked.stderr).toMatch(/Unauthorized|must be logged in/);
    for (const [n, half] of halvesIn(cluster).entries()) expect(half).not.toContain(stolen.halves[n]);
  }

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'stolen-keys',
      source: 'bundle',
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      config: (file) => {
        configureForUse(file);
        file.spec.encryption = { resources: ['secrets'] };
        file.spec.backup = { schedule: '0 3 1 1 *', to: [{ kind: 'folder', path: TARGET }] };
      },
    });
    mkdirSync(join(cluster.folder, 'saved'));
    await mountTarget();
    await cluster.install();
    await putToUse(cluster);
    await kubectl(first(), 'create', 'secret', 'generic', 'password', '--from-literal=password=there');
    const token = (await kubectl(first(), 'create', 'token', 'default', '--duration=24h')).trim();
    stolen = { halves: halvesIn(cluster), token, kubeconfig: await first().readFile('/etc/kubernetes/admin.conf') };
    await backUp('older');
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('gets new keys by one command', async () => {
    const { stderr } = await survives(cluster, () =>
      cluster.keelsonEnds(0, ['rotate', 'all', '--stolen', '--yes'], LONG),
    );
    expect(stderr).toContain('so that a backup has the new ones');
    await expectThiefLockedOut();
    await expectRotationOver(cluster);
    await backUp('newer');
  }, 1_200_000);

  it('comes back on new machines from the newer backup and the identity alone', async () => {
    for (const { name } of cluster.machines()) await cluster.lab.exchange(name);
    for (const path of [cluster.vault, cluster.configFile]) rmSync(path, { recursive: true });
    await mountTarget();
    expect((await cluster.keelson(restore('newer'))).stderr.replace(/\s+/g, ' ')).toContain(
      'hosts trust --replace-all',
    );
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace-all', '--yes']);
    const { stderr } = await survivesTotalLoss(cluster, () => cluster.keelsonEnds(0, restore('newer'), LONG));
    expect(stderr).toContain('already right: take dropped keys out of the cluster’s objects');
    expect(await password()).toBe('there');
    await expectThiefLockedOut();
    await expectRotationOver(cluster);
  }, 1_200_000);

  it('takes the older backup only with a warning, works with the new keys, and demands the rotation again', async () => {
    for (const { name } of cluster.machines()) await cluster.lab.exchange(name);
    await mountTarget();
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace-all', '--yes']);
    const { stderr } = await survivesTotalLoss(cluster, () => cluster.keelsonEnds(0, restore('older'), LONG));
    expect(stderr.replace(/\s+/g, ' ')).toContain('trusted keys that are stolen');
    expect(await password()).toBe('there');
    await expectThiefLockedOut();
    expect((await cluster.keelsonEnds(3, ['status'])).stdout).toContain('status.keys-stolen');
  }, 1_200_000);
});
