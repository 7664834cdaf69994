import { rmSync } from 'node:fs';
import { expect, it } from 'vitest';
import { clientCredentials } from './etcd-gateway.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { createNodes } from './nodes.ts';

it('a CA of etcd whose key was lost with the vault is replaced', { timeout: 900_000 }, async () => {
  const machines = ['etcd-0', 'etcd-1', 'etcd-2', 'cp-0', 'worker-0'].map((name) => ({ name }));
  await using cluster = await createNodes({ name: 'e2e-lost-ca', machines, config: configureForUse });
  await cluster.install();
  await putToUse(cluster);
  const former = await clientCredentials(cluster.machine('etcd-0'));
  rmSync(cluster.vault, { recursive: true });
  rmSync(cluster.identityFile);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  const { stdout } = await cluster.keelsonEnds(0, ['vault', 'recover', '--yes']);
  expect(stdout).toContain('next: keelson rotate etcd-ca');
  await survives(cluster, () => cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes'], { timeoutMs: 500_000 }));
  expect((await clientCredentials(cluster.machine('etcd-0'))).ca).not.toBe(former.ca);
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  await cluster.keelsonEnds(0, ['status']);
});
