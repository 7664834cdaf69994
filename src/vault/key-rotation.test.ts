import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import { dying } from '../../test/vault/dying-files.ts';
import { createIssuer } from '../pki/issuer.ts';
import type { Vault } from '../ports/vault.ts';
import { manualClock } from '../testing/manual-clock.ts';
import { realFileSystem } from './files.ts';
import { isPair } from './open.ts';
import { createVault } from './vault.ts';

const NAME = 'service-account';
const clock = manualClock();
const { createKeyPair } = createIssuer({ clock });
const [former, next] = [await createKeyPair('ecdsa-p256'), await createKeyPair('ecdsa-p256')];

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(memoryFolder, 'keelson-key-rotation-'));
});
afterEach(() => rmSync(home, { recursive: true }));

function vault(fs = realFileSystem): Vault {
  const identityFile = join(home, 'identity.txt');
  return createVault({ folder: join(home, 'lab'), cluster: 'lab', identityFile, recipients: [], clock, fs });
}

async function filled(): Promise<Vault> {
  rmSync(join(home, 'lab'), { recursive: true, force: true });
  const made = vault();
  const ids = { clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d', clusterToken: 'token' };
  await made.create({ ...ids, createdAt: clock.now().toISOString(), etcd: { phase: 'new' } });
  await made.storeClusterKey(NAME, former);
  return made;
}

/** Returns the trusted halves, of which the first must belong to the key that signs. */
async function trusted(): Promise<string> {
  const pair = await vault().clusterKey(NAME);
  expect(isPair(pair.public, pair.key)).toBe(true);
  return pair.public.replace(former.public, 'former ').replace(next.public, 'next ').trim();
}

const steps: readonly (readonly [(of: Vault) => Promise<void>, string])[] = [
  [(of) => of.beginKeyRotation({ keys: new Map([[NAME, next]]) }), 'former next'],
  [(of) => of.moveKeyRotation({ pass: 'issue' }), 'next former'],
  [(of) => of.moveKeyRotation({ pass: 'drop' }), 'next'],
  [(of) => of.endKeyRotation(), 'next'],
];

it('a vault gives the key that signs first, and has only the new one in the end', async () => {
  const made = await filled();
  for (const [step, wanted] of steps) {
    await step(made);
    await made.reseal();
    expect(await trusted()).toBe(wanted);
  }
  expect(await made.otherClusterKey(NAME)).toBeNull();
  expect(readFileSync(join(home, 'lab', 'service-account.pub'), 'utf8')).toBe(next.public);
});

it('a vault refuses a second rotation, a pass that does not follow, and the end while both keys are trusted', async () => {
  const made = await filled();
  const conflict = { code: 'vault.conflict' };
  await expect(made.moveKeyRotation({ pass: 'issue' })).rejects.toMatchObject(conflict);
  await made.beginKeyRotation({ keys: new Map([[NAME, next]]) });
  await expect(made.beginKeyRotation({ keys: new Map([[NAME, next]]) })).rejects.toMatchObject(conflict);
  await expect(made.moveKeyRotation({ pass: 'drop' })).rejects.toMatchObject(conflict);
  await expect(made.endKeyRotation()).rejects.toMatchObject(conflict);
});

it.each([0, 1, 2, 3])(
  'a vault opens after a crash at any write of change %i, with the keys of before or after it',
  async (n) => {
    const allowed = [steps[n - 1]?.[1] ?? 'former', steps[n]?.[1]];
    let at = 0;
    for (let crashed = true; crashed;) {
      at += 1;
      const made = await filled();
      for (const [before] of steps.slice(0, n)) await before(made);
      crashed = (await steps[n]?.[0](vault(dying(at))).catch(() => 'crashed')) === 'crashed';
      expect(allowed).toContain(await trusted());
    }
    expect(at).toBeGreaterThan(2);
  },
);
