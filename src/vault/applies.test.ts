import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { reveal } from '../model/reveal.ts';
import { systemClock } from '../operations/open/local.ts';
import { APPLIED_HERE_FILE } from './applies.ts';
import { packFiles } from './copy.ts';
import { realFileSystem } from './files.ts';
import { makeIdentity } from './identity.ts';
import { createVault } from './vault.ts';

it('the log is sealed, reaches a new recipient and backups without the mark, and counts as empty when damaged', async () => {
  const top = mkdtempSync(join(tmpdir(), 'keelson-applies-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const folder = join(top, 'lab');
  const vaultOf = (name: string, recipients: readonly string[] = []) =>
    createVault({ folder, cluster: 'lab', identityFile: join(top, name), recipients, clock: systemClock });
  const at = '2027-01-01T10:00:00.000Z';
  const vault = vaultOf('ann');
  await vault.create({ clusterUid: crypto.randomUUID(), clusterToken: 'token', createdAt: at, etcd: { phase: 'new' } });
  const lastRun = { run: 'id', who: 'ann@laptop', at, command: 'apply' };
  const git = { commit: 'a'.repeat(40), files: { one: null } };
  const changes = [{ path: ['spec', 'one'], after: 'pass-word' }];
  const applies = { fields: { spec: {} }, log: [{ ...lastRun, number: 1, git, changes }], lastRun };
  await vault.recordApplies(applies, 'mark');
  expect(readFileSync(join(folder, 'applies.age'), 'utf8')).not.toContain('pass-word');
  expect(await vault.read()).toMatchObject({ lastRun });

  const { identity } = await makeIdentity(realFileSystem, join(top, 'bob'), systemClock);
  await vaultOf('ann', identity.recipients).reseal();
  expect(await vaultOf('bob').applies()).toEqual({ ...applies, appliedHere: 'mark' });
  const copy = reveal(await packFiles(realFileSystem, folder));
  expect([copy.includes('"applies.age"'), copy.includes(`"${APPLIED_HERE_FILE}"`)]).toEqual([true, false]);

  writeFileSync(join(folder, 'applies.age'), 'damaged');
  expect(await vault.applies()).toMatchObject({ log: [] });
});
