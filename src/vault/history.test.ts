import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { reveal } from '../model/reveal.ts';
import { createIssuer } from '../pki/issuer.ts';
import { keyIds } from '../ports/history.ts';
import { backupIdentity } from './backup.ts';
import { unpackVault } from './copy.ts';
import { checkVersion, decodeHeader } from './records.ts';
import { createVault } from './vault.ts';

const clock = {
  now: () => new Date('2026-11-21T10:15:00Z'),
  sleep: () => Promise.resolve(),
  monotonicMs: () => performance.now(),
};
const pki = createIssuer({ clock });
const home = mkdtempSync(join(tmpdir(), 'keelson-history-'));
afterAll(() => rmSync(home, { recursive: true }));

const at = (name: string) =>
  createVault({
    folder: join(home, name),
    cluster: 'lab',
    identityFile: join(home, 'identity.txt'),
    recipients: [],
    clock,
  });
const copy = (from: string, to: string): void => cpSync(join(home, from), join(home, to), { recursive: true });
const [former, next] = [await pki.createKeyPair('ecdsa-p256'), await pki.createKeyPair('ecdsa-p256')];

// These tests share one rotation after a theft. They copy the vault's directory after each of its steps.
beforeAll(async () => {
  const vault = at('ended');
  const etcd = { phase: 'handed-over', clusterId: 'c0ffee' } as const;
  await vault.create({
    clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d',
    clusterToken: 'token',
    createdAt: '2026-11-21T10:15:00.000Z',
    etcd,
  });
  await vault.storeClusterKey('service-account', former);
  copy('ended', 'before');
  await vault.beginKeyRotation({ keys: new Map([['service-account', next]]), stolen: true });
  copy('ended', 'trust');
  for (const pass of ['issue', 'drop'] as const) {
    await vault.moveKeyRotation({ pass });
    copy('ended', pass);
  }
  await vault.endKeyRotation();
});

it('a record that a copy has left over is ignored, also by a restore on new machines', async () => {
  copy('trust', 'twice');
  copy('ended', 'twice');
  expect(await at('twice').read()).not.toHaveProperty('keyRotation');
  const seed = {
    file: '/b',
    sha256: 'f'.repeat(64),
    sizeBytes: 1,
    createdAt: '2026-11-22T10:15:00.000Z',
    revision: '7',
    etcdVersion: '3.6.8',
    bump: 1000,
  };
  await at('twice').beginAnew(seed, 'another');
  expect((await at('twice').clusterKey('service-account')).public).toBe(next.public);
});

it.each([
  { what: 'a missing record', of: 'issue', files: ['key-rotation.age'], from: null, says: 'is missing' },
  { what: 'a reverted record', of: 'issue', files: ['key-rotation.age'], from: 'trust', says: 'earlier pass' },
  {
    what: 'a reverted key',
    of: 'ended',
    files: ['service-account.pub', 'service-account.key.age'],
    from: 'before',
    says: 'has replaced',
  },
  {
    what: 'a left-over record beside a reverted history',
    of: 'ended',
    files: ['key-rotation.age', 'cluster.age'],
    from: 'trust',
    says: 'is older than',
  },
])('$what is refused', async ({ what, of, files, from, says }) => {
  copy(of, what);
  for (const file of files)
    if (from === null) rmSync(join(home, what, file));
    else copy(join(from, file), join(what, file));
  await expect(at(what).read()).rejects.toMatchObject({
    code: 'vault.unreadable',
    message: expect.stringContaining(says),
  });
});

it('the theft outlasts the rotation', async () => {
  const thefts = [{ keys: keyIds('service-account', former.public) }];
  expect(await at('ended').read()).toMatchObject({ identity: { history: { serial: 3, thefts } } });
});

it('an older keelson opens the vault until it has a history, and then says that it is too old', async () => {
  const versionOf = async (name: string) => {
    const text = await at(name).unseal(readFileSync(join(home, name, 'cluster.age'), 'utf8'));
    return decodeHeader(reveal(text), name).version;
  };
  expect([await versionOf('before'), await versionOf('trust')]).toEqual([1, 2]);
  expect(() => checkVersion(2, 'cluster.age')).toThrow(
    'has format version 2, but this keelson reads only up to version 1',
  );
});

it('a sealed copy gives the same vault, and keeps recorded host keys', async () => {
  writeFileSync(join(home, 'ended', 'known_hosts'), 'former\n');
  mkdirSync(join(home, 'unpacked'));
  writeFileSync(join(home, 'unpacked', 'known_hosts'), 'present\n');
  await unpackVault(
    await at('ended').sealedCopy(),
    join(home, 'unpacked'),
    await backupIdentity(join(home, 'identity.txt')),
    'vault.age',
  );
  expect(await at('unpacked').read()).toEqual(await at('ended').read());
  expect(readFileSync(join(home, 'unpacked', 'known_hosts'), 'utf8')).toBe('present\n');
});

it('an interrupted unpacking goes on, and another vault is left alone', async () => {
  const [sealed, identity] = [await at('ended').sealedCopy(), await backupIdentity(join(home, 'identity.txt'))];
  copy('ended', 'half');
  rmSync(join(home, 'half', 'cluster.age'));
  expect(await unpackVault(sealed, join(home, 'half'), identity, 'vault.age')).toEqual([
    join(home, 'half', 'cluster.age'),
  ]);
  expect(await unpackVault(sealed, join(home, 'before'), identity, 'vault.age')).toEqual([]);
});
