import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { KEELSON_VERSION } from '../model/keelson-version.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { parseCertificate } from '../model/x509.ts';
import type { Clock } from '../ports/clock.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import type { ClusterIdentity, Inventory } from '../ports/vault.ts';
import { type Applied, inventoryOf } from '../testing/views/inventory.ts';
import { type FileSystem, realFileSystem } from './files.ts';
import { readDestroyed } from './inventory.ts';
import { createVault, type VaultOptions } from './vault.ts';

const clock: Clock = {
  now: () => new Date('2026-11-21T10:15:00Z'),
  sleep: () => Promise.resolve(),
  monotonicMs: () => performance.now(),
};

const identity: ClusterIdentity = {
  clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d',
  clusterToken: 'keelson-lab-3f9a1c52',
  createdAt: '2026-11-21T10:15:00.000Z',
  etcd: { phase: 'new' },
};
const OTHER_UID = '00000000-7a53-4a39-8a8e-7c6f5a1b2c3d';

async function recipientsOf(count: number): Promise<string[]> {
  const keys = await Promise.all(Array.from({ length: count }, () => generateX25519Identity()));
  return Promise.all(keys.map((key) => identityToRecipient(key)));
}

function makeCa(name: string): CertificatePair {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-vault-ca-'));
  const key = join(folder, 'key');
  const args = [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-keyout',
    key,
    '-subj',
    `/CN=${name}`,
  ];
  const certificate = execFileSync('openssl', args, { encoding: 'utf8', stdio: 'pipe' });
  const pair = { certificate, key: new Secret(readFileSync(key, 'utf8')) };
  rmSync(folder, { recursive: true });
  return pair;
}

let ca: CertificatePair;
let otherCa: CertificatePair;
beforeAll(() => {
  ca = makeCa('etcd-ca');
  otherCa = makeCa('etcd-ca');
});

let home: string;
let folder: string;
let identityFile: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'keelson-vault-'));
  folder = join(home, 'site', '.keelson', 'lab');
  identityFile = join(home, 'config', 'keelson', 'identity.txt');
});
afterEach(() => rmSync(home, { recursive: true }));

function vault(changes: Partial<VaultOptions> = {}) {
  return createVault({ folder, cluster: 'lab', identityFile, recipients: [], clock, ...changes });
}

function inventory(changes: Applied = {}): Inventory {
  return inventoryOf({
    clusterUid: identity.clusterUid,
    hosts: [{ name: 'etcd-0', address: '10.77.0.10', machineId: 'c0ffee', roles: ['etcd'] }],
    caFingerprint256: parseCertificate(ca.certificate).fingerprint256,
    ...changes,
  });
}

async function filled() {
  const made = vault();
  await made.create(identity);
  await made.storeEtcdCa(ca);
  await made.saveInventory(inventory());
  return made;
}

function file(name: string): string {
  return join(folder, name);
}

