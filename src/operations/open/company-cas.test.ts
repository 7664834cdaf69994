import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { fieldOf, LAST_CA, sign } from '../../../test/company.ts';
import { ClusterConfig } from '../../config/schema.ts';
import { namedCaProblems } from '../../desired/company-ca-problems.ts';
import { noFiles } from '../../desired/operator-files.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { CaFiles } from '../../ports/issuer.ts';
import { validateCluster } from '../validate.ts';
import { readCompanyCas } from './company-cas.ts';
import { systemClock } from './local.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-company-'));
afterAll(() => rmSync(folder, { recursive: true }));

const root = sign(folder, 'Root');
const policy = sign(folder, 'Policy', { by: root });
const own = sign(folder, 'Own', { by: policy, extensions: [LAST_CA] });
const chain = own.pem + policy.pem + root.pem;
const issuer = createIssuer({ clock: systemClock });

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

async function read(ca: CaFiles, proxy?: CaFiles, configuredCa: string | null = null) {
  const pki = { kubernetesCa: fieldOf(ca), ...(proxy && { frontProxyCa: fieldOf(proxy) }) };
  const hosts = [{ name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'] }];
  const spec = { kubernetesVersion: 'v1.36.3', etcd: { topology: 'stacked' }, pki, hosts };
  const config = ClusterConfig.parse({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'lab' },
    spec,
  });
  const files = { ...noFiles, ...(await readCompanyCas(config, folder)) };
  const problems = namedCaProblems({ config, files, configuredCa }, 'kubernetes-ca', new Date(), true).join('; ');
  return { chain: files.cas?.['kubernetes-ca']?.chain, problems };
}

const windows = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;
const pkcs7 = (form: string) =>
  execFileSync('openssl', ['crl2pkcs7', '-nocrl', '-certfile', own.certificate, '-outform', form]);

it.each([
  ['PEM in another order, with one certificate twice', root.pem + own.pem + policy.pem + own.pem],
  ['files of Windows that were joined', [own, policy, root].map(({ pem }) => windows(pem.trim())).join('')],
  ['UTF-16', Buffer.from(windows(chain), 'utf16le')],
  ['PKCS #7', pkcs7('DER')],
  ['PKCS #7 with the label of a certificate', pkcs7('PEM').toString().replaceAll('PKCS7', 'CERTIFICATE')],
])('a chain is read from %s', async (_form, content) => {
  const key = file('saved.key', Buffer.from(windows(readFileSync(own.key, 'utf8')), 'utf16le'));
  const files = { certificate: file('saved.crt', content), key };
  expect(await read(files)).toEqual({ chain, problems: '' });
  expect((await issuer.loadCa(files)).certificate).toBe(own.pem);
});

const holding = (text: string) => read({ ...own, certificate: file('part.crt', text) });
const having = (extension: string) => sign(folder, 'Odd', { by: root, extensions: [extension] });
const below = (by: typeof root) => sign(folder, 'Below', { by });

it.each([
  ['is the key of another certificate', () => read({ ...own, key: root.key })],
  ['holds no unencrypted PEM private key', () => read({ ...own, key: own.certificate })],
  ['holds no certificate', () => holding('nothing')],
  ['lacks the CA O=Example Corp, CN=Root', () => holding(own.pem + policy.pem)],
  ['lacks the CA O=Example Corp, CN=Policy', () => holding(own.pem + root.pem)],
  ['it is a root CA', () => read(root)],
  ['do not allow 10.96.0.1', () => read(having('nameConstraints = permitted;IP:10.77.0.0/255.255.0.0'))],
  [
    'Odd in its chain: its name constraints do not allow cp-0',
    () => read(below(having('nameConstraints = excluded;DNS:cp-0'))),
  ],
  ['Weak is signed with SHA-1', () => read(below(sign(folder, 'Weak', { by: root, digest: 'sha1' })))],
  ['or MD5', () => read(sign(folder, 'Weak', { by: sign(folder, 'RSA', { rsa: true }), digest: 'md5' }))],
  ['lacks clientAuth', () => read(having('extendedKeyUsage = serverAuth'))],
  ['Own in its chain: its path length', () => read(below(own))],
  ['Old in its chain: it expired', () => read(below(sign(folder, 'Old', { until: new Date('2025-06-01') })))],
  ['has the same key as the front proxy’s CA', () => read(own, own)],
  ['is above the front proxy’s CA', () => read(policy, own)],
  ['is below etcd’s CA', () => read(own, undefined, root.pem)],
])('a CA is refused: %s', async (problem, reading) => {
  expect((await reading()).problems).toContain(problem);
});

it('OpenSSL accepts the CA’s servers by its anchor, and no sibling’s', async () => {
  const pair = await issuer.loadCa(own);
  const anchor = file('anchor.crt', await issuer.crossSign(own.pem, pair));
  const accepts = (by: typeof root): boolean => {
    const { certificate } = sign(folder, 'Server', {
      by,
      extensions: ['basicConstraints = CA:FALSE', 'keyUsage = digitalSignature'],
    });
    return (
      spawnSync('openssl', ['verify', '-x509_strict', '-CAfile', anchor, '-untrusted', certificate, certificate])
        .status === 0
    );
  };
  expect([own, below(policy), root].map(accepts)).toEqual([true, false, false]);
});

it('a root may have signed itself with SHA-1', async () => {
  expect((await read(below(sign(folder, 'Aged', { digest: 'sha1' })))).problems).toBe('');
});

describe('validate', () => {
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000);
  async function warnings(field: string, ca: CaFiles) {
    const spec = {
      kubernetesVersion: 'v1.36.3',
      etcd: { topology: 'stacked' },
      pki: { [field]: fieldOf(ca) },
      hosts: [{ name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'] }],
    };
    const cluster = { apiVersion: 'keelson.dev/v1alpha1', kind: 'Cluster', metadata: { name: 'lab' }, spec };
    return (await validateCluster({ file: file('cluster.yaml', JSON.stringify(cluster)) })).warnings;
  }
  const warning = (text: string) => [
    { code: 'status.ca-ends-first', severity: 'warning', message: expect.stringContaining(text) },
  ];

  it.each(['kubernetesCa', 'frontProxyCa', 'ca'])('warns from 90 days before pki.%s expires', async (field) => {
    const until = inDays(5);
    const soon = sign(folder, 'Soon', { by: root, until });
    const later = sign(folder, 'Later', { by: root, until: inDays(91) });
    expect(await warnings(field, soon)).toMatchObject(warning(`on ${until.toISOString().slice(0, 10)}`));
    expect(await warnings(field, later)).toBeUndefined();
  });

  it('warns about a CA above the Kubernetes CA that expires soon', async () => {
    const ca = below(sign(folder, 'Brief', { by: root, until: inDays(5) }));
    expect(await warnings('kubernetesCa', ca)).toMatchObject(warning('CN=Brief in the Kubernetes CA’s chain'));
  });
});
