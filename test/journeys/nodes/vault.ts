import { rmSync } from 'node:fs';
import { expect } from 'vitest';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { expectUnchanged } from '../../e2e/machine-state.ts';
import type { Case } from '../journey.ts';

export const lostVaultCase: Case = {
  name: 'the identity, the vault’s directory and both are lost, and the machines have what a new vault needs',
  run: async (cluster) => {
    const { identityFile, vault } = cluster;
    for (const lost of [[identityFile], [vault], [identityFile, vault]])
      await expectUnchanged(hostsOf(cluster), () => loseAndRecover(cluster, lost));
  },
};

async function loseAndRecover(cluster: TestCluster, lost: readonly string[]): Promise<void> {
  for (const path of lost) rmSync(path, { recursive: true });
  expect((await cluster.keelson(['plan'])).exitCode).not.toBe(0);
  if (lost.includes(cluster.vault)) await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  const { stderr, stdout } = await cluster.keelsonEnds(0, ['vault', 'recover', '--yes']);
  expect.soft(stderr).toMatch(/kubernetes-ca +cp-0 +\/etc\/kubernetes\/pki\/ca\.key/);
  expect.soft(stdout).toContain('There is nothing to apply.');
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  await cluster.keelsonEnds(0, ['status']);
}
