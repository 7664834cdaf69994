import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import type { Vault } from '../ports/vault.ts';
import { manualClock } from '../testing/manual-clock.ts';
import { createVault } from './vault.ts';

const clock = manualClock();
const at = clock.now().toISOString();
const drill = { at, backup: 'lab.backup', seconds: 9.5, objects: 300, notTested: 0, failure: 'secrets shop/db' };
const create = (clusterUid: string) =>
  vault.create({ clusterUid, clusterToken: 'token', createdAt: at, etcd: { phase: 'new' } });

let home: string;
let file: string;
let vault: Vault;
beforeEach(async () => {
  home = mkdtempSync(join(memoryFolder, 'keelson-vault-drill-'));
  file = join(home, 'lab/drill.json');
  const identityFile = join(home, 'identity.txt');
  vault = createVault({ folder: join(home, 'lab'), cluster: 'lab', identityFile, recipients: [], clock });
  await create('3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d');
  await vault.recordDrill(drill);
});
afterEach(() => rmSync(home, { recursive: true }));

it('a drill’s record replaces the last one, and changes no file that an older keelson reads', async () => {
  expect(await vault.read()).toMatchObject({ drill });
  const before = readFileSync(join(home, 'lab/cluster.age'));
  const { failure: _failure, ...passed } = drill;
  await vault.recordDrill(passed);
  expect(await vault.read()).toHaveProperty('drill', passed);
  expect(readFileSync(join(home, 'lab/cluster.age'))).toEqual(before);
});

it.each([
  ['a git conflict', (text: string) => `<<<<<<< HEAD\n${text}`],
  ['a later format', (text: string) => text.replace('"version": 1', '"version": 2')],
])('the vault opens without a record that has %s', async (_name, change) => {
  writeFileSync(file, change(readFileSync(file, 'utf8')));
  expect(await vault.read()).toMatchObject({ is: 'open' });
  expect(await vault.read()).not.toHaveProperty('drill');
});

it('the vault names a git conflict in the record, which may hide a failed drill', async () => {
  writeFileSync(file, `<<<<<<< HEAD\n${readFileSync(file, 'utf8')}`);
  expect(await vault.read()).toMatchObject({
    unreadReports: [{ code: 'vault.merge-conflict', message: expect.stringContaining(`${file}:1`) }],
  });
});

it('the next cluster does not inherit the record, even after a reset by an older keelson', async () => {
  const text = readFileSync(file);
  expect(existsSync(join(await vault.retire(), 'drill.json'))).toBe(true);
  writeFileSync(file, text);
  expect(await vault.read()).toEqual({ is: 'absent' });
  await create('11111111-7a53-4a39-8a8e-7c6f5a1b2c3d');
  expect(await vault.read()).not.toHaveProperty('drill');
});