describe('a vault', () => {
  it('is absent until it is created, and asking makes nothing', async () => {
    expect(await vault().read()).toEqual({ is: 'absent' });
    expect(readdirSync(home)).toEqual([]);
  });

  it('gives back what was put in', async () => {
    const made = await filled();
    expect(await made.read()).toEqual({
      is: 'open',
      identity,
      changedBy: KEELSON_VERSION,
      caCertificate: ca.certificate,
      hasCaKey: true,
      clusterKeys: new Map(),
      backupAccess: new Map(),
      recipients: [expect.stringMatching(/^age1/)],
      sealsFor: [expect.stringMatching(/^age1/)],
      version: { isStored: false, overrules: 0 },
      inventory: inventory(),
      reseal: null,
    });
    const kept = await made.etcdCa();
    expect(kept.certificate).toBe(ca.certificate);
    expect(reveal(kept.key)).toBe(reveal(ca.key));
  });

  it('makes the age identity on first use, says so once, and keeps one that is there', async () => {
    expect(await vault().create(identity)).toEqual({ identityMade: identityFile });
    const text = readFileSync(identityFile, 'utf8');
    const [, recipient] =
      /^# created: 2026-11-21T10:15:00Z\n# public key: (age1\w+)\nAGE-SECRET-KEY-1\w+\n$/.exec(text) ?? [];
    expect(await identityToRecipient(text.trim().split('\n').at(-1) ?? '')).toBe(recipient);
    expect(statSync(identityFile).mode & 0o777).toBe(0o600);
    expect(await vault().create(identity)).toEqual({ identityMade: null });
    expect(await vault({ folder: join(home, 'second') }).create(identity)).toEqual({ identityMade: null });
    expect(readFileSync(identityFile, 'utf8')).toBe(text);
  });

  it('knows what nodes were perhaps told until that is recorded', async () => {
    const made = await filled();
    const told = { kubelet: { maxPods: 20 }, kubeProxy: {} };
    await made.saveTold(told);
    expect(await made.read()).toMatchObject({ is: 'open', told });
    await made.saveTold(null);
    await made.saveTold(null);
    expect(await made.read()).not.toHaveProperty('told');
    expect(existsSync(file('told.json'))).toBe(false);
  });

  it('keeps the applied configuration sealed, also for a new recipient, and works without it', async () => {
    const made = await filled();
    expect(await made.appliedConfig()).toBeNull();
    const { inventory } = (await made.read()) as { inventory: Inventory };
    const config = { spec: { etcd: { extraArgs: [{ name: 'auth-token', value: 'a-secret' }] } } };
    await made.saveInventory(inventory, config);
    expect(readFileSync(file('applied.age'), 'utf8')).not.toContain('a-secret');
    const key = await generateX25519Identity();
    await vault({ recipients: [await identityToRecipient(key)] }).reseal();
    writeFileSync(join(home, 'other.txt'), `${key}\n`, { mode: 0o600 });
    expect(await vault({ identityFile: join(home, 'other.txt') }).appliedConfig()).toEqual(config);
    writeFileSync(file('applied.age'), '<<<<<<< HEAD');
    expect([await made.appliedConfig(), (await made.read()).is]).toEqual([null, 'open']);
    await made.retire();
    expect(existsSync(file('applied.age'))).toBe(false);
  });

  it('keeps everything from other users, and nothing secret in clear', async () => {
    mkdirSync(folder, { recursive: true });
    chmodSync(folder, 0o755);
    await filled();
    expect(statSync(folder).mode & 0o777).toBe(0o700);
    const names = readdirSync(folder);
    expect(names.sort()).toEqual([
      'README.txt',
      'changed-by.txt',
      'cluster.age',
      'etcd-ca.crt',
      'etcd-ca.key.age',
      'inventory.json',
      'recipients.txt',
    ]);
    for (const name of names) {
      expect(statSync(file(name)).mode & 0o777).toBe(0o600);
      const text = readFileSync(file(name), 'utf8');
      expect(text).not.toContain('PRIVATE KEY');
      expect(text).not.toContain(identity.clusterToken);
    }
  });

  it('is changed also in a directory whose mode only somebody else can change, as in the checkout of a CI', async () => {
    const refuse = (code: string) => async () => {
      throw Object.assign(new Error(code), { code });
    };
    mkdirSync(folder, { recursive: true });
    chmodSync(folder, 0o777);
    await vault({ fs: { ...realFileSystem, chmod: refuse('EPERM') } }).create(identity);
    expect(await vault().read()).toMatchObject({ is: 'open' });
    chmodSync(folder, 0o777);
    const broken = vault({ fs: { ...realFileSystem, chmod: refuse('EIO') } });
    await expect(broken.saveInventory(inventory())).rejects.toMatchObject({ code: 'vault.write-failed' });
  });

  it('makes folders that only the user can enter', async () => {
    await vault().create(identity);
    for (const path of [folder, join(home, 'site', '.keelson'), join(home, 'config', 'keelson')]) {
      expect(statSync(path).mode & 0o777).toBe(0o700);
    }
  });
});

