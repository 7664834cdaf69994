import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ensureBundle } from '../../../lab/bundle/index.ts';
import type { Machine } from '../../../lab/index.ts';
import {
  privateKeysOn,
  publicKeyOf,
  readCertificate,
  shellHere,
  shellOn,
  verifyChain,
} from '../../e2e/certificate-reader.ts';
import { type ClusterYaml, hostsOf, type TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';

const PKI = '/etc/kubernetes/pki';
const leaves = ['etcd/server', 'etcd/peer', 'etcd/healthcheck-client', 'apiserver-etcd-client'];
const inventory = ['etcd/ca.crt', ...leaves.flatMap((leaf) => [`${leaf}.crt`, `${leaf}.key`])].sort();
const DAY = 86_400;
/** kubeadm and keelson let certificates begin five minutes earlier. */
const BACKDATED = 300;

/** Sets what the case below expects in the certificates. */
export function configureCertificates(file: ClusterYaml): void {
  file.spec.etcd = {
    serverCertSANs: ['etcd.example.com', '192.0.2.7'],
    peerCertSANs: ['peers.example.com'],
  };
  file.spec.pki = { leafValidity: '2400h' };
}

export const certificateCases: readonly Case[] = [
  {
    name: 'the certificates are those that kubeadm would make, and each key has one place',
    run: async (cluster) => {
      const machines = hostsOf(cluster);
      for (const machine of machines) {
        await expectFiles(machine);
        await expectContents(machine);
        await expectKeysInPlace(machine);
        await expectSameAsKubeadm(cluster, machine);
      }
      const keys = machines.flatMap((m) => leaves.map((leaf) => publicKeyOf(shellOn(m), `${PKI}/${leaf}.crt`)));
      expect(new Set(await Promise.all(keys)).size, 'different keys').toBe(12);
      const authorities = machines.map((m) => m.readFile(`${PKI}/etcd/ca.crt`));
      expect(new Set(await Promise.all(authorities)).size, 'different CAs').toBe(1);
    },
  },
];

/** Expects exactly the nine files, with kubeadm’s modes, owned by root. */
async function expectFiles(machine: Machine): Promise<void> {
  const listed = await shellOn(machine)(`cd ${PKI} && find . -type f -printf '%P %m %u:%g\\n' | sort`);
  expect(listed.trim().split('\n')).toEqual(
    inventory.map((file) => `${file} ${file.endsWith('.key') ? '600' : '644'} root:root`),
  );
}

/** Checks subjects, SANs, usages, validity and chain, as openssl reads them. */
async function expectContents(machine: Machine): Promise<void> {
  const shell = shellOn(machine);
  const { name, address } = machine;
  const own = [
    `DNS:${name}`,
    'DNS:localhost',
    `IP Address:${address}`,
    'IP Address:127.0.0.1',
    'IP Address:0:0:0:0:0:0:0:1',
  ];
  const both = ['TLS Web Client Authentication', 'TLS Web Server Authentication'];
  const wanted = {
    'etcd/server': {
      subject: `CN=${name}`,
      names: [...own, 'DNS:etcd.example.com', 'IP Address:192.0.2.7'],
      usage: both,
    },
    'etcd/peer': { subject: `CN=${name}`, names: [...own, 'DNS:peers.example.com'], usage: both },
    'etcd/healthcheck-client': { subject: 'CN=kube-etcd-healthcheck-client', names: [], usage: both.slice(0, 1) },
    'apiserver-etcd-client': { subject: 'CN=kube-apiserver-etcd-client', names: [], usage: both.slice(0, 1) },
  };
  for (const [leaf, { subject, names: sans, usage }] of Object.entries(wanted)) {
    const certificate = `${PKI}/${leaf}.crt`;
    expect(await readCertificate(shell, certificate), leaf).toEqual({
      subject,
      issuer: 'CN=etcd-ca',
      names: sans.toSorted((a, b) => (a < b ? -1 : 1)),
      extendedKeyUsage: usage,
      keyUsage: ['Digital Signature', 'Key Encipherment'],
      keyUsageCritical: true,
      isCa: false,
      key: 'prime256v1',
      signature: 'ecdsa-with-SHA256',
      validSeconds: 100 * DAY + BACKDATED,
    });
    for (const one of usage)
      await verifyChain(shell, `${PKI}/etcd/ca.crt`, certificate, one.includes('Server') ? 'sslserver' : 'sslclient');
  }
  await expect(
    verifyChain(shell, `${PKI}/etcd/ca.crt`, `${PKI}/apiserver-etcd-client.crt`, 'sslserver'),
  ).rejects.toThrow(/purpose/);
  expect(await readCertificate(shell, `${PKI}/etcd/ca.crt`)).toEqual({
    subject: 'CN=etcd-ca',
    issuer: 'CN=etcd-ca',
    names: ['DNS:etcd-ca'],
    extendedKeyUsage: [],
    keyUsage: ['Certificate Sign', 'Digital Signature', 'Key Encipherment'],
    keyUsageCritical: true,
    isCa: true,
    key: 'prime256v1',
    signature: 'ecdsa-with-SHA256',
    validSeconds: 3650 * DAY + BACKDATED,
  });
}

/** Expects each private key in its one place, and the CA’s key on no disk. */
async function expectKeysInPlace(machine: Machine): Promise<void> {
  const shell = shellOn(machine);
  const found = await privateKeysOn(machine);
  for (const leaf of leaves) {
    const publicKey = await publicKeyOf(shell, `${PKI}/${leaf}.crt`);
    expect(found.filter((file) => file.publicKey === publicKey)).toEqual([
      { publicKey, mode: '600', owner: 'root:root', path: `${PKI}/${leaf}.key` },
    ]);
  }
  const ca = await publicKeyOf(shell, `${PKI}/etcd/ca.crt`);
  expect(found.filter((file) => file.publicKey === ca)).toEqual([]);
  expect((await shell("find / /run /tmp -xdev -name 'ca.key*' 2>/dev/null || true")).trim()).toBe('');
}

/** The real kubeadm makes the same subjects, SANs and usages from the same configuration. */
async function expectSameAsKubeadm(cluster: TestCluster, machine: Machine): Promise<void> {
  const { dir, manifest } = await ensureBundle();
  const kubeadm = join(dir, manifest.files.find((file) => file.name === 'kubeadm')?.path ?? '');
  const folder = join(cluster.folder, `kubeadm-${machine.name}`);
  mkdirSync(folder);
  const config = join(folder, 'kubeadmcfg.yaml');
  writeFileSync(config, withCertificatesDir(await machine.readFile('/etc/keelson/kubeadmcfg.yaml'), folder));
  const phases = ['etcd-ca', 'etcd-server', 'etcd-peer', 'etcd-healthcheck-client', 'apiserver-etcd-client'];
  for (const phase of phases) await shellHere('"$1" init phase certs "$2" --config "$3"', kubeadm, phase, config);
  for (const file of ['etcd/ca', ...leaves]) {
    const theirs = await readCertificate(shellHere, join(folder, `${file}.crt`));
    const ours = await readCertificate(shellOn(machine), `${PKI}/${file}.crt`);
    // kubeadm takes validities from other fields of its configuration than those that an etcd machine's needs.
    expect({ ...ours, validSeconds: 0 }, file).toEqual({ ...theirs, validSeconds: 0 });
  }
}

function withCertificatesDir(text: string, folder: string): string {
  return parseAllDocuments(text)
    .map((document) => {
      if (document.get('kind') === 'ClusterConfiguration') document.set('certificatesDir', folder);
      return document.toString();
    })
    .join('---\n');
}
