import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type Authority, authorities, makeAuthority } from '../../../../test/authorities.ts';
import { certificatesFor } from '../../../desired/certificates.ts';
import { Secret } from '../../../model/secret.ts';
import { parseCertificate } from '../../../model/x509.ts';
import { createIssuer } from '../../../pki/issuer.ts';
import type { CertificatePair } from '../../../ports/issuer.ts';
import type { VaultState } from '../../../ports/vault.ts';
import { placed } from '../../../testing/views/certificates.ts';
import { absentVault, openVault, scene } from '../../../testing/views/scene.ts';
import { unusableEtcdCa } from './unusable-etcd-ca.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-authority-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Makes one of the authorities. It is valid from this moment on. */
function made(name: string): CertificatePair {
  const files = makeAuthority(folder, authorities.find((one) => one.name === name) as Authority);
  const [certificate, key] = [files.certificate, files.key].map((file) => readFileSync(file, 'utf8'));
  return { certificate: certificate ?? '', key: new Secret(key ?? '') };
}

const plain = made('plain').certificate;
const forServers = made('for servers').certificate;
const subnetAlone = made('that permits the machines’ subnet alone');
const now = new Date(Date.now() + 60_000);
const noSans = { server: [], peer: [] };
const spec = '  pki: { ca: { certificate: ./pki/ca.crt, key: ./pki/ca.key } }';

function refusals(configuredCa: string | null, vault: VaultState, more: object = {}) {
  const { view } = scene({ vault, ...(configuredCa === null ? {} : { spec, configuredCa }), ...more });
  const at = now.toISOString();
  return unusableEtcdCa(
    { ...view, facts: { ...view.facts, vault: { is: 'known', value: vault, at } } },
    { kind: 'apply' },
  );
}

describe('a CA that cannot sign for etcd', () => {
  it('is refused before anything is stored, with the file and the reason', () => {
    expect(refusals(plain, absentVault)).toEqual([]);
    expect(refusals(null, absentVault)).toEqual([]);
    expect(refusals(forServers, absentVault)).toMatchObject([
      {
        code: 'pki.ca-unusable',
        message: expect.stringMatching(/^the CA in .*pki\/ca.crt cannot sign .*lacks clientAuth/),
        action: expect.stringContaining('spec.pki.ca'),
      },
    ]);
    expect(refusals(plain + plain, absentVault)).toMatchObject([
      { message: expect.stringContaining('2 certificates') },
    ]);
    expect(refusals('no certificate', absentVault)).toMatchObject([{ code: 'pki.ca-unusable' }]);
  });

  it('is refused in the vault, too, until cluster.yaml names another or none', () => {
    const begun = openVault('founding', { caCertificate: forServers });
    expect(refusals(forServers, begun)).toMatchObject([{ code: 'pki.ca-unusable' }]);
    expect(refusals(plain, begun)).toEqual([]);
    expect(refusals(null, begun)).toEqual([]);
  });

  it('is judged by the first certificate of a founded cluster’s vault, also when the record of a rotation is lost', () => {
    const hosts = [{ name: 'etcd-0', address: '10.77.0.10', role: 'etcd' }];
    const lost = { ...placed(), text: new Map() };
    const judged = (caCertificate: string) =>
      refusals(null, openVault('handed-over', { caCertificate }), { hosts, facts: { 'etcd-0': { files: lost } } });
    expect(judged(plain + forServers)).toEqual([]);
    expect(judged(forServers + plain)).toMatchObject([{ message: expect.stringContaining('lacks clientAuth') }]);
  });

  it('keeps no cluster from its upkeep whose certificates are in place, and is told when one is to be issued', async () => {
    const vault = openVault('handed-over', { caCertificate: subnetAlone.certificate });
    const hosts = [{ name: 'etcd-0', address: '10.77.0.10', role: 'etcd' }];
    const issuer = createIssuer({ clock: { now: () => now, sleep: async () => {}, monotonicMs: () => 0 } });
    const files = placed();
    const [text, publicKeys] = [new Map(files.text), new Map(files.publicKeys)];
    for (const { certPath, keyPath, ...leaf } of certificatesFor({ name: 'etcd-0', address: '10.77.0.10' }, noSans)) {
      const spec = { ...leaf, algorithm: 'ecdsa-p256', validitySeconds: 3600 } as const;
      const { certificate } = await issuer.issue(spec, subnetAlone);
      text.set(certPath, certificate);
      publicKeys.set(keyPath, parseCertificate(certificate).publicKeySpkiSha256);
    }
    const inPlace = { ...files, text, publicKeys };
    expect(refusals(null, vault, { hosts, facts: { 'etcd-0': { files: inPlace } } })).toEqual([]);
    const lost = { ...inPlace, text: new Map() };
    expect(refusals(null, vault, { hosts, facts: { 'etcd-0': { files: lost } } })).toMatchObject([
      { code: 'pki.ca-unusable', message: expect.stringContaining('127.0.0.1, ::1') },
    ]);
  });
});