describe('a vault without its identity', () => {
  it('is sealed and still shows what is in clear', async () => {
    const made = await filled();
    rmSync(identityFile);
    expect(await made.read()).toMatchObject({
      is: 'sealed',
      code: 'vault.identity-missing',
      because: expect.stringContaining(identityFile),
      caCertificate: ca.certificate,
      inventory: inventory(),
    });
    writeFileSync(identityFile, await generateX25519Identity());
    expect(await made.read()).toMatchObject({ is: 'sealed', code: 'vault.identity-wrong' });
  });

  it('is neither changed nor created again', async () => {
    const made = await filled();
    const before = readFileSync(file('cluster.age'), 'utf8');
    rmSync(identityFile);
    for (const attempt of [
      () => made.create(identity),
      () => made.updateEtcd({ phase: 'founding' }),
      () => made.storeEtcdCa(ca),
      () => made.saveInventory(inventory()),
      () => made.etcdCa(),
      () => made.reseal(),
    ]) {
      await expect(attempt()).rejects.toMatchObject({ code: 'vault.identity-missing' });
    }
    expect(existsSync(identityFile)).toBe(false);
    expect(readFileSync(file('cluster.age'), 'utf8')).toBe(before);
  });

  it.each([
    ['', 'no identity'],
    ['-----BEGIN AGE ENCRYPTED FILE-----\n', 'not a plain age identity'],
    ['AGE-SECRET-KEY-1QQQQ\n', 'not a plain age identity'],
  ])('refuses the identity file %j without quoting it', async (text, message) => {
    const made = await filled();
    writeFileSync(identityFile, text);
    const error = await made.read().catch((e: unknown) => e);
    expect(error).toMatchObject({ code: 'vault.identity-unreadable', message: expect.stringContaining(message) });
    expect(JSON.stringify(error)).not.toContain('QQQQ');
  });
});

describe('what a vault records', () => {
  it('of etcd only goes forwards', async () => {
    const made = await filled();
    await made.updateEtcd({ phase: 'founding' });
    await made.updateEtcd({ phase: 'founded', clusterId: 'cdf818194e3a8c32', foundedAt: '2026-11-21T10:20:00.000Z' });
    for (const back of [
      { phase: 'new' },
      { phase: 'founding' },
      { phase: 'founded', clusterId: '1111' },
      { phase: 'handed-over' },
    ] as const) {
      await expect(made.updateEtcd(back)).rejects.toMatchObject({ code: 'vault.conflict', exitCode: 5 });
    }
    await expect(made.restartFounding('another')).rejects.toMatchObject({ code: 'vault.conflict' });
    expect(await made.read()).toMatchObject({
      identity: { etcd: { phase: 'founded', clusterId: 'cdf818194e3a8c32' } },
    });
    await made.updateEtcd({
      phase: 'handed-over',
      clusterId: 'cdf818194e3a8c32',
      handedOverAt: '2026-11-21T10:21:00.000Z',
    });
    expect(await made.read()).toMatchObject({ identity: { etcd: { phase: 'handed-over' } } });
  });

  it('lets a founding start over with another token before the cluster is founded', async () => {
    const made = await filled();
    await made.updateEtcd({ phase: 'founding' });
    await made.restartFounding('keelson-lab-second');
    expect(await made.read()).toMatchObject({
      identity: { ...identity, clusterToken: 'keelson-lab-second', etcd: { phase: 'founding' } },
    });
  });

  it('needs a cluster id with a founded cluster', async () => {
    const made = await filled();
    await expect(made.updateEtcd({ phase: 'founded' })).rejects.toMatchObject({ code: 'vault.conflict' });
  });

  it('is never written over by another cluster, another CA, or another cluster’s inventory', async () => {
    const made = await filled();
    await expect(made.create({ ...identity, clusterUid: OTHER_UID })).rejects.toMatchObject({ code: 'vault.conflict' });
    await expect(made.storeEtcdCa(otherCa)).rejects.toMatchObject({ code: 'vault.conflict' });
    await expect(made.saveInventory(inventory({ clusterUid: OTHER_UID }))).rejects.toMatchObject({
      code: 'vault.conflict',
    });
    await expect(made.saveInventory(inventory({ caFingerprint256: 'f'.repeat(64) }))).rejects.toMatchObject({
      code: 'vault.conflict',
    });
    expect(await made.read()).toMatchObject({
      identity,
      caCertificate: ca.certificate,
      hasCaKey: true,
      inventory: inventory(),
    });
  });

  it('takes another CA until the cluster is bootstrapped, also in the place of one that has lost its key', async () => {
    const made = vault();
    await made.create(identity);
    await made.storeEtcdCa(ca);
    await expect(made.storeEtcdCa({ ...otherCa, key: ca.key })).rejects.toMatchObject({ code: 'vault.ca-mismatch' });
    expect(await made.read()).toMatchObject({ caCertificate: ca.certificate, hasCaKey: true });
    await made.storeEtcdCa(otherCa);
    expect(await made.read()).toMatchObject({ caCertificate: otherCa.certificate, hasCaKey: true });
    await made.updateEtcd({ phase: 'founding' });
    rmSync(file('etcd-ca.key.age'));
    await made.storeEtcdCa(ca);
    expect(reveal((await made.etcdCa()).key)).toBe(reveal(ca.key));
    await made.updateEtcd({ phase: 'founded', clusterId: 'cdf818194e3a8c32', foundedAt: '2026-11-21T10:20:00.000Z' });
    await expect(made.storeEtcdCa(otherCa)).rejects.toMatchObject({ code: 'vault.conflict' });
    expect(await made.read()).toMatchObject({ caCertificate: ca.certificate, hasCaKey: true });
  });

  it('stays as it is when the same is created and stored again', async () => {
    const made = await filled();
    await made.updateEtcd({ phase: 'founding' });
    const before = readdirSync(folder).map((name) => readFileSync(file(name), 'utf8'));
    await made.create(identity);
    await made.storeEtcdCa(ca);
    expect(readdirSync(folder).map((name) => readFileSync(file(name), 'utf8'))).toEqual(before);
  });

  it('takes no CA whose halves do not belong together', async () => {
    const made = vault();
    await made.create(identity);
    await expect(made.storeEtcdCa({ ...ca, key: otherCa.key })).rejects.toMatchObject({ code: 'vault.ca-mismatch' });
    await expect(made.etcdCa()).rejects.toMatchObject({ code: 'vault.absent' });
  });

  it('can get a lost CA key back for the same certificate', async () => {
    const made = await filled();
    rmSync(file('etcd-ca.key.age'));
    expect(await made.read()).toMatchObject({ is: 'open', hasCaKey: false, caCertificate: ca.certificate });
    await made.storeEtcdCa(ca);
    expect(await made.read()).toMatchObject({ hasCaKey: true });
  });

  it('needs a vault', async () => {
    await expect(vault().updateEtcd({ phase: 'founding' })).rejects.toMatchObject({ code: 'vault.absent' });
    await expect(vault().etcdCa()).rejects.toMatchObject({ code: 'vault.absent' });
    expect(existsSync(folder)).toBe(false);
  });
});

