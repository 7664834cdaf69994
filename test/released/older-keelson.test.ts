import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { KEELSON_VERSION } from '../../src/model/keelson-version.ts';
import { unpackVault } from '../../src/vault/copy.ts';
import { realFileSystem } from '../../src/vault/files.ts';
import { readIdentity } from '../../src/vault/identity.ts';
import { memoryFolder } from '../memory-folder.ts';
import { describeApplied } from '../scenarios/sim/apply.ts';
import { applyStored, planStored } from './apply-stored.ts';
import { readMachines } from './machines-file.ts';
import { openStoredCluster } from './stored-cluster.ts';

// The vault is real, and a released version has left it without changed-by.txt.

async function opened() {
  const folder = mkdtempSync(join(memoryFolder, 'keelson-older-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(join(import.meta.dirname, '0.2.0/etcd'), folder, { recursive: true });
  const stored = await openStoredCluster(folder, readMachines(folder));
  stored.sim.startClients();
  await stored.sim.clock.advance(15_000);
  return { folder, stored, file: join(folder, 'vault/changed-by.txt') };
}

it('only a change records the version, and it is written once', async () => {
  const { stored, file } = await opened();
  await planStored(stored, 'changed.yaml');
  expect(existsSync(file)).toBe(false);
  expect(describeApplied(await applyStored(stored, 'changed.yaml'))).toBe('done');
  rmSync(file);
  expect(describeApplied(await applyStored(stored, 'changed.yaml'))).toBe('nothing-to-do');
  expect(existsSync(file)).toBe(false);
  expect(describeApplied(await applyStored(stored, 'cluster.yaml'))).toBe('done');
  expect(readFileSync(file, 'utf8')).toBe(`${KEELSON_VERSION}\n`);
  const { ino } = statSync(file);
  await using context = await stored.open('cluster.yaml');
  await context.ports.vault.recordChange();
  expect(statSync(file).ino).toBe(ino);
  expect(existsSync(join(await context.ports.vault.retire(), 'changed-by.txt'))).toBe(true);
});

it('an older keelson is refused, until the user does what it advises for an emergency', async () => {
  const { stored, file } = await opened();
  writeFileSync(file, '99.0.0-rc.1\r\na line of a later version\r\n');
  expect(await planStored(stored, 'changed.yaml')).toMatchObject({
    refusals: [{ code: 'vault.version', action: expect.stringContaining(`write ${KEELSON_VERSION} into`) }],
  });
  writeFileSync(file, 'yes');
  expect(await planStored(stored, 'changed.yaml')).toMatchObject({ refusals: [{ code: 'vault.unreadable' }] });
  writeFileSync(file, KEELSON_VERSION);
  expect(describeApplied(await applyStored(stored, 'changed.yaml'))).toBe('done');
});

it('a backup’s vault has the version, but does not replace the one in the directory', async () => {
  const { folder, stored, file } = await opened();
  writeFileSync(file, '99.0.0\n');
  await using context = await stored.open('cluster.yaml');
  const [copy, target] = [await context.ports.vault.sealedCopy(), join(folder, 'unpacked')];
  const identity = await readIdentity(realFileSystem, context.identityFile);
  const unpacked = async () => {
    if (identity !== null) await unpackVault(copy, target, identity, 'the backup');
    return readFileSync(join(target, 'changed-by.txt'), 'utf8');
  };
  expect(await unpacked()).toBe('99.0.0\n');
  writeFileSync(join(target, 'changed-by.txt'), KEELSON_VERSION);
  expect(await unpacked()).toBe(KEELSON_VERSION);
});
