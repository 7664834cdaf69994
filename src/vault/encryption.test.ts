import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { type EncryptionState, encryptionText } from '../ports/encryption.ts';
import { manualClock } from '../testing/manual-clock.ts';
import { parseEncryptionText } from './records.ts';
import { readRemains } from './recover.ts';
import { createVault } from './vault.ts';

const [a, b] = [Buffer.alloc(32, 1).toString('base64'), Buffer.alloc(32, 2).toString('base64')];
const using = (serial: number, key: string): EncryptionState => ({
  serial,
  reads: [key],
  writes: key,
  wanted: key,
  resources: ['secrets'],
  since: serial,
});

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(memoryFolder, 'keelson-encryption-'));
});
afterEach(() => rmSync(home, { recursive: true }));

it('keeps every encryption key sealed, and never goes back to an earlier state', async () => {
  const [clock, folder, identityFile] = [manualClock(), join(home, 'lab'), join(home, 'identity.txt')];
  const vault = createVault({ folder, cluster: 'lab', identityFile, recipients: [], clock });
  const ids = { clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d', clusterToken: 'token' };
  await vault.create({ ...ids, createdAt: clock.now().toISOString(), etcd: { phase: 'new' } });
  await vault.storeEncryption(using(1, 'a'), new Map([['a', new Secret(a)]]));
  await vault.storeEncryption(
    using(2, 'b'),
    new Map([
      ['b', new Secret(b)],
      ['a', new Secret(b)],
    ]),
  );
  for (const state of [using(1, 'a'), using(3, 'c')])
    await expect(vault.storeEncryption(state, new Map())).rejects.toMatchObject({ code: 'vault.conflict' });
  await vault.reseal();

  const keys = [...(await vault.encryptionKeys())].map(([name, key]) => [name, reveal(key)]);
  expect(Object.fromEntries(keys)).toEqual({ a, b });
  expect(await vault.read()).toMatchObject({ encryption: using(2, 'b') });
  expect((await readRemains({ folder, identityFile })).encryption?.keys.size).toBe(2);
  expect(readFileSync(join(folder, 'encryption.age'), 'utf8')).not.toContain(b);
  expect(readdirSync(await vault.retire())).toContain('encryption.age');
});

it('reads a control plane’s file back, unless somebody has changed it', () => {
  const text = reveal(encryptionText({ state: using(2, 'b'), keys: new Map([['b', new Secret(b)]]) }));
  expect(parseEncryptionText(text)?.state).toEqual(using(2, 'b'));
  for (const damaged of ['', text.slice(0, -9), text.replaceAll('name: b', 'name: c')])
    expect(parseEncryptionText(damaged)).toBeNull();
});
