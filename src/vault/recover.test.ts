import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { parseCertificate } from '../model/x509.ts';
import { createIssuer } from '../pki/issuer.ts';
import type { Clock } from '../ports/clock.ts';
import type { Inventory } from '../ports/vault.ts';
import { type FileSystem, realFileSystem } from './files.ts';
import { type RecoveredVault, readRemains, writeRecovered } from './recover.ts';
import { createVault, type VaultOptions } from './vault.ts';

const clock: Clock = {
  now: () => new Date('2026-11-21T10:15:00Z'),
  sleep: () => Promise.resolve(),
  monotonicMs: () => performance.now(),
};
const uid = '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d';
const issuer = createIssuer({ clock });
const spec = { algorithm: 'ecdsa-p256', validitySeconds: 1e8 } as const;
const etcdCa = await issuer.createCa({ ...spec, commonName: 'etcd-ca' });
const kubernetesCa = await issuer.createCa({ ...spec, commonName: 'kubernetes' });

const inventory = {
  clusterUid: uid,
  appliedAt: '2026-11-21T10:15:00.000Z',
  configDigest: 'sha256:0',
  kubernetesVersion: 'v1.36.3',
  hosts: [],
  ports: { client: 2379, peer: 2380, metrics: 2381 },
  dataDir: '/var/lib/etcd',
  algorithm: 'ecdsa-p256',
  caFingerprint256: parseCertificate(etcdCa.certificate).fingerprint256,
} as unknown as Inventory;

const recovered: RecoveredVault = {
  identity: {
    clusterUid: uid,
    clusterToken: 'lab-1',
    createdAt: '2026-11-21T10:15:00.000Z',
    etcd: { phase: 'handed-over', clusterId: 'c1' },
  },
  inventory,
  etcdCa,
  clusterKeys: new Map([['kubernetes-ca', { public: kubernetesCa.certificate, key: kubernetesCa.key }]]),
  joining: [],
  told: null,
  backupAccess: new Map(),
};

let home: string;
let options: VaultOptions;
beforeEach(() => {
  home = mkdtempSync(join(memoryFolder, 'keelson-recover-'));
  options = { folder: join(home, 'lab'), cluster: 'lab', identityFile: join(home, 'id.txt'), recipients: [], clock };
});
afterEach(() => rmSync(home, { recursive: true }));

it('a new vault has everything, and makes the identity that opens it', async () => {
  expect(await writeRecovered(options, recovered)).toEqual({ identityMade: options.identityFile, setAside: null });
  const vault = createVault(options);
  expect(await vault.read()).toMatchObject({
    is: 'open',
    identity: recovered.identity,
    hasCaKey: true,
    inventory,
    reseal: null,
  });
  expect(reveal((await vault.etcdCa()).key)).toBe(reveal(etcdCa.key));
  expect(reveal((await vault.clusterKey('kubernetes-ca')).key)).toBe(reveal(kubernetesCa.key));
});

it.each([
  ['99.0.0', '99.0.0'],
  ['damaged', undefined],
])('a recovery keeps the version of the keelson that changed the cluster, if it is whole: %s', async (text, kept) => {
  await writeRecovered(options, recovered);
  writeFileSync(join(options.folder, 'changed-by.txt'), text);
  await writeRecovered(options, recovered);
  const state = await createVault(options).read();
  expect(state.is === 'open' && state.changedBy).toBe(kept);
});

it('a vault without the key of etcd’s CA opens, and says that it lacks the key', async () => {
  await writeRecovered(options, { ...recovered, etcdCa: { certificate: etcdCa.certificate, key: null } });
  const vault = createVault(options);
  expect(await vault.read()).toMatchObject({ is: 'open', hasCaKey: false, caCertificate: etcdCa.certificate });
  await expect(vault.etcdCa()).rejects.toMatchObject({ code: 'vault.absent' });
});

it('a CA whose key is lost is being replaced, and its members are asked with a certificate of theirs', async () => {
  const next = await issuer.createCa({ ...spec, commonName: 'next' });
  const leaf = { ...spec, commonName: 'kube-etcd-healthcheck-client', ekus: ['clientAuth'], dns: [], ips: [] } as const;
  const lent = await issuer.issue(leaf, etcdCa);
  const former = { certificate: etcdCa.certificate, key: new Secret('') };
  const rotation = { pass: 'trust', begunAt: '2026-11-21T10:15:00.000Z', former, next, lent } as const;
  await writeRecovered(options, { ...recovered, etcdCa: { ...etcdCa, key: null }, rotation });
  const vault = createVault(options);
  expect(await vault.read()).toMatchObject({
    is: 'open',
    hasCaKey: true,
    caCertificate: `${etcdCa.certificate}${next.certificate}`,
    rotation: { pass: 'trust', other: next.certificate, keyLost: true },
  });
  expect(await vault.lentClient()).toMatchObject({ client: { certificate: lent.certificate }, signs: true });
  await expect(issuer.issue(leaf, await vault.etcdCa())).rejects.toMatchObject({ code: 'pki.key-unreadable' });
  await vault.moveRotation({ pass: 'issue' });
  expect(await vault.lentClient()).toMatchObject({ signs: false });
  expect((await issuer.issue(leaf, await vault.etcdCa())).certificate).toContain('BEGIN');
  await vault.moveRotation({ pass: 'drop' });
  await vault.endRotation();
  expect(await vault.lentClient()).toBeNull();
  expect(await vault.read()).toMatchObject({ hasCaKey: true, caCertificate: next.certificate });
});

