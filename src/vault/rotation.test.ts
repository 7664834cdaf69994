import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dying } from '../../test/vault/dying-files.ts';
import { reveal } from '../model/reveal.ts';
import { parseCertificate } from '../model/x509.ts';
import { createIssuer } from '../pki/issuer.ts';
import type { Clock } from '../ports/clock.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import type { RotationState } from '../ports/rotation.ts';
import type { Inventory, Seed, Vault } from '../ports/vault.ts';
import { inventoryOf } from '../testing/views/inventory.ts';
import { type FileSystem, realFileSystem } from './files.ts';
import { isPair } from './open.ts';
import { readRemains } from './recover.ts';
import { createVault } from './vault.ts';

const clock: Clock = {
  now: () => new Date('2026-11-21T10:15:00Z'),
  sleep: () => Promise.resolve(),
  monotonicMs: () => performance.now(),
};
const SEED: Seed = {
  file: '/backups/lab.age',
  sha256: 'f'.repeat(64),
  sizeBytes: 1000,
  createdAt: '2026-11-20T10:15:00.000Z',
  revision: '7',
  etcdVersion: '3.6.5',
  bump: 1000,
};
const clusterUid = '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d';

let former: CertificatePair;
let next: CertificatePair;
let cross: string;
beforeAll(async () => {
  const spec = { algorithm: 'ecdsa-p256', validitySeconds: 1e8 } as const;
  const issuer = createIssuer({ clock });
  former = await issuer.createCa({ ...spec, commonName: 'etcd-ca' });
  next = await issuer.createCa({ ...spec, commonName: 'etcd-ca-20261121t101500z' });
  cross = await issuer.crossSign(next.certificate, former);
});

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'keelson-rotation-'));
});
afterEach(() => rmSync(home, { recursive: true }));

function vault(fs: FileSystem = realFileSystem): Vault {
  const identityFile = join(home, 'identity.txt');
  return createVault({ folder: join(home, 'lab'), cluster: 'lab', identityFile, recipients: [], clock, fs });
}

async function filled(): Promise<Vault> {
  const made = vault();
  const etcd = { phase: 'handed-over', clusterId: 'c0ffee' } as const;
  await made.create({ clusterUid, clusterToken: 'token', createdAt: '2026-11-21T10:15:00.000Z', etcd });
  await made.storeEtcdCa(former);
  const { fingerprint256: caFingerprint256 } = parseCertificate(former.certificate);
  const hosts = [{ name: 'etcd-0', address: '10.77.0.10', machineId: 'c0ffee', roles: ['etcd'] }];
  await made.saveInventory(inventoryOf({ clusterUid, hosts, caFingerprint256 }));
  return made;
}

/** What the vault gives: the trusted CAs, and whose key signs. */
async function given(of: Vault): Promise<readonly string[]> {
  const { certificate, key } = await of.etcdCa();
  expect(isPair(certificate, key)).toBe(true);
  const names = { [former.certificate]: 'former', [next.certificate]: 'next' };
  return certificate.split(/(?<=-----END CERTIFICATE-----\n)/).map((one) => names[one] ?? one);
}