describe('damage', () => {
  it('of the record that makes a vault is never taken for an absent vault', async () => {
    const made = await filled();
    rmSync(file('cluster.age'));
    await expect(made.read()).rejects.toMatchObject({
      code: 'vault.unreadable',
      message: expect.stringContaining('cluster.age is missing'),
    });
    await expect(made.create(identity)).rejects.toMatchObject({ code: 'vault.unreadable' });
    for (const name of ['inventory.json', 'etcd-ca.key.age']) rmSync(file(name));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable' });
  });

  it.each(['cluster.age', 'etcd-ca.key.age', 'etcd-ca.crt', 'inventory.json', 'recipients.txt'])(
    'of %s is found, wherever it is cut off',
    async (name) => {
      const made = await filled();
      const whole = readFileSync(file(name), 'utf8');
      for (const part of [0, 0.02, 0.3, 0.6, 0.9]) {
        writeFileSync(file(name), whole.slice(0, Math.floor(whole.length * part)));
        // A list of recipients that is cut off after its first line can still be read. The files then have to be sealed again.
        const seen = await made.read().catch((error: unknown) => error);
        if (name === 'recipients.txt' && part >= 0.3)
          expect(seen).toMatchObject({ is: 'open', reseal: expect.anything() });
        else expect(seen).toMatchObject({ code: 'vault.unreadable', details: { where: file(name) } });
      }
    },
  );

  it.each(['cluster.age', 'etcd-ca.key.age'])(
    'of %s is found when a character in its middle has changed',
    async (name) => {
      const made = await filled();
      const whole = readFileSync(file(name), 'utf8');
      for (const at of [0.2, 0.5, 0.8]) {
        const index = Math.floor(whole.length * at);
        writeFileSync(file(name), whole.slice(0, index) + (whole[index] === 'A' ? 'B' : 'A') + whole.slice(index + 1));
        await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable', details: { where: file(name) } });
      }
    },
  );

  it('is files of two vaults together', async () => {
    const made = await filled();
    const second = vault({ folder: join(home, 'second') });
    await second.create({ ...identity, clusterUid: OTHER_UID });
    await second.storeEtcdCa(otherCa);
    const own = readFileSync(file('etcd-ca.key.age'));
    writeFileSync(file('etcd-ca.key.age'), readFileSync(join(home, 'second', 'etcd-ca.key.age')));
    await expect(made.read()).rejects.toMatchObject({
      code: 'vault.unreadable',
      message: expect.stringContaining('another cluster'),
    });
    writeFileSync(file('etcd-ca.key.age'), own);
    const certificate = readFileSync(file('etcd-ca.crt'));
    writeFileSync(file('etcd-ca.crt'), otherCa.certificate);
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.ca-mismatch' });
    rmSync(file('inventory.json'));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.ca-mismatch' });
    writeFileSync(file('etcd-ca.crt'), certificate);
    writeFileSync(file('cluster.age'), readFileSync(join(home, 'second', 'cluster.age')));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable' });
  });

  it('of a cluster with nodes lacks none of their authorities: new ones would be trusted by nobody', async () => {
    const made = await filled();
    const settings = { kubelet: {}, kubeProxy: {}, certSANs: [], cni: 'flannel', criSocket: '' };
    await made.saveInventory(inventory({ settings }));
    await expect(made.read()).rejects.toMatchObject({
      code: 'vault.unreadable',
      details: { where: file('kubernetes-ca.crt') },
    });
  });

  it('has a higher version with a company’s chain, and only while a machine moves, so that 0.1.0 does not call it damaged', async () => {
    const made = await filled();
    const versions = async () => [
      JSON.parse(reveal(await made.unseal(readFileSync(file('cluster.age'), 'utf8')))).version,
      JSON.parse(readFileSync(file('inventory.json'), 'utf8')).version,
    ];
    const chains = [{ chain: ca.certificate, anchor: otherCa.certificate }];
    const hosts = inventory().hosts.map((host) => ({ ...host, movedFrom: ['10.76.0.10'] }));
    expect(await versions()).toEqual([1, 1]);
    await made.storeChains(chains);
    await made.saveInventory({ ...inventory(), hosts });
    expect(await versions()).toEqual([4, 2]);
    expect(await made.read()).toMatchObject({ identity: { chains }, inventory: { hosts } });
    await made.saveInventory(inventory());
    expect(await versions()).toEqual([4, 1]);
    await made.saveJoining(hosts);
    expect(JSON.parse(readFileSync(file('joining.json'), 'utf8')).version).toBe(2);
    expect(await made.read()).toMatchObject({ joining: hosts });
  });

  it('marks a destroyed machine, in a format that an older keelson refuses', async () => {
    const made = await filled();
    const [first] = inventory().hosts.map(({ name }) => name);
    await made.recordDestroyed(first === undefined ? [] : [first]);
    expect(JSON.parse(readFileSync(file('inventory.json'), 'utf8')).version).toBe(4);
    expect(await readDestroyed(file('.'))).toEqual([first]);
  });

  it('is told from a newer version', async () => {
    const made = await filled();
    const text = readFileSync(file('inventory.json'), 'utf8');
    writeFileSync(file('inventory.json'), text.replace('"version": 1', '"version": 5'));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.version' });
    writeFileSync(file('inventory.json'), text.replace('"version": 1', '"version": 0'));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable' });
    writeFileSync(file('inventory.json'), text.replace('"dataDir"', '"dataDirectory"'));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable' });
  });
});