it('rotations whose former keys are lost open without these keys', async () => {
  const next = await issuer.createCa({ ...spec, commonName: 'next' });
  const [key, begunAt] = [new Secret(''), '2026-11-21T10:15:00.000Z'];
  const signs = { public: kubernetesCa.certificate, key: kubernetesCa.key };
  const keys = new Map([['kubernetes-ca', { former: { public: etcdCa.certificate, key }, next: signs }]] as const);
  await writeRecovered(options, {
    ...recovered,
    etcdCa: { ...etcdCa, key: null },
    rotation: { pass: 'drop', outright: true, begunAt, former: { ...etcdCa, key }, next },
    keyRotation: { pass: 'issue', keyLost: true, begunAt, keys },
  });
  const vault = createVault(options);
  expect(await vault.read()).toMatchObject({
    caCertificate: next.certificate,
    clusterKeys: new Map([['kubernetes-ca', `${signs.public}${etcdCa.certificate}`]]),
    rotation: { pass: 'drop', outright: true, keyLost: true },
    keyRotation: { pass: 'issue', keyLost: true, others: new Map([['kubernetes-ca', etcdCa.certificate]]) },
  });
  expect(await vault.otherClusterKey('kubernetes-ca')).toBeNull();
  await vault.endRotation();
  await vault.moveKeyRotation({ pass: 'drop' });
  await vault.endKeyRotation();
  expect(await vault.read()).toMatchObject({
    hasCaKey: true,
    caCertificate: next.certificate,
    clusterKeys: new Map([['kubernetes-ca', signs.public]]),
  });
});

it('the files of a vault that nobody can open are kept', async () => {
  await writeRecovered(options, { ...recovered, backupAccess: new Map([['ssh', new Secret('key')]]) });
  const files = readdirSync(options.folder).filter((name) => name !== 'README.txt');
  const texts = files.map((name) => [name, readFileSync(join(options.folder, name), 'utf8')]);
  rmSync(options.identityFile);
  const remains = await readRemains(options);
  expect(remains).toMatchObject({ identity: null, etcdCa: null, inventory, backupAccess: new Map() });
  const { setAside } = await writeRecovered(options, recovered);
  expect(setAside).toBe(join(options.folder, 'before-recovery-20261121t101500z'));
  expect(texts.map(([name = '']) => [name, readFileSync(join(setAside ?? '', name), 'utf8')])).toEqual(texts);
  expect(await createVault(options).read()).toMatchObject({ is: 'open', hasCaKey: true, backupAccess: new Map() });
});

it('what is whole in a damaged vault is used again', async () => {
  await writeRecovered(options, { ...recovered, backupAccess: new Map([['ssh', new Secret('key')]]) });
  rmSync(join(options.folder, 'cluster.age'));
  writeFileSync(join(options.folder, 'inventory.json'), '{');
  const remains = await readRemains(options);
  expect(remains).toMatchObject({ identity: null, inventory: null, etcdCa: { certificate: etcdCa.certificate } });
  expect(reveal(remains.backupAccess.get('ssh') ?? new Secret(''))).toBe('key');
  writeFileSync(join(options.folder, 'inventory.json'), '<<<<<<< HEAD\n{}\n=======\n{}\n>>>>>>> other\n');
  await expect(readRemains(options)).rejects.toMatchObject({ code: 'vault.merge-conflict' });
});

it('a recovery that is killed at any write leaves no vault with which keelson would act, and can be repeated', async () => {
  await writeRecovered(options, recovered);
  rmSync(options.identityFile);
  for (let last = 0; ; last += 1) {
    let writes = 0;
    const dying: FileSystem = {
      ...realFileSystem,
      rename: async (from, to) => {
        writes += 1;
        if (writes > last) throw new Error('killed');
        return realFileSystem.rename(from, to);
      },
    };
    const ended = await writeRecovered({ ...options, fs: dying }, recovered).then(
      () => true,
      () => false,
    );
    const state = await createVault(options)
      .read()
      .then(
        ({ is }) => is,
        ({ code }) => code,
      );
    if (ended) {
      expect(state).toBe('open');
      expect(last).toBeGreaterThan(10);
      return;
    }
    expect(['sealed', 'vault.unreadable']).toContain(state);
    expect((await readRemains(options)).inventory).toEqual(inventory);
  }
});

it('a key of another CA is not written', async () => {
  const wrong = { ...recovered, etcdCa: { ...etcdCa, key: kubernetesCa.key } };
  await expect(writeRecovered(options, wrong)).rejects.toMatchObject({ code: 'vault.ca-mismatch' });
});
