import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { Secret } from '../../../src/model/secret.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { emptyVault, type VaultStore } from '../../../src/testing/sim/vault.ts';
import { age } from '../sim/ageing.ts';
import { apply, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { recover } from '../sim/recovering.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { expectOnlyStored } from '../sim/stored-vault.ts';
import { issuer, newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

function lose(sim: SimCluster): VaultStore {
  const before = sim.vault;
  sim.vault = emptyVault();
  return before;
}

/** Returns all keys with their private halves, which a comparison of secrets would not see. */
function keysIn({ ca, clusterKeys }: VaultStore): unknown {
  const shared = [...clusterKeys].map(([name, pair]) => [name, pair.public, Secret.valueOf(pair.key)]);
  return [ca?.certificate, ca === null ? null : Secret.valueOf(ca.key), ...shared.toSorted()];
}

const steps = async (sim: SimCluster, shape: Shape) => {
  const made = await planOf(sim, shape);
  return 'plan' in made ? made.plan.steps.map(({ title, on }) => `${on}: ${title}`) : made.refusals;
};

it.each(['stacked-3+1', 'stacked-1+1', 'stacked-3+1@services', 'stacked-3+1@pods'])(
  'a lost vault comes back from the machines of %s, and apply only stores it',
  async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const before = lose(sim);
    const machines = sim.fingerprint();
    const report = await recover(sim, shape);
    expect(report).toMatchObject({ lost: 'there is no vault', clusterUid: before.identity?.clusterUid, findings: [] });
    expect(sim.fingerprint()).toBe(machines);
    expect(keysIn(sim.vault)).toEqual(keysIn(before));
    const { appliedAt: _at, ...inventory } = sim.vault.inventory ?? {};
    expect(before.inventory).toMatchObject(inventory);
    await expectOnlyStored(sim, shape);
  },
);

function spoil(sim: SimCluster, host: string, path: string, change: (text: string) => string): void {
  const machine = sim.machines.get(hostId(host));
  machine?.alter(path, { content: change(machine.files.get(path)?.content ?? '') });
}

const stacked = shapeOf('stacked-3+1', 'preinstalled');

it('a cluster whose certificates have all expired comes back with the recovered vault', async () => {
  const sim = await runningCluster(stacked, 1);
  await age(sim, 400);
  lose(sim);
  await recover(sim, stacked);
  expect(await sim.clock.drive(apply(sim.process(), stacked), 6 * 3_600_000)).toEqual({ is: 'done' });
  await sim.clock.advance(20_000);
  expect(await steps(sim, stacked)).toEqual([]);
  expect(sim.check()).toEqual([]);
});

describe('the CA of an external etcd', () => {
  const external = shapeOf('external-3+2+1', 'preinstalled');

  it.each(['external-3+2+1', '3'])('is lost with the vault of %s, and another one takes its place', async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const { clusterKeys, ca } = lose(sim);
    expect(await recover(sim, shape)).toMatchObject({
      keys: expect.arrayContaining([{ name: 'etcd-ca', path: '/etc/kubernetes/pki/etcd/ca.key', from: null }]),
      findings: [{ code: 'recover.ca-replaced', severity: 'warning' }],
    });
    expect(keysIn({ ...sim.vault, ca: null })).toEqual(keysIn({ ...emptyVault(), clusterKeys }));
    expect(await onePass(sim, shape, { undo: true })).toMatchObject({ error: { code: 'rotate.direction' } });
    expect(await rotate(sim, shape)).toEqual({ is: 'done' });
    expect(sim.vault.ca?.certificate).not.toBe(ca?.certificate);
    expect(notOf(sim, sim.vault.ca?.certificate ?? '')).toEqual([]);
    await sim.clock.advance(20_000);
    expect(await steps(sim, shape)).toEqual([]);
  });

  it('comes from the file that cluster.yaml names, and is not replaced without that file', async () => {
    const alone = shapeOf('3', 'preinstalled');
    const sim = await runningCluster(alone, 1);
    const before = lose(sim);
    if (before.ca === null) throw new Error('there is no CA');
    const folder = mkdtempSync(join(tmpdir(), 'keelson-own-ca-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const ca = { certificate: join(folder, 'ca.crt'), key: join(folder, 'ca.key') };
    const { config, ...rest } = subjectOf(alone);
    const spec = { ...config.spec, pki: { ...config.spec.pki, ca } };
    const subject = { ...rest, config: { ...config, spec }, configuredCa: before.ca.certificate };
    writeFileSync(ca.certificate, before.ca.certificate);
    await expect(recover(sim, alone, { subject })).rejects.toMatchObject({ code: 'vault.ca-key-missing' });
    expect(sim.vault).toEqual(emptyVault());
    writeFileSync(ca.key, Secret.valueOf(before.ca.key), { mode: 0o600 });
    const keys = [{ name: 'etcd-ca', from: 'cluster.yaml' }];
    expect(await recover(sim, alone, { subject })).toMatchObject({ keys, findings: [] });
    expect(keysIn(sim.vault)).toEqual(keysIn(before));
  });

  it('comes from what is left of the vault', async () => {
    const sim = await runningCluster(external, 1);
    const before = lose(sim);
    expect(await recover(sim, external, { remains: { etcdCa: before.ca } })).toMatchObject({ findings: [] });
    expect(keysIn(sim.vault)).toEqual(keysIn(before));
    await expectOnlyStored(sim, external);
  });

  it.each(['external-3+2+1', '3'])('comes from the first machine of %s where cluster.yaml has put it', async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const { config, ...rest } = subjectOf(shape);
    const pki = { ...config.spec.pki, caKeyPlacement: 'first-host' as const };
    const subject = { ...rest, config: { ...config, spec: { ...config.spec, pki } } };
    const sim = await runningCluster(shape, 1);
    expect(await sim.clock.drive(apply(sim.process(), shape, { subject }))).toEqual({ is: 'done' });
    const before = lose(sim);
    expect(await recover(sim, shape, { subject })).toMatchObject({ findings: [] });
    expect(keysIn(sim.vault)).toEqual(keysIn(before));
    await expectOnlyStored(sim, shape, subject);
  });
});

it('an old copy of the vault gives way to a new one', async () => {
  const sim = await runningCluster(stacked, 1);
  const { identity, inventory } = sim.vault;
  if (identity === null || inventory === null) throw new Error('there is no vault');
  const etcd = { ...identity.etcd, clusterId: 'abc' };
  sim.vault = { ...sim.vault, identity: { ...identity, etcd }, inventory: { ...inventory, hosts: [] } };
  expect(await steps(sim, stacked)).toMatchObject([{ code: 'safety.vault-old' }]);
  const remains = { identity: sim.vault.identity, inventory: sim.vault.inventory };
  expect(await recover(sim, stacked, { remains })).toMatchObject({ lost: expect.stringContaining('knows only abc') });
  await expectOnlyStored(sim, stacked);
});

describe('while somebody replaces etcd’s CA', () => {
  const CA = '/etc/kubernetes/pki/etcd/ca.crt';

  it('the vault gets the one that has issued all certificates', async () => {
    const sim = await runningCluster(stacked, 1);
    const before = lose(sim);
    const other = before.clusterKeys.get('front-proxy-ca')?.public;
    for (const host of ['cp-0', 'cp-1', 'cp-2']) spoil(sim, host, CA, (text) => `${text}${other}`);
    await recover(sim, stacked);
    expect(keysIn(sim.vault)).toEqual(keysIn(before));
  });

  it('a certificate of the other one stops it', async () => {
    const sim = await runningCluster(stacked, 1);
    const other = lose(sim).clusterKeys.get('front-proxy-ca');
    if (other === undefined) throw new Error('there is no other CA');
    const spec = { commonName: 'cp-1', ekus: ['serverAuth'], dns: [], ips: [], algorithm: 'ecdsa-p256' } as const;
    const leaf = await issuer.issue({ ...spec, validitySeconds: 1e7 }, { certificate: other.public, key: other.key });
    for (const host of ['cp-0', 'cp-1', 'cp-2']) spoil(sim, host, CA, (text) => `${text}${other.public}`);
    spoil(sim, 'cp-1', '/etc/kubernetes/pki/etcd/server.crt', () => leaf.certificate);
    await expect(recover(sim, stacked)).rejects.toMatchObject({
      code: 'recover.keys-differ',
      message: `/etc/kubernetes/pki/etcd/server.crt on cp-1 was not issued by the first CA in ${CA} on cp-0`,
    });
  });
});

describe('a recovery is refused', () => {
  const cases: readonly [string, (sim: SimCluster) => void, object][] = [
    [
      'for a machine of another cluster',
      (sim) =>
        spoil(sim, 'worker-0', '/etc/keelson/host.json', (text) =>
          text.replace(/"clusterUid": "./, '"clusterUid": "x'),
        ),
      { code: 'safety.foreign-host', details: { host: 'worker-0' } },
    ],
    [
      'when a control plane has another CA',
      (sim) =>
        spoil(
          sim,
          'cp-1',
          '/etc/kubernetes/pki/ca.crt',
          () => sim.vault.clusterKeys.get('front-proxy-ca')?.public ?? '',
        ),
      {
        code: 'recover.keys-differ',
        message:
          '/etc/kubernetes/pki/ca.crt on cp-1 has a different public key from /etc/kubernetes/pki/ca.crt on cp-0',
      },
    ],
    [
      'when no control plane has the key',
      (sim) => {
        for (const host of ['cp-0', 'cp-1', 'cp-2']) sim.wipe(hostId(host), '/etc/kubernetes/pki/sa.key');
      },
      { code: 'recover.key-missing', message: 'no control plane has the key in /etc/kubernetes/pki/sa.key' },
    ],
    ['while a machine does not answer', (sim) => sim.powerOff(hostId('cp-2')), { code: 'host.unreachable' }],
  ];

  it.each(cases)('%s', async (_name, strike, error) => {
    const sim = await runningCluster(stacked, 1);
    strike(sim);
    lose(sim);
    await expect(recover(sim, stacked)).rejects.toMatchObject(error);
    expect(sim.vault).toEqual(emptyVault());
  });

  it('for a cluster of another name', async () => {
    const sim = await runningCluster(stacked, 1);
    lose(sim);
    const { config, ...rest } = subjectOf(stacked);
    const subject = { ...rest, config: { ...config, metadata: { ...config.metadata, name: 'other' } } };
    await expect(recover(sim, stacked, { subject })).rejects.toMatchObject({ code: 'change.name' });
  });

  it('where there is no cluster', async () => {
    await expect(recover(newCluster(stacked, 1), stacked)).rejects.toMatchObject({ code: 'recover.no-cluster' });
  });
});

it('a machine that is gone can be left out, and is replaced afterwards', async () => {
  const sim = await runningCluster(stacked, 1);
  sim.destroy(hostId('cp-2'));
  await sim.clock.advance(120_000);
  lose(sim);
  await recover(sim, stacked, { except: ['cp-2'] });
  expect(sim.vault.inventory?.hosts.map(({ name }) => name)).toContain('cp-2');
  sim.replace(hostId('cp-2'));
  sim.powerOn(hostId('cp-2'));
  expect(await sim.clock.drive(apply(sim.process(), stacked), 6 * 3_600_000)).toEqual({ is: 'done' });
  expect(sim.check()).toEqual([]);
});

it('a control plane that has lost its record still belongs to the cluster', async () => {
  const sim = await runningCluster(stacked, 1);
  sim.wipe(hostId('cp-1'), '/etc/keelson/host.json');
  const before = lose(sim);
  await recover(sim, stacked);
  expect(sim.vault.inventory?.hosts).toEqual(before.inventory?.hosts);
  expect(await sim.clock.drive(apply(sim.process(), stacked))).toEqual({ is: 'done' });
  expect(await steps(sim, stacked)).toEqual([]);
});

it('nodes that cluster.yaml does not list are named, and leave after they were listed again', async () => {
  const sim = await runningCluster(stacked, 1);
  lose(sim);
  const fewer = shapeOf('stacked-3+1-worker-0', 'preinstalled');
  sim.reconfigure(subjectOf(fewer).config);
  expect(await recover(sim, fewer)).toMatchObject({ unlisted: ['worker-0'], next: { steps: 1 } });
  for (const shape of [stacked, fewer]) {
    sim.reconfigure(subjectOf(shape).config);
    expect(await sim.clock.drive(apply(sim.process(), shape), 6 * 3_600_000)).toEqual({ is: 'done' });
  }
  expect(sim.machines.get(hostId('worker-0'))?.files.has('/etc/keelson/host.json')).toBe(false);
});

it('nothing is written without a yes, or where nothing is lost', async () => {
  const sim = await runningCluster(stacked, 1);
  expect(await recover(sim, stacked)).toBe('nothing-lost');
  lose(sim);
  expect(await recover(sim, stacked, { confirm: () => false })).toBeNull();
  expect(sim.vault).toEqual(emptyVault());
});

it.each(['3', 'external-3+2+1'])(
  'the address of a machine of %s is not believed to cluster.yaml alone',
  async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    lose(sim);
    const subject = subjectOf({ ...shape, changed: ['the address of etcd-1'] });
    await expect(recover(sim, shape, { subject })).rejects.toMatchObject({
      code: 'change.address',
      message: 'etcd-1 uses the address 10.77.0.11, but cluster.yaml says 10.77.0.99',
    });
  },
);

it('a copy of the vault from the first pass of a rotation has the key that signs after the second one', async () => {
  const shape = shapeOf('external-3+2+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  expect(await onePass(sim, shape)).toEqual({ is: 'done' });
  const { rotation } = sim.vault;
  if (!rotation) throw new Error('there is no rotation');
  const remains = { etcdCa: rotation.former, rotated: [rotation.former, rotation.next] };
  expect(await rotate(sim, shape)).toEqual({ is: 'done' });
  const { ca } = lose(sim);
  expect(await recover(sim, shape, { remains })).toMatchObject({ findings: [] });
  expect(sim.vault.ca?.certificate).toBe(ca?.certificate);
  await expectOnlyStored(sim, shape);
});

it('the vault of an earlier cluster of the same name is named as such', async () => {
  const sim = await runningCluster(stacked, 1);
  const { identity, inventory } = lose(sim);
  if (identity === null || inventory === null) throw new Error('there is no vault');
  const clusterUid = '00000000-0000-4000-8000-000000000000';
  const remains = { identity: { ...identity, clusterUid }, inventory: { ...inventory, clusterUid } };
  await expect(recover(sim, stacked, { remains })).rejects.toMatchObject({
    code: 'recover.no-cluster',
    message: `the vault belongs to cluster ${clusterUid}, but the machines belong to ${identity.clusterUid}`,
  });
});
