import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Removal } from '../ports/removal.ts';
import { realFileSystem } from './files.ts';
import { makeIdentity } from './identity.ts';
import { readRemains } from './recover.ts';
import { unseal } from './seal.ts';
import { createVault } from './vault.ts';

const at = '2026-11-21T10:15:00.000Z';
const clock = { now: () => new Date(at), sleep: () => Promise.resolve(), monotonicMs: () => performance.now() };

it('the record of removals follows the recipients, and a recovery keeps it', async () => {
  const top = mkdtempSync(join(tmpdir(), 'keelson-vault-people-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const folder = join(top, 'lab');
  const person = async (name: string) => (await makeIdentity(realFileSystem, join(top, name), clock)).identity;
  const [alice, bob, carol] = [await person('alice'), await person('bob'), await person('carol')];
  const vaultOf = ({ path }: typeof alice, ...listed: (typeof alice)[]) =>
    createVault({
      folder,
      cluster: 'lab',
      identityFile: path,
      recipients: listed.flatMap((one) => one.recipients),
      clock,
    });
  await vaultOf(alice, alice, bob).create({
    clusterUid: crypto.randomUUID(),
    clusterToken: 'lab',
    createdAt: at,
    etcd: { phase: 'new' },
  });
  const removals: Removal[] = [
    { list: 'recipients', id: 'age1bob', name: 'bob', at, keys: ['etcd-ca:1'], credentials: [] },
  ];
  await vaultOf(alice, alice, bob).saveRemovals(removals);
  await vaultOf(alice, alice, carol).reseal();
  expect(await vaultOf(carol, alice, carol).read()).toMatchObject({ removals });
  expect(await unseal(readFileSync(join(folder, 'removals.age'), 'utf8'), bob)).toEqual({ is: 'not-for-us' });
  writeFileSync(join(folder, 'cluster.age'), 'damaged');
  expect(await readRemains({ folder, identityFile: carol.path })).toMatchObject({ removals });
});
