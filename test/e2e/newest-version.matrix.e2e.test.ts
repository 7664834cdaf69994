import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { newestKubernetesVersion as NEWEST } from '../../lab/bundle/versions.ts';
import { ownEtcd } from '../../src/desired/etcd-versions.ts';
import { minors } from '../../src/model/kubernetes/minors.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { createNodes, kubectl } from './nodes.ts';
import { expectNewest, wantNewest } from './upgrade-cases.ts';

const FROM = minors.at(-2)?.release ?? '';

describe('a control plane and a worker in use, one version before the newest', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-newest',
      source: 'bundle',
      kubernetesVersion: FROM,
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      config: configureForUse,
    });
    await cluster.install();
    await putToUse(cluster);
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('are upgraded to the newest', { timeout: 1_200_000 }, async () => {
    await wantNewest(cluster, (await ensureBundle({ content: 'cluster', kubernetesVersion: NEWEST })).dir, NEWEST);
    await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 900_000 }));
    await expectNewest(cluster, NEWEST);
    const [member] = await cluster.gateways(['cp-0']);
    expect((await member?.status())?.version).toBe(ownEtcd(NEWEST));
  });

  it('are reset, and bootstrapped with the newest and a patch of kube-proxy', { timeout: 1_200_000 }, async () => {
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab'], { timeoutMs: 600_000 });
    const patches = join(cluster.folder, 'proxy-patches');
    mkdirSync(patches);
    writeFileSync(join(patches, 'kubeproxydaemonset.yaml'), 'metadata:\n  labels:\n    team: network\n');
    cluster.editConfig(({ spec }) => {
      spec.kubeadm = { ...spec.kubeadm, patches };
    });
    await cluster.install();
    await expectNewest(cluster, NEWEST);
    const proxy = ['-n', 'kube-system', 'get', 'daemonset', 'kube-proxy', '-o', 'jsonpath={.metadata.labels.team}'];
    expect(await kubectl(cluster.machine('cp-0'), ...proxy)).toBe('network');
    expect(await cluster.document(0, ['status'])).toMatchObject({ healthy: true });
  });
});
