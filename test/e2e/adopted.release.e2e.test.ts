import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { adopt, configureAdopted, expectEmptyPlan, finish, keepsAll, LONG } from './adopt-cases.ts';
import { createByHand, edits, expectEdits } from './by-hand.ts';
import type { TestCluster } from './harness.ts';
import { expectWorkloads } from './in-use/workloads.ts';
import { kubectl } from './nodes.ts';
import { upgradeWithKubeadm } from './plain-kubeadm.ts';
import { expectRotationOver, halvesIn } from './rotation-cases.ts';
import { NEWEST } from './upgrade-cases.ts';

// The cases follow one another on one cluster.
describe('an adopted cluster in use', { timeout: 1_500_000 }, () => {
  let cluster: TestCluster;
  const ask = (line: string) => kubectl(cluster.machine('cp-0'), ...line.split(' '));
  const expectAllKept = async (): Promise<void> => {
    await expectWorkloads(cluster.machine('cp-0'), edits.maxPods);
    await expectEdits(cluster.lab);
  };
  beforeAll(async () => {
    cluster = await createByHand('e2e-adopted', 'single');
    expect(await adopt(cluster)).toMatchObject({ kubernetesVersion: olderKubernetesVersion });
    await finish(cluster);
    configureAdopted(cluster);
    await cluster.keelsonEnds(0, ['apply', '--yes'], LONG);
  }, 1_800_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('is healthy, and has no hold', async () => {
    expect((await cluster.document(0, ['status'])).holds ?? []).toEqual([]);
  });

  it('gets new keys', async () => {
    const former = halvesIn(cluster);
    expect(await keepsAll(cluster, ['rotate', 'all'])).toContain('is paused before its last pass');
    await keepsAll(cluster, ['rotate', 'all']);
    expect(halvesIn(cluster).filter((half) => former.includes(half))).toEqual([]);
    await expectRotationOver(cluster);
  });

  it('is backed up and restored', async () => {
    const backup = join(cluster.folder, 'lab.backup');
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
    await ask('delete secret kept');
    await ask('create configmap since');
    await keepsAll(cluster, ['restore', backup, '--confirm', 'lab']);
    expect(await ask('get configmap since --ignore-not-found')).toBe('');
    await expectEmptyPlan(cluster);
  });

  it('gets a further worker, with the kubelet settings that all nodes share', async () => {
    await cluster.lab.addMachines([{ name: 'worker-1' }]);
    const { name, address } = cluster.machine('worker-1');
    cluster.editConfig(({ spec }) => spec.hosts.push({ name, address, roles: ['worker'] }));
    await cluster.install();
    await ask('wait node/worker-1 --for=condition=Ready');
    await expectAllKept();
    await expectEmptyPlan(cluster);
  });

  it('is released, and plain kubeadm then upgrades it with all edits', async () => {
    const { handover } = await cluster.document(0, ['release', '--yes']);
    expect(handover.differences).toEqual([]);
    await expectAllKept();
    await upgradeWithKubeadm(cluster.lab, handover.upgrade.first.replace('VERSION', NEWEST), handover.upgrade.others);
    await expect
      .poll(() => ask('get nodes -o jsonpath={.items[*].status.nodeInfo.kubeletVersion}').catch(String), {
        timeout: 180_000,
      })
      .toBe(
        cluster
          .machines()
          .map(() => NEWEST)
          .join(' '),
      );
    // The new kubelet restarts the static pods after it has reported its version.
    await vi.waitFor(expectAllKept, { timeout: 600_000, interval: 2_000 });
    expect(JSON.parse(await ask('get --raw /version')).gitVersion).toBe(NEWEST);
  });
});