describe('a vault during a rotation of etcd’s CA', () => {
  it('keeps both keys for a recovery', async () => {
    await (await filled()).beginRotation(next);
    const remains = await readRemains({ folder: join(home, 'lab'), identityFile: join(home, 'identity.txt') });
    expect(remains.rotated?.map(({ certificate }) => certificate)).toEqual([former.certificate, next.certificate]);
  });

  it('gives a cross-signed CA with its chain, and never its key without the record', async () => {
    const made = await filled();
    await made.beginRotation(next, cross);
    expect([(await made.etcdCa()).chain, (await made.otherEtcdCa())?.chain]).toEqual([undefined, cross]);
    await made.moveRotation({ pass: 'issue' });
    await made.reseal();
    expect([(await made.etcdCa()).chain, (await made.otherEtcdCa())?.chain]).toEqual([cross, undefined]);
    const remains = await readRemains({ folder: join(home, 'lab'), identityFile: join(home, 'identity.txt') });
    expect(remains).toMatchObject({ etcdCa: null, rotated: [{ certificate: former.certificate }] });
    rmSync(join(home, 'lab', 'rotation.age'));
    await expect(made.read()).rejects.toMatchObject({ code: 'vault.unreadable' });
  });

  it.each<[string, RotationState[], string[][]]>([
    ['to its end', [{ pass: 'issue' }, { pass: 'drop' }], [['next', 'former'], ['next']]],
    [
      'undone after the second pass',
      [{ pass: 'issue' }, { pass: 'issue', back: true }, { pass: 'drop', back: true }],
      [['next', 'former'], ['former', 'next'], ['former']],
    ],
    ['undone after the first pass', [{ pass: 'drop', back: true }], [['former']]],
  ])('gives the CA that signs first, and knows one CA afterwards: %s', async (_name, states, wanted) => {
    const made = await filled();
    await made.beginRotation(next);
    expect(await given(made)).toEqual(['former', 'next']);
    for (const [n, state] of states.entries()) {
      await made.moveRotation(state);
      expect(await given(made)).toEqual(wanted[n]);
      expect(await vault().read()).toMatchObject({ is: 'open', hasCaKey: true, rotation: state });
    }
    await made.endRotation();
    expect(await given(made)).toEqual(wanted.at(-1));
    expect(await made.otherEtcdCa()).toBeNull();
    expect(await vault().read()).not.toHaveProperty('rotation');
  });

  it('refuses a pass that does not follow, and the end while both CAs are trusted', async () => {
    const made = await filled();
    await expect(made.moveRotation({ pass: 'issue' })).rejects.toMatchObject({ code: 'vault.conflict' });
    await made.beginRotation(next);
    await expect(made.beginRotation(next)).rejects.toMatchObject({ code: 'vault.conflict' });
    await expect(made.moveRotation({ pass: 'drop' })).rejects.toMatchObject({ code: 'vault.conflict' });
    await expect(made.endRotation()).rejects.toMatchObject({ code: 'vault.conflict' });
  });

  it.each([false, true])('opens after a crash at any write, and can go on, cross-signed: %s', async (isCrossed) => {
    const steps: readonly ((of: Vault) => Promise<void>)[] = [
      (of) => of.beginRotation(next, isCrossed ? cross : undefined),
      (of) => of.moveRotation({ pass: 'issue' }),
      (of) => of.moveRotation({ pass: 'drop' }),
      (of) => of.endRotation(),
    ];
    for (const [n, step] of steps.entries()) {
      let crashes = 0;
      for (let at = 1; ; at += 1) {
        rmSync(join(home, 'lab'), { recursive: true, force: true });
        const made = await filled();
        for (const before of steps.slice(0, n)) await before(made);
        const crashed = await step(vault(dying(at))).then(
          () => false,
          () => true,
        );
        if (!crashed) break;
        crashes += 1;
        // The next process sees that the holder of the lock is gone.
        rmSync(join(home, 'lab', 'vault.lock'), { recursive: true, force: true });
        await given(vault());
        const { rotation } = (await vault().read()) as { rotation?: object };
        for (const after of steps.slice(rotation === undefined ? n : n + (n === 3 ? 0 : isAt(rotation, n) ? 1 : 0)))
          await after(vault());
        expect([n, at, await given(vault())]).toEqual([n, at, ['next']]);
      }
      expect(crashes).toBeGreaterThan(1);
    }
  });

  it('saves an inventory after a crash at any write of a pass, and names the CA that signs', async () => {
    for (let at = 1, crashed = true; crashed; at += 1) {
      rmSync(join(home, 'lab'), { recursive: true, force: true });
      const made = await filled();
      await made.beginRotation(next);
      crashed = await vault(dying(at))
        .moveRotation({ pass: 'issue' })
        .then(
          () => false,
          () => true,
        );
      rmSync(join(home, 'lab', 'vault.lock'), { recursive: true, force: true });
      const { inventory } = (await vault().read()) as { inventory: Inventory };
      await vault().saveInventory(inventory);
      const { certificate } = await vault().etcdCa();
      expect([at, inventory.caFingerprint256]).toEqual([at, parseCertificate(certificate).fingerprint256]);
    }
  });

  it.each<[string, RotationState[], string]>([
    ['the first pass', [], 'former'],
    ['the second pass', [{ pass: 'issue' }], 'next'],
    ['an undoing', [{ pass: 'issue' }, { pass: 'issue', back: true }], 'former'],
  ])('keeps the CA that signs when the cluster begins anew during %s', async (_name, states, kept) => {
    const made = await filled();
    await made.beginRotation(next);
    for (const state of states) await made.moveRotation(state);
    await made.beginAnew(SEED, 'another');
    expect(await given(made)).toEqual([kept]);
    expect(await made.otherEtcdCa()).toBeNull();
  });

  it('keeps no private key in clear', async () => {
    const made = await filled();
    await made.beginRotation(next);
    const text = readFileSync(join(home, 'lab', 'rotation.age'), 'utf8');
    expect(text).toMatch(/^-----BEGIN AGE ENCRYPTED FILE-----/);
    expect(text).not.toContain(reveal(next.key).split('\n')[1]);
  });
});

/** Whether the vault has recorded the pass that the step with this number begins. */
function isAt(rotation: object, step: number): boolean {
  return (rotation as RotationState).pass === ['trust', 'issue', 'drop'][step];
}
