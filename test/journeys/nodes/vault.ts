import { rmSync } from 'node:fs';
import { expect } from 'vitest';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { expectUnchanged } from '../../e2e/machine-state.ts';
import { expectEmptyPlan } from '../commands.ts';
import type { Case } from '../journey.ts';

export const lostVaultCase: Case = {
  name: 'the vault’s directory, the identity and both are lost, and the machines have what is needed',
  run: async (cluster) => {
    const { identityFile, vault } = cluster;
    rmSync(vault, { recursive: true });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    await expectEmptyPlan(cluster);
    for (const lost of [[identityFile], [identityFile, vault]]) {
      await expectUnchanged(hostsOf(cluster), () => loseAndRecover(cluster, lost));
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expectEmptyPlan(cluster);
    }
  },
};

async function loseAndRecover(cluster: TestCluster, lost: readonly string[]): Promise<void> {
  for (const path of lost) rmSync(path, { recursive: true });
  expect((await cluster.keelson(['plan'])).exitCode).not.toBe(0);
  if (lost.includes(cluster.vault)) await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  const { stderr } = await cluster.keelsonEnds(0, ['vault', 'recover', '--yes']);
  expect.soft(stderr).toMatch(/kubernetes-ca +cp-0 +\/etc\/kubernetes\/pki\/ca\.key/);
  expect((await cluster.document(0, ['plan'])).steps).toMatchObject([{ kind: 'vault-stored' }]);
  await cluster.keelsonEnds(0, ['status']);
}
