import { existsSync, globSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { olderKubernetesVersion as FROM } from '../../lab/bundle/versions.ts';
import { kindsDone } from '../e2e/events.ts';
import { CONTROL_PLANES, createHaNodes, type HaCluster, watchHaCluster } from '../e2e/ha-cluster.ts';
import { type ClusterYaml, hostsOf, type TestCluster } from '../e2e/harness.ts';
import { configureForUse, putToUse, survives } from '../e2e/in-use/index.ts';
import { kubectl } from '../e2e/nodes.ts';
import { expectNewest, NEWEST as TO, wantNewest } from '../e2e/upgrade-cases.ts';
import { drillCases } from './drill-cases.ts';
import { journey } from './journey.ts';

// Three control planes and a worker of the older version are in use, without a registry. They try the emergency and the upgrade before these are real.

const APPLY = ['apply', '--yes', '-o', 'json'];
const SLOW = { timeoutMs: 1_500_000 };

const create = () =>
  createHaNodes('trial', {
    source: 'bundle',
    kubernetesVersion: FROM,
    config: (file) => {
      configureForUse(file);
      file.spec.encryption = { resources: ['secrets'] };
    },
  });

journey(create, [
  {
    name: 'the older version is installed and put to use',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await putToUse(cluster);
    },
  },
  ...drillCases,
  {
    name: 'a trial is refused without its images, and with an alpha feature gate',
    last: true,
    run: async (cluster) => {
      const refusals = async (exitCode: number) =>
        (await cluster.document(exitCode, ['plan'])).refusals.map(({ code }: ClusterYaml) => code);
      onTestFinished(() => {
        setTrial(cluster, undefined);
        cluster.editConfig(({ spec }) => delete spec.controlPlane.scheduler);
      });
      setTrial(cluster, TO);
      expect(await refusals(1)).toContain('software.bundle');
      cluster.editConfig(({ spec }) => {
        spec.controlPlane.scheduler = { extraArgs: [{ name: 'feature-gates', value: 'AllAlpha=true' }] };
      });
      expect(await refusals(5)).toContain('upgrade.setting');
    },
  },
  {
    name: 'a trial begins, a control plane is replaced, and the rollback keeps all writes',
    limitMs: 60 * 60_000,
    run: async (cluster) => {
      await using ha = await watchHaCluster(cluster, 'trial', 400);
      await beginTrial(ha);
      expect([cluster.folder, cluster.vault].flatMap((cwd) => globSync('**/*-before-trial-*', { cwd }))).toHaveLength(
        1,
      );

      await cluster.lab.exchange('cp-1');
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace', 'cp-1', '--yes']);
      const ready = ['get', 'node', 'cp-1', '-o', 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'];
      await expect
        .poll(() => kubectl(cluster.machine('cp-0'), ...ready), { timeout: 180_000, interval: 2_000 })
        .toBe('Unknown');
      await ha.measured('cp-1 is replaced', () => cluster.keelsonEnds(0, APPLY, SLOW));
      await expectVersions(cluster, TO);

      setTrial(cluster, undefined);
      await ha.measured('the rollback', () => survives(cluster, () => cluster.keelsonEnds(0, APPLY, SLOW)));
      await expectVersions(cluster, FROM);
      await ha.expectNothingLost();
    },
  },
  {
    name: 'a second trial is finished',
    limitMs: 60 * 60_000,
    run: async (cluster) => {
      await using ha = await watchHaCluster(cluster, 'finished', 400);
      await beginTrial(ha);
      await cluster.keelsonEnds(0, ['backup', 'create', '--out', 'in-trial.backup']);
      await cluster.keelsonEnds(0, ['backup', 'drill', 'in-trial.backup']);
      await wantNewest(cluster);
      await cluster.keelsonEnds(0, ['prepare', '--yes'], SLOW);
      await ha.measured('the upgrade', () => survives(cluster, () => cluster.keelsonEnds(0, APPLY, SLOW)));
      await expectNewest(cluster);
      for (const machine of CONTROL_PLANES.map(cluster.machine))
        expect((await machine.exec(['pgrep', '-a', '^kube-'])).stdout).not.toContain('--emulated-version');
      await ha.expectNothingLost();
    },
  },
]);

function setTrial(cluster: TestCluster, version: string | undefined): void {
  cluster.editConfig(({ spec }) => {
    spec.upgrade.trial = version;
  });
}

/** The lab's bundles are shared, so cluster.yaml gets a directory with links to them. */
async function addTrialBundle(cluster: TestCluster): Promise<void> {
  const own = join(cluster.folder, 'with-trial');
  if (existsSync(own)) return;
  const { dir } = await ensureBundle({ content: 'cluster' });
  mkdirSync(join(own, 'way'), { recursive: true });
  symlinkSync(dir, join(own, 'way', TO));
  cluster.editConfig(({ spec: { software } }) => {
    for (const name of readdirSync(software.bundle)) symlinkSync(join(software.bundle, name), join(own, name));
    software.bundle = own;
  });
}

async function beginTrial({ cluster, measured }: HaCluster): Promise<void> {
  await addTrialBundle(cluster);
  setTrial(cluster, TO);
  await measured('the trial begins', async () => {
    const ran = await survives(cluster, () => cluster.keelsonEnds(0, APPLY, SLOW));
    expect(new Set(kindsDone(ran))).toEqual(new Set(['trial-prepared', 'control-plane-component', 'inventory']));
  });
  await expectVersions(cluster, TO);
}

/** Expects the version of the three components' running containers, and that all else has the older one. */
async function expectVersions(cluster: TestCluster, version: string): Promise<void> {
  const { kubernetes, findings } = await cluster.document(0, ['status']);
  expect(kubernetes.servers.map((server: ClusterYaml) => server.version)).toEqual([version, version, version]);
  expect(new Set(kubernetes.nodes.map((node: ClusterYaml) => node.kubeletVersion))).toEqual(new Set([FROM]));
  expect(findings.some(({ code }: ClusterYaml) => code === 'status.trial')).toBe(version === TO);
  for (const machine of hostsOf(cluster, 'control-plane')) {
    const { stdout } = await machine.exec(['pgrep', '-a', '^kube-']);
    expect(stdout.match(/--emulated-version/g) ?? [], machine.name).toHaveLength(version === TO ? 3 : 0);
  }
  const ofCluster = ['-n', 'kube-system', 'get', 'daemonset/kube-proxy', 'configmap/kubeadm-config', '-o', 'yaml'];
  expect(await kubectl(cluster.machine('cp-0'), ...ofCluster)).not.toContain(TO);
}
