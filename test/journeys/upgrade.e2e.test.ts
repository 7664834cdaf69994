import { globSync } from 'node:fs';
import { expect } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultEtcdVersion, olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { stopBeforeNext, stopOnTheWayTo } from '../../src/desired/etcd-versions.ts';
import { savedBeforeUpgrade } from '../../src/state/software/upgrade.ts';
import { kindsDone } from '../e2e/events.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { configureForUse, putToUse, survives, survivesOutage } from '../e2e/in-use/index.ts';
import { ofAll, processesOf } from '../e2e/machine-state.ts';
import { bootIdsOf, cordonedIn, createNodes } from '../e2e/nodes.ts';
import { expectControlPlaneMoves } from '../e2e/relocation-cases.ts';
import { expectNewest, NEWEST, wantNewest } from '../e2e/upgrade-cases.ts';
import { journey } from './journey.ts';

// A control plane and two workers of the older version are in use. Three control planes in use need more than two slow CPUs, so their upgrade is a release test.

const create = () =>
  createNodes({
    name: 'upgrade',
    source: 'bundle',
    kubernetesVersion: olderKubernetesVersion,
    machines: ['cp-0', 'worker-0', 'worker-1'].map((name) => ({ name })),
    config: configureForUse,
  });

async function pinned({ machine }: TestCluster): Promise<string> {
  const filter = 'labels."io.cri-containerd.pinned"==pinned';
  return (await machine('cp-0').exec(['ctr', '-n', 'k8s.io', 'images', 'ls', '-q', filter])).stdout;
}

async function etcdVersion(cluster: TestCluster): Promise<string> {
  const [member] = await cluster.gateways(['cp-0']);
  return (await member?.status())?.version ?? '';
}

journey(create, [
  {
    name: 'the older version is installed and put to use',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await putToUse(cluster);
      const { stdout } = await cluster.machine('worker-0').exec(['journalctl', '--unit', 'kubelet', '--no-pager']);
      expect(stdout).toContain('Adding static pod path');
      expect(stdout).not.toContain('Unable to read config path');
    },
  },
  {
    name: 'prepare rehearses the upgrade and restarts nothing, and an apply with the old version unpins its images',
    run: async (cluster) => {
      await wantNewest(cluster);
      const before = await ofAll(cluster.machines(), processesOf);
      const { rehearsal } = await cluster.document(0, ['prepare', '--yes']);
      const images = [`/etcd:${defaultEtcdVersion}`, `/kube-apiserver:${NEWEST}`].map((one) =>
        expect.stringContaining(one),
      );
      expect(rehearsal).toMatchObject({
        version: NEWEST,
        drill: { passed: true, counts: { nodes: 3 }, copy: { images } },
      });
      expect(await ofAll(cluster.machines(), processesOf)).toEqual(before);
      for (const version of [olderKubernetesVersion, NEWEST])
        expect(await pinned(cluster)).toContain(`/kube-proxy:${version}`);
      expect((await cluster.document(0, ['prepare', '--dry-run'])).steps).toEqual([]);

      const older = await ensureBundle({ content: 'cluster', kubernetesVersion: olderKubernetesVersion });
      await wantNewest(cluster, older.dir, olderKubernetesVersion);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await pinned(cluster)).not.toContain(NEWEST);
    },
  },
  {
    name: 'a single apply upgrades the cluster, and pods go on',
    run: async (cluster) => {
      await wantNewest(cluster);
      await cluster.keelsonEnds(0, ['prepare', '--yes', '--skip-rehearsal']);
      expect(await pinned(cluster)).toContain(`/kube-proxy:${NEWEST}`);
      const needsPatch = stopOnTheWayTo(NEWEST) !== null && stopBeforeNext(await etcdVersion(cluster)) !== null;
      const ran = await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json']));
      const backup = `**/${savedBeforeUpgrade('lab', NEWEST)}*.backup`;
      expect([cluster.folder, cluster.vault].flatMap((cwd) => globSync(backup, { cwd }))).toHaveLength(1);
      expect(kindsDone(ran).includes('etcd-patched')).toBe(needsPatch);
      expect(await etcdVersion(cluster)).toBe(defaultEtcdVersion);
      await expectNewest(cluster);
      expect(await pinned(cluster)).toContain(`/kube-apiserver:${NEWEST}`);
    },
  },
  {
    name: 'only the worker reboots that asks for it, and pods go on',
    run: async (cluster) => {
      const before = await bootIdsOf(cluster);
      await cluster.machine('worker-0').writeFile('/run/reboot-required', '*** System restart required ***\n');
      const { findings } = await cluster.document(0, ['status']);
      expect(findings).toContainEqual(expect.objectContaining({ code: 'status.reboot-asked', host: 'worker-0' }));
      await survives(cluster, () => cluster.keelsonEnds(0, ['reboot', '--yes']));
      expect((await bootIdsOf(cluster)).map((id, n) => id !== before[n])).toEqual([false, true, false]);
      expect(await cordonedIn(cluster)).toBe('');
    },
  },
  {
    name: 'all machines reboot, including the only control plane, and pods go on',
    further: true,
    run: async (cluster) => {
      const before = await bootIdsOf(cluster);
      await survives(cluster, () => cluster.keelsonEnds(0, ['reboot', '--all', '--yes'], { timeoutMs: 900_000 }));
      expect((await bootIdsOf(cluster)).filter((id, n) => id === before[n])).toEqual([]);
      expect(await cordonedIn(cluster)).toBe('');
    },
  },
  {
    name: 'the only control plane gets another address, which is also the endpoint',
    further: true,
    run: (cluster) => survivesOutage(cluster, () => expectControlPlaneMoves(cluster)),
  },
]);
