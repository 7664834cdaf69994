import { mkdir, mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ClusterConfig } from '../../config/schema.ts';
import { Secret } from '../../model/secret.ts';
import { chainsTo, parseCertificate } from '../../model/x509.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { systemClock } from '../open/local.ts';
import { type EtcdClientRequest, type EtcdClientSources, makeEtcdClient } from './etcd-client.ts';

const issuer = createIssuer({ clock: systemClock });
const ca = await issuer.createCa({ commonName: 'etcd-ca', algorithm: 'ecdsa-p256', validitySeconds: 90 * 86_400 });
const config = ClusterConfig.parse({
  apiVersion: 'keelson.dev/v1alpha1',
  kind: 'Cluster',
  metadata: { name: 'lab' },
  spec: {
    kubernetesVersion: 'v1.36.3',
    software: { source: 'preinstalled' },
    etcd: { topology: 'external' },
    pki: { leafValidity: '720h' },
    controlPlane: { endpoint: 'api.lab.example:8443' },
    hosts: [
      { name: 'etcd-0', address: '10.77.0.10', roles: ['etcd'] },
      { name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'] },
    ],
  },
});

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-client-'));
});
afterEach(() => rm(folder, { recursive: true }));

const plain: EtcdClientSources['vault'] = {
  etcdCa: async () => ca,
  otherEtcdCa: async () => null,
  lentClient: async () => null,
};

const make = (request: Partial<EtcdClientRequest> = {}, vault = plain) =>
  makeEtcdClient(
    { config, vault, issuer, clock: systemClock },
    { name: 'metrics', out: join(folder, 'etcd'), ...request },
  );

it('writes what a client of etcd needs, and names the members', async () => {
  await mkdir(join(folder, '.keelson'));
  const made = await make();
  expect(made).toMatchObject({ cluster: 'lab', name: 'metrics', endpoints: ['https://10.77.0.10:2379'] });
  const text = await readFile(made.certificate, 'utf8');
  expect(chainsTo(text, ca.certificate)).toBe(true);
  expect(parseCertificate(text)).toMatchObject({ notAfter: made.expiresAt });
  expect(await readFile(made.ca, 'utf8')).toBe(ca.certificate);
  expect((await stat(made.key)).mode & 0o777).toBe(0o600);
  expect(await readFile(join(folder, 'etcd/.gitignore'), 'utf8')).toBe('/metrics.key\n');
  const again = await make({ validity: '24h' });
  expect(Date.parse(again.expiresAt)).toBeLessThan(Date.parse(made.expiresAt));
});

it('lets the next CA issue while the present one has lost its key, and hands out both CAs', async () => {
  const next = await issuer.createCa({ commonName: 'next', algorithm: 'ecdsa-p256', validitySeconds: 90 * 86_400 });
  const trusted = `${ca.certificate}${next.certificate}`;
  const made = await make(
    {},
    {
      etcdCa: async () => ({ certificate: trusted, key: new Secret('') }),
      otherEtcdCa: async () => next,
      lentClient: async () => ({ client: ca, trusted, signs: true }),
    },
  );
  expect(chainsTo(await readFile(made.certificate, 'utf8'), next.certificate)).toBe(true);
  expect(await readFile(made.ca, 'utf8')).toBe(trusted);
});

it('refuses a name that is a path, and a certificate that outlives the CA', async () => {
  await expect(make({ name: '../me' })).rejects.toMatchObject({ code: 'usage' });
  await expect(make({ validity: '8760h' })).rejects.toThrow(
    /etcd’s CA expires on .*, so a new certificate that is valid for 8760h would outlive its CA/,
  );
  expect(await readdir(folder)).toEqual([]);
});
