import { expect } from 'vitest';
import { deleteSecrets, failedApply } from '../../e2e/failed-apply.ts';
import { CONTROL_PLANES } from '../../e2e/ha-cluster.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';
import { listControlPlanes } from './hosts.ts';
import { timed, underWriter } from './writer.ts';

// The assertions about errors and manifests are soft: the later cases need only the three control planes.

export const growthCase: Case = {
  name: 'one control plane becomes three, after a join has failed because its uploaded keys were gone',
  needed: true,
  run: async (cluster) => {
    listControlPlanes(cluster, ['cp-0']);
    await cluster.install();
    await underWriter(cluster, 'growth', async (ha) => {
      listControlPlanes(cluster, CONTROL_PLANES);
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      await expectJoinFailsWithoutKeys(cluster);
      const { steps } = await cluster.document(2, ['plan', '--detailed-exitcode']);
      const joins = steps.filter(({ kind }: ClusterYaml) => kind === 'control-plane-join');
      expect.soft(joins.map(({ on }: ClusterYaml) => on)).toEqual(['cp-1', 'cp-2']);
      await timed(ha, 'from one control plane to three', () => cluster.keelsonEnds(0, ['apply', '--yes']));
      await expectThreeVoters(cluster);
    });
  },
};

async function expectJoinFailsWithoutKeys(cluster: TestCluster): Promise<void> {
  const stop = await deleteSecrets(cluster.machine('cp-0'), 'metadata.name=kubeadm-certs');
  await using _cleaner = {
    [Symbol.asyncDispose]: async () => {
      await stop();
    },
  };
  const told = await failedApply(cluster);
  expect.soft(told).toMatchObject({ code: 'kubeadm.failed', host: 'cp-1', step: 'join the control plane cp-1' });
  expect
    .soft(told.message)
    .toContain('the keys that were uploaded for cp-1 are gone: their certificate key has expired');
  expect.soft(told.action).toContain('Run the same command again');
}

async function expectThreeVoters(cluster: TestCluster): Promise<void> {
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  expect(await cluster.document(0, ['status'])).toMatchObject({
    healthy: true,
    etcd: { quorum: { voters: 3, learners: 0, healthy: 3, tolerates: 1 } },
  });
  for (const name of CONTROL_PLANES) {
    const machine = cluster.machine(name);
    const manifest = await machine.readFile('/etc/kubernetes/manifests/etcd.yaml');
    expect.soft(manifest).toContain(`--initial-cluster=${name}=https://${machine.address}:2380\n`);
  }
}
