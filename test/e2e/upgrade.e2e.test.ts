import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultEtcdVersion, olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { stopOnTheWayTo } from '../../src/desired/etcd-versions.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { ofAll, processesOf } from './machine-state.ts';
import { createNodes } from './nodes.ts';
import { expectNewest, NEWEST, wantNewest } from './upgrade-cases.ts';

// Three control planes in use need more than two slow CPUs have, so their upgrade is a release test.
describe('a control plane and two workers of an older version, in use', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-upgrade',
      source: 'bundle',
      kubernetesVersion: olderKubernetesVersion,
      machines: ['cp-0', 'worker-0', 'worker-1'].map((name) => ({ name })),
      config: configureForUse,
    });
    await cluster.install();
    await putToUse(cluster);
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function pinned(): Promise<string> {
    const filter = 'labels."io.cri-containerd.pinned"==pinned';
    return (await cluster.machine('cp-0').exec(['ctr', '-n', 'k8s.io', 'images', 'ls', '-q', filter])).stdout;
  }

  it('have kubelets that find their directory for static pods', async () => {
    const { stdout } = await cluster.machine('worker-0').exec(['journalctl', '--unit', 'kubelet', '--no-pager']);
    expect(stdout).toContain('Adding static pod path');
    expect(stdout).not.toContain('Unable to read config path');
  });

  it('are prepared for the new one, and nothing restarts', { timeout: 900_000 }, async () => {
    await wantNewest(cluster);
    const processes = () => ofAll(cluster.machines(), processesOf);
    const before = await processes();
    const { stderr } = await cluster.keelsonEnds(0, ['prepare', '--yes'], { timeoutMs: 800_000 });
    expect(stderr).toContain('Any keelson apply with this cluster.yaml begins the upgrade');
    expect(await processes()).toEqual(before);
    for (const version of [olderKubernetesVersion, NEWEST]) expect(await pinned()).toContain(`/kube-proxy:${version}`);
    expect((await cluster.document(0, ['prepare', '--dry-run'])).steps).toEqual([]);
  });

  it('get their images pinned again after an apply with the old version', { timeout: 900_000 }, async () => {
    const older = await ensureBundle({ content: 'cluster', kubernetesVersion: olderKubernetesVersion });
    await wantNewest(cluster, older.dir, olderKubernetesVersion);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await pinned()).not.toContain(NEWEST);
    await wantNewest(cluster);
    await cluster.keelsonEnds(0, ['prepare', '--yes'], { timeoutMs: 800_000 });
    expect(await pinned()).toContain(`/kube-proxy:${NEWEST}`);
  });

  it('get the new one by a single apply, and pods go on', { timeout: 1_500_000 }, async () => {
    const { stdout, stderr } = await survives(cluster, () =>
      cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 1_200_000 }),
    );
    tell(stdout);
    expect(stderr).toMatch(new RegExp(`is saved in \\S+-before-${NEWEST}-\\d{14}\\.backup`));
    const stop = stopOnTheWayTo(NEWEST);
    if (stop !== null) expect(stderr).toContain(`upgrade etcd on cp-0 to ${stop}`);
    const [member] = await cluster.gateways(['cp-0']);
    expect((await member?.status())?.version).toBe(defaultEtcdVersion);
    await expectNewest(cluster);
    expect(await pinned()).toContain(`/kube-apiserver:${NEWEST}`);
  });
});
