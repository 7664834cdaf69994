import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import {
  adopt,
  configureAdopted,
  expectEmptyPlan,
  expectOnlyReads,
  expectQuietFinish,
  keepsAll,
} from './adopt-cases.ts';
import { createByHand, edits, loginTo } from './by-hand.ts';
import type { TestCluster } from './harness.ts';
import { installNewer, offerNewerImages, sh } from './plain-kubeadm.ts';
import { expectNewest, NEWEST } from './upgrade-cases.ts';

// The cases follow one another on one cluster.
describe('a control plane and a worker that somebody has made and edited by hand, in use', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createByHand('e2e-adopt', 'single');
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('are inspected: the report has the worker and the edits, but no key', async () => {
    await expectOnlyReads(cluster, async () => {
      const ran = await cluster.keelsonEnds(0, ['inspect', ...loginTo(cluster), '-o', 'json']);
      const report = JSON.parse(ran.stdout);
      expect(report).toMatchObject({
        versions: [olderKubernetesVersion],
        machines: ['cp-0', 'worker-0'].map((name) => ({ name, unseen: null })),
        dropped: [
          { component: 'kube-apiserver', name: '--encryption-provider-config', hosts: ['cp-0'] },
          { component: 'kube-apiserver', kind: 'volume', hosts: ['cp-0'] },
          { component: 'kube-scheduler', kind: 'resources', value: edits.cpu, hosts: ['cp-0'] },
          { component: 'kubelet', name: 'maxPods', value: String(edits.maxPods['worker-0']), hosts: ['worker-0'] },
        ],
      });
      expect(JSON.stringify(report.topics)).toContain(edits.san);
      const inFiles = `sed -n 's/.*\\(secret\\|client-key-data\\): //p' ${edits.encryptionFile} /etc/kubernetes/admin.conf`;
      const keys = (await sh(cluster.machine('cp-0'), inFiles)).split('\n');
      expect(keys).toHaveLength(2);
      expect(['PRIVATE KEY', ...keys].filter((key) => `${ran.stdout}${ran.stderr}`.includes(key))).toEqual([]);
    });
  });

  it('are backed up with their keys, and etcdutl restores the snapshot', async () => {
    const [first, file, to] = [cluster.machine('cp-0'), join(cluster.home, 'lab.backup'), join(cluster.home, 'opened')];
    await expectOnlyReads(cluster, () =>
      cluster.keelsonEnds(0, ['backup', 'create', '--out', file, '--host', ...loginTo(cluster)]),
    );
    await cluster.keelsonEnds(0, ['backup', 'verify', file]);
    await cluster.keelsonEnds(0, ['backup', 'open', file, '--to', to]);
    for (const path of [edits.encryptionFile, '/etc/kubernetes/pki/ca.key', '/etc/kubernetes/pki/sa.key'])
      expect(readFileSync(join(to, 'machines/cp-0', path), 'utf8') === (await first.readFile(path)), path).toBe(true);
    await first.writeFile('/tmp/etcd.db', readFileSync(join(to, 'etcd.db')));
    await sh(
      first,
      '/proc/$(pidof etcd)/root/usr/local/bin/etcdutl snapshot restore /tmp/etcd.db --data-dir /tmp/restored',
    );
    await sh(first, 'grep -qa /registry/secrets/default/kept /tmp/restored/member/snap/db');
  });

  it('stay as they are during an adoption that is undone', async () => {
    await expectOnlyReads(cluster, async () => {
      await adopt(cluster);
      expect((await cluster.document(0, ['plan'])).steps).not.toEqual([]);
      expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('adopt.unfinished');
      await cluster.keelsonEnds(0, ['adopt', '--undo', '--yes']);
    });
    expect(readdirSync(cluster.folder)).toEqual(['home']);
  });

  it('are adopted without a restart', async () => {
    await adopt(cluster);
    await expectQuietFinish(cluster);
  });

  it('keep their edits and workloads through the first apply', { timeout: 1_500_000 }, async () => {
    configureAdopted(cluster);
    await keepsAll(cluster, ['apply']);
    await expectEmptyPlan(cluster);
  });

  it('keep them through an upgrade', { timeout: 1_500_000 }, async () => {
    await Promise.all([offerNewerImages(cluster.machines()), installNewer(cluster.machines(), ['kubeadm'])]);
    cluster.editConfig(({ spec }) => {
      spec.kubernetesVersion = NEWEST;
    });
    expect(await keepsAll(cluster, ['apply'], 5)).toContain('upgrade.programs-awaited');
    await installNewer(cluster.machines(), ['kubelet']);
    await keepsAll(cluster, ['apply']);
    await expectNewest(cluster);
  });
});