describe('a vault that was checked out of git', () => {
  /** Changes the text of each file in the directory. */
  function rewrite(change: (text: string) => string): void {
    for (const name of readdirSync(folder)) writeFileSync(file(name), change(readFileSync(file(name), 'utf8')));
  }

  it.each([
    ['CRLF', (text: string) => text.replaceAll('\n', '\r\n')],
    ['a byte-order mark', (text: string) => `\ufeff${text}`],
    ['both', (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`],
  ])('with %s says the same, and nothing is to be sealed or stored again', async (_, change) => {
    const made = await filled();
    const account = makeCa('kubernetes');
    await made.storeClusterKey('kubernetes-ca', { public: account.certificate, key: account.key });
    await made.saveTold({ kubelet: { maxPods: 20 }, kubeProxy: {} });
    const before = await made.read();
    rewrite(change);
    expect(await made.read()).toEqual(before);
    expect((await made.etcdCa()).certificate).toBe(ca.certificate);
    await made.storeEtcdCa(ca);
    await made.storeClusterKey('kubernetes-ca', { public: account.certificate, key: account.key });
    await made.updateEtcd({ phase: 'founding' });
  });

  it.each([
    ['kubernetes-ca', 'kubernetes-ca.crt'],
    ['service-account', 'service-account.pub'],
  ] as const)('with a truncated public file of %s names that file, not the key', async (key, name) => {
    const made = await filled();
    await made.storeClusterKey(key, { public: otherCa.certificate, key: otherCa.key });
    writeFileSync(file(name), otherCa.certificate.slice(0, 100));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable', details: { where: file(name) } });
  });

  it.each(['recipients.txt', 'inventory.json', 'told.json', 'etcd-ca.crt', 'cluster.age', 'etcd-ca.key.age'])(
    'with a conflict in %s says where, and takes neither side',
    async (name) => {
      const made = await filled();
      await made.saveTold({ kubelet: {}, kubeProxy: {} });
      const [first, ...rest] = readFileSync(file(name), 'utf8').split('\n');
      const sides = ['<<<<<<< HEAD', ...rest, '=======', ...rest, '>>>>>>> theirs'];
      for (const text of [
        [first, ...sides],
        [first, '=======', ...rest],
        [first, ...rest, '||||||| merged common ancestors'],
      ]) {
        writeFileSync(file(name), text.join('\r\n'));
        const line = text.findIndex((t) => /^[<=|]{7}/.test(t ?? '')) + 1;
        await expect(made.read()).rejects.toMatchObject({
          code: 'vault.merge-conflict',
          message: expect.stringContaining(`${file(name)}:${line} `),
          details: { where: `${file(name)}:${line}` },
        });
        await expect(made.reseal()).rejects.toMatchObject({ code: 'vault.merge-conflict' });
      }
    },
  );
});

describe('recipients', () => {
  it('of the configuration can open the vault, after a reseal when it was made without them', async () => {
    const made = await filled();
    const colleague = await generateX25519Identity();
    const theirs = join(home, 'colleague.txt');
    writeFileSync(theirs, `${colleague}\n`);
    const recipients = [await identityToRecipient(colleague)];
    expect(await vault({ identityFile: theirs, recipients }).read()).toMatchObject({
      is: 'sealed',
      code: 'vault.identity-wrong',
    });
    expect(await vault({ recipients }).read()).toMatchObject({ is: 'open', reseal: expect.anything() });
    await vault({ recipients }).reseal();
    expect(await vault({ identityFile: theirs, recipients }).read()).toMatchObject({ is: 'open', hasCaKey: true });
    expect(await vault({ recipients }).read()).toMatchObject({ is: 'open', reseal: null });
    // The other recipient is removed again.
    expect(await made.read()).toMatchObject({ is: 'open', reseal: expect.anything() });
    await made.reseal();
    expect(await vault({ identityFile: theirs, recipients }).read()).toMatchObject({ is: 'sealed' });
  });

  it('are everybody once the list names the user’s own; what recipients.txt says is never taken over', async () => {
    const made = await filled();
    const own = await identityToRecipient(readFileSync(identityFile, 'utf8').trim().split('\n').at(-1) ?? '');
    const [theirs, stranger] = await recipientsOf(2);
    expect(await made.read()).toMatchObject({ reseal: null });
    writeFileSync(file('recipients.txt'), `${readFileSync(file('recipients.txt'), 'utf8')}${stranger}\n`);
    expect(await vault({ recipients: [theirs ?? ''] }).read()).toMatchObject({
      reseal: { add: [theirs], remove: [stranger], own: [own], listed: false },
    });
    const listed = vault({ recipients: [theirs ?? '', own] });
    expect(await listed.read()).toMatchObject({ reseal: { add: [theirs], remove: [stranger], listed: true } });
    await listed.reseal();
    expect(await listed.read()).toMatchObject({ is: 'open', hasCaKey: true, reseal: null });
    expect(readFileSync(file('recipients.txt'), 'utf8')).not.toContain(stranger);
    // Two stanzas mean two recipients.
    for (const name of ['cluster.age', 'etcd-ca.key.age']) {
      const text = Buffer.from(readFileSync(file(name), 'utf8').split('\n').slice(1, -2).join(''), 'base64').toString(
        'latin1',
      );
      expect(text.match(/-> X25519 /g), name).toHaveLength(2);
    }
  });

  it('keep the old files when the new ones cannot be opened', async () => {
    await filled();
    const names = ['cluster.age', 'etcd-ca.key.age', 'recipients.txt'];
    const texts = (): string[] => names.map((name) => readFileSync(file(name), 'utf8'));
    const before = texts();
    const recipients = await recipientsOf(1);
    // The disk gives back something else than what was written.
    const fs: FileSystem = new Proxy(realFileSystem, {
      get: (target, name: keyof FileSystem) =>
        name !== 'readFile'
          ? Reflect.get(target, name)
          : async (path: string, options: 'utf8') => {
              const text = await target.readFile(path, options);
              return path.endsWith('.tmp') ? text.replace(/.(?=\n-----END)/, '') : text;
            },
    });
    await expect(vault({ recipients, fs }).reseal()).rejects.toMatchObject({ code: 'vault.write-failed' });
    expect(texts()).toEqual(before);
    expect(readdirSync(folder).filter((name) => name.endsWith('.tmp'))).toEqual([]);
  });

  it.each(['ssh-ed25519 AAAA', 'age1qqqq', '', 'AGE-SECRET-KEY-1QQQQ'])(
    'refuses %j before anything is made',
    async (recipient) => {
      await expect(vault({ recipients: [recipient] }).create(identity)).rejects.toMatchObject({
        code: 'vault.recipient-invalid',
      });
      expect(readdirSync(home)).toEqual([]);
    },
  );
});

describe('a vault that was read before', () => {
  it('notices a file that has changed or appeared, and an identity that is gone', async () => {
    await filled();
    const kept = vault();
    const before = await kept.read();
    writeFileSync(file('rotation.age'), 'damaged');
    await expect(kept.read()).rejects.toMatchObject({ code: 'vault.unreadable' });
    rmSync(file('rotation.age'));
    expect(await kept.read()).toEqual(before);
    writeFileSync(file('etcd-ca.crt'), otherCa.certificate);
    await expect(kept.etcdCa()).rejects.toMatchObject({ code: 'vault.ca-mismatch' });
    writeFileSync(file('etcd-ca.crt'), ca.certificate);
    rmSync(identityFile);
    expect(await kept.read()).toMatchObject({ is: 'sealed' });
  });
});

describe('retire', () => {
  it('moves the records aside and leaves an absent vault with its journals', async () => {
    const made = await filled();
    mkdirSync(file('runs'));
    const target = await made.retire();
    expect(target).toBe(file(`retired-${identity.clusterUid}`));
    expect(readdirSync(target).sort()).toEqual([
      'changed-by.txt',
      'cluster.age',
      'etcd-ca.crt',
      'etcd-ca.key.age',
      'inventory.json',
    ]);
    expect(await made.read()).toEqual({ is: 'absent' });
    expect(existsSync(file('runs'))).toBe(true);
    await made.create({ ...identity, clusterUid: OTHER_UID });
    expect(await made.read()).toMatchObject({ is: 'open', identity: { clusterUid: OTHER_UID } });
  });

  it('keeps a released vault usable and marked, even if the move is interrupted at each file', async () => {
    await (await filled()).recordRelease(identity.createdAt);
    const marked = { is: 'open', identity: { releasedAt: identity.createdAt } };
    const target = file(`released-${identity.clusterUid}`);
    const rename: FileSystem['rename'] = async (from, to) => {
      await realFileSystem.rename(from, to);
      if (String(to).startsWith(target)) throw new Error('killed');
    };
    for (let left = 5; left > 0; left -= 1) {
      expect(await vault().read()).toMatchObject(marked);
      await expect(vault({ fs: { ...realFileSystem, rename } }).retire()).rejects.toThrow();
    }
    expect(await vault().read()).toEqual({ is: 'absent' });
    expect(await vault({ folder: target }).read()).toMatchObject({ ...marked, hasCaKey: true });
  });

  it('needs no identity', async () => {
    const made = await filled();
    rmSync(identityFile);
    await made.retire();
    expect(await made.read()).toEqual({ is: 'absent' });
  });
});

it('says what failed when the directory cannot be written', async () => {
  writeFileSync(join(home, 'site'), 'a file where a directory belongs');
  await expect(vault().create(identity)).rejects.toMatchObject({ code: 'vault.unreadable' });
  rmSync(join(home, 'site'));
  writeFileSync(join(home, 'config'), 'a file where a directory belongs');
  await expect(vault().create(identity)).rejects.toMatchObject({ code: 'vault.identity-unreadable' });
});
