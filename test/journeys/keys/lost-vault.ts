import { rmSync } from 'node:fs';
import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import type { CertificatePair } from '../../../src/ports/issuer.ts';
import { realFileSystem } from '../../../src/vault/files.ts';
import { openVault } from '../../../src/vault/open.ts';
import { clientCredentials, etcdGateway } from '../../e2e/etcd-gateway.ts';
import { type ClusterYaml, hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { survives, survivesOutage } from '../../e2e/in-use/index.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { exchangeAll } from '../../e2e/other-times.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy, proxiesCatchUp } from '../settled.ts';
import { JOINING, MEMBERS } from './machines.ts';

export const lostCaCase: Case = {
  name: 'a CA of etcd whose key was lost with the vault is replaced',
  run: async (cluster) => {
    await removeJoined(cluster);
    const former = await clientCredentials(cluster.machine('etcd-0'));
    await loseAndRecoverVault(cluster);
    await survives(cluster, () => rotate(cluster));
    expect((await clientCredentials(cluster.machine('etcd-0'))).ca).not.toBe(former.ca);
  },
};

export const expiryCase: Case = {
  name: 'an external etcd whose certificates have expired comes back without its vault',
  run: async (cluster) => {
    const [first, controlPlanes] = [cluster.machine('cp-0'), hostsOf(cluster, 'control-plane')];
    await kubectl(first, 'create', 'configmap', 'before-expiry', '--from-literal=is=there');
    const before = await membership(cluster.machine('etcd-2'));
    const ca = await etcdCaOf(cluster);
    for (const machine of controlPlanes) {
      const members = machine.name === first.name ? MEMBERS.map((name) => cluster.machine(name)) : [];
      await exchangeAll({ validitySeconds: 1 }, machine, [], { ca, members });
    }
    // Two members keep their quorum over an open connection. The third one and the API servers cannot connect any more.
    await Promise.all([cluster.machine('etcd-2'), ...controlPlanes].map((machine) => machine.reboot()));

    await survivesOutage(cluster, async () => {
      await loseAndRecoverVault(cluster);
      const { stdout, stderr } = await rotate(cluster);
      for (const name of MEMBERS) expect(stdout + stderr).toContain(`restart etcd on ${name}`);
      expect((await clientCredentials(cluster.machine('etcd-0'))).ca).not.toBe(ca.certificate);
      expect(await cluster.document(0, ['rotate', '--status'])).not.toHaveProperty('rotation');
      expect(await membership(cluster.machine('etcd-2'))).toEqual(before);
      expect(await kubectl(first, 'get', 'configmap/before-expiry', '-o', 'jsonpath={.data.is}')).toBe('there');
      await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
      await becomesHealthy(cluster);
    });
    await proxiesCatchUp(cluster);
  },
};

/** The joined machines leave, because seven machines on two CPUs are the suspected cause of requests to the Deployment that timed out. */
async function removeJoined(cluster: TestCluster): Promise<void> {
  const names = hostsOf(cluster)
    .map(({ name }) => name)
    .filter((name) => JOINING.some((host) => host.name === name));
  cluster.editConfig(({ spec }) => {
    spec.hosts = spec.hosts.filter(({ name }: ClusterYaml) => !names.includes(name));
  });
  const removals = names.flatMap((name) => ['--remove', name]);
  await cluster.keelsonEnds(0, ['apply', '--yes', ...removals], { timeoutMs: 600_000 });
  await proxiesCatchUp(cluster);
}

/** The key of an external etcd's CA is only in the vault, so the recovery must ask for a rotation. */
async function loseAndRecoverVault(cluster: TestCluster): Promise<void> {
  rmSync(cluster.vault, { recursive: true });
  rmSync(cluster.identityFile);
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  const { stdout } = await cluster.keelsonEnds(0, ['vault', 'recover', '--yes'], { timeoutMs: 200_000 });
  expect(stdout).toContain('next: keelson rotate etcd-ca');
}

function rotate(cluster: TestCluster) {
  return cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes'], { timeoutMs: 900_000 });
}

async function etcdCaOf(cluster: TestCluster): Promise<CertificatePair> {
  const vault = await openVault(realFileSystem, cluster.vault, cluster.identityFile);
  if (vault.is !== 'open' || vault.caCertificate === null || vault.caKey === null) throw new Error('there is no CA');
  return { certificate: vault.caCertificate, key: vault.caKey };
}

async function membership(machine: Machine): Promise<unknown> {
  const gateway = etcdGateway(machine.name, machine.address, await clientCredentials(machine));
  try {
    return [(await gateway.status()).clusterId, (await gateway.members()).map(({ id }) => id).toSorted()];
  } finally {
    gateway.close();
  }
}
