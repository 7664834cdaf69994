import { rmSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { realFileSystem } from '../../src/vault/files.ts';
import { openVault } from '../../src/vault/open.ts';
import { clientCredentials, etcdGateway } from './etcd-gateway.ts';
import { createNodes, kubectl } from './nodes.ts';
import { exchangeAll } from './other-times.ts';

async function membership(machine: Machine): Promise<unknown> {
  const gateway = etcdGateway(machine.name, machine.address, await clientCredentials(machine));
  try {
    return [(await gateway.status()).clusterId, (await gateway.members()).map(({ id }) => id).toSorted()];
  } finally {
    gateway.close();
  }
}

it('an external etcd whose certificates have expired comes back without its vault', { timeout: 900_000 }, async () => {
  const names = ['etcd-0', 'etcd-1', 'etcd-2'];
  const machines = [...names, 'cp-0'].map((name) => ({ name }));
  await using cluster = await createNodes({ name: 'e2e-lost-old', machines });
  await cluster.install();
  const [controlPlane, members] = [cluster.machine('cp-0'), names.map((name) => cluster.machine(name))];
  await kubectl(controlPlane, 'create', 'configmap', 'kept', '--from-literal=is=there');
  const before = await membership(cluster.machine('etcd-2'));
  const vault = await openVault(realFileSystem, cluster.vault, cluster.identityFile);
  if (vault.is !== 'open' || vault.caCertificate === null || vault.caKey === null) throw new Error('there is no CA');
  const ca = { certificate: vault.caCertificate, key: vault.caKey };
  await exchangeAll({ validitySeconds: 1 }, controlPlane, [], { ca, members });
  // Two members keep their quorum over an open connection. The third one and the API server cannot connect any more.
  await Promise.all([cluster.machine('etcd-2').reboot(), controlPlane.reboot()]);
  rmSync(cluster.vault, { recursive: true });
  rmSync(cluster.identityFile);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  const { stdout } = await cluster.keelsonEnds(0, ['vault', 'recover', '--yes'], { timeoutMs: 200_000 });
  expect(stdout).toContain('next: keelson rotate etcd-ca');
  const rotated = await cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes'], { timeoutMs: 500_000 });
  for (const name of names) expect(rotated.stdout + rotated.stderr).toMatch(new RegExp(`restart etcd on ${name}`));
  expect((await clientCredentials(cluster.machine('etcd-0'))).ca).not.toBe(ca.certificate);
  expect(await cluster.document(0, ['rotate', '--status'])).not.toHaveProperty('rotation');
  expect(await membership(cluster.machine('etcd-2'))).toEqual(before);
  expect(await kubectl(controlPlane, 'get', 'configmap/kept', '-o', 'jsonpath={.data.is}')).toBe('there');
  await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 300_000 });
  await expect.poll(async () => (await cluster.keelson(['status'])).exitCode, { timeout: 90_000 }).toBe(0);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});
