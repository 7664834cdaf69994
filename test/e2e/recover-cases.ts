import { rmSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { TestCluster } from './harness.ts';
import { ofAll, processesOf, treeDifferences, treeOf } from './machine-state.ts';

/** Loses the vault of a running cluster in each way, and recovers it. */
export function testRecovery(of: () => TestCluster): void {
  const lose: Readonly<Record<string, (cluster: TestCluster) => void>> = {
    'the identity': ({ identityFile }) => rmSync(identityFile),
    'the directory': ({ vault }) => rmSync(vault, { recursive: true }),
    'the identity and the directory': ({ identityFile, vault }) => {
      rmSync(identityFile);
      rmSync(vault, { recursive: true });
    },
  };

  it.each(Object.keys(lose))('%s is lost, and the machines have what a new vault needs', async (what) => {
    const cluster = of();
    const machines = cluster.machines();
    const before = await ofAll(machines, (m) => treeOf(m));
    const processes = await ofAll(machines, processesOf);
    lose[what]?.(cluster);
    expect((await cluster.keelson(['plan'])).exitCode).not.toBe(0);
    if (what.includes('directory')) await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    const { stderr, stdout } = await cluster.keelsonEnds(0, ['vault', 'recover', '--yes']);
    expect(stderr).toMatch(/kubernetes-ca +cp-0 +\/etc\/kubernetes\/pki\/ca\.key/);
    expect(stdout).toContain('There is nothing to apply.');
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await cluster.keelsonEnds(0, ['status']);
    const after = await ofAll(machines, (m) => treeOf(m));
    for (const { name } of machines) {
      const [old, now] = [before[name], after[name]];
      if (old === undefined || now === undefined) throw new Error(`no tree of ${name}`);
      expect(treeDifferences(old, now), name).toEqual([]);
    }
    expect(await ofAll(machines, processesOf)).toEqual(processes);
  });
}
