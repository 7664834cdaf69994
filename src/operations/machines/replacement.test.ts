import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HostId } from '../../model/ids.ts';
import { parseCertificate } from '../../model/x509.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Vault } from '../../ports/vault.ts';
import { inventoryOf } from '../../testing/views/inventory.ts';
import { createVault } from '../../vault/vault.ts';
import type { OpenOptions } from '../open/context.ts';
import { keepMachines, recordReplacements, replaceable } from './replacement.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-replacement-'));
const file = join(folder, 'cluster.yaml');
const vaultAt = join(folder, 'vault');
const identityFile = join(folder, 'identity.txt');
const options: OpenOptions = { file, vault: vaultAt, identity: identityFile };
const clock: Clock = {
  now: () => new Date('2026-11-21T10:15:00Z'),
  sleep: () => Promise.resolve(),
  monotonicMs: () => 0,
};
const clusterUid = '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d';

let vault: Vault;
let caFingerprint256: string;
beforeAll(async () => {
  vault = createVault({ folder: vaultAt, cluster: 'lab', identityFile, recipients: [], clock });
  const etcd = { phase: 'handed-over', clusterId: 'c1' } as const;
  await vault.create({ clusterUid, clusterToken: 'lab-3f9a1c52', createdAt: '2026-11-21T10:15:00.000Z', etcd });
  const ca = await createIssuer({ clock }).createCa({
    commonName: 'ca',
    algorithm: 'ecdsa-p256',
    validitySeconds: 3600,
  });
  await vault.storeEtcdCa(ca);
  caFingerprint256 = parseCertificate(ca.certificate).fingerprint256;
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Makes a cluster of these machines, as it was applied last and as cluster.yaml has it. */
async function applied(roles: Readonly<Record<string, string>>, topology = 'stacked'): Promise<void> {
  const hosts = Object.entries(roles).map(([name, role], n) => ({
    name: name as HostId,
    address: `10.77.0.2${n}`,
    machineId: `machine-${n}`,
    roles: [role],
  }));
  const listed = hosts.map(
    ({ name, address, roles: [role] }) => `    - { name: ${name}, address: ${address}, roles: [${role}] }`,
  );
  const controlPlane =
    '{ endpoint: "10.77.0.100:8443", loadBalancer: { kind: haproxy-keepalived, virtualIP: 10.77.0.100 } }';
  writeFileSync(
    file,
    `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: ${topology}, allowEvenMembers: a test }
  controlPlane: ${controlPlane}
  hosts:
${listed.join('\n')}
`,
  );
  await vault.saveInventory(inventoryOf({ clusterUid, hosts, caFingerprint256 }));
}

async function marked(): Promise<readonly string[]> {
  const state = await vault.read();
  const hosts = state.is === 'open' ? (state.inventory?.hosts ?? []) : [];
  return hosts.filter(({ replaced }) => replaced === true).map(({ name }) => name);
}

const small = { 'cp-0': 'control-plane', 'cp-1': 'control-plane', 'worker-0': 'worker' };

describe('a machine that takes the place of another one', () => {
  it('is announced in the inventory, and is not when the old one is trusted again', async () => {
    await applied(small);
    // worker-9 was reinstalled before it joined, so that only its key has changed.
    expect(await replaceable(options, ['cp-1', 'worker-0', 'worker-9'])).toEqual(['cp-1', 'worker-0']);
    expect(await marked()).toEqual([]);
    await recordReplacements(options, ['cp-1', 'worker-0']);
    expect(await marked()).toEqual(['cp-1', 'worker-0']);
    expect(await keepMachines(options, ['cp-0', 'cp-1'])).toEqual(['cp-1']);
    expect(await marked()).toEqual(['worker-0']);
    expect(await keepMachines(options, ['cp-0'])).toEqual([]);
  });

  it('is announced while a restore is not finished, and the vault goes on knowing which machine has the data', async () => {
    await applied(small);
    await vault.etcdRestored('c1', 'cp-0' as HostId);
    await recordReplacements(options, ['cp-1']);
    expect(await vault.read()).toMatchObject({ identity: { etcd: { clusterId: 'c1', restoredOn: 'cp-0' } } });
  });

  it.each<[string, Record<string, string>, readonly string[], string, string]>([
    ['of all control planes', small, ['cp-0', 'cp-1'], 'leave.last-control-plane', 'it is the last control plane'],
  ])('is refused in place %s', async (_, roles, names, code, message) => {
    await applied(roles);
    await expect(replaceable(options, names)).rejects.toMatchObject({
      code,
      action: expect.stringContaining('--replace-all, and then run keelson restore'),
      message: expect.stringContaining(message),
    });
    expect(await marked()).toEqual([]);
  });

  it('is refused in place of the last member of an external etcd', async () => {
    await applied({ ...small, 'etcd-0': 'etcd', 'etcd-1': 'etcd' }, 'external');
    await expect(replaceable(options, ['etcd-0', 'etcd-1'])).rejects.toMatchObject({ code: 'safety.all-data-gone' });
    await replaceable(options, ['etcd-0']);
  });
});

it('nobody needs the vault who replaces nothing', async () => {
  expect(await replaceable({ file: '/nowhere' }, [])).toEqual([]);
  await recordReplacements({ file: '/nowhere' }, []);
});
