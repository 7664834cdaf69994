import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CaFiles } from '../src/ports/issuer.ts';

/** A CA of a kind that companies give out. `refused` is a part of keelson's message, or null when etcd takes the certificates that the CA signs. */
export interface Authority {
  name: string;
  /** The CA's extensions, in the syntax of openssl's configuration files. */
  extensions: readonly string[];
  /** Further arguments of `openssl req`. */
  more?: readonly string[];
  refused: string | null;
  /** Set when Go takes certificates that this CA signs, but keelson itself could not ask etcd. */
  stricter?: true;
  /** Set when another CA signs this one, and nobody is given the other one. */
  intermediate?: true;
}

const CA = 'basicConstraints = critical,CA:TRUE';
const LOOPBACK = 'permitted;IP:127.0.0.0/255.0.0.0,permitted;IP:::1/ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff';
const SUBNET = 'permitted;IP:10.77.0.0/255.255.0.0';

/** The leaves are those of etcd-0 at 10.77.0.10 in the certificate table, with the SAN `*.lab.example`. */
export const authorities: readonly Authority[] = [
  { name: 'plain', extensions: [CA], refused: null },
  { name: 'with a path length of 0', extensions: [`${CA},pathlen:0`], refused: null },
  { name: 'whose own signature is weak', extensions: [CA], more: ['-sha1'], refused: null },
  { name: 'without its root', extensions: [CA], intermediate: true, refused: null },
  { name: 'not a CA', extensions: ['basicConstraints = CA:FALSE'], refused: 'not a CA’s' },
  { name: 'without basic constraints', extensions: ['subjectKeyIdentifier = hash'], refused: 'not a CA’s' },
  { name: 'that may sign no certificates', extensions: [CA, 'keyUsage = digitalSignature'], refused: 'no keyCertSign' },
  { name: 'for both purposes', extensions: [CA, 'extendedKeyUsage = serverAuth,clientAuth'], refused: null },
  {
    name: 'for any purpose, which is nothing to OpenSSL',
    extensions: [CA, 'extendedKeyUsage = anyExtendedKeyUsage'],
    refused: 'lacks serverAuth and clientAuth',
    stricter: true,
  },
  {
    name: 'for any purpose and both',
    extensions: [CA, 'extendedKeyUsage = anyExtendedKeyUsage,serverAuth,clientAuth'],
    refused: null,
  },
  { name: 'for servers', extensions: [CA, 'extendedKeyUsage = serverAuth'], refused: 'lacks clientAuth' },
  { name: 'for clients', extensions: [CA, 'extendedKeyUsage = clientAuth'], refused: 'lacks serverAuth' },
  {
    name: 'for mail',
    extensions: [CA, 'extendedKeyUsage = emailProtection'],
    refused: 'lacks serverAuth and clientAuth',
  },
  {
    name: 'that permits all names in use',
    extensions: [
      CA,
      `nameConstraints = critical,permitted;DNS:etcd-0,permitted;DNS:localhost,permitted;DNS:.Example,${SUBNET},${LOOPBACK}`,
    ],
    refused: null,
  },
  {
    name: 'that excludes what nobody uses',
    extensions: [CA, 'nameConstraints = critical,excluded;DNS:other.example,excluded;IP:10.78.0.0/255.255.0.0'],
    refused: null,
  },
  {
    name: 'that constrains mail and URIs alone',
    extensions: [CA, 'nameConstraints = critical,permitted;email:example.com,permitted;URI:.example.com'],
    refused: null,
  },
  {
    name: 'that permits a domain',
    extensions: [CA, 'nameConstraints = critical,permitted;DNS:example.com'],
    refused: 'do not allow *.lab.example, etcd-0, localhost',
  },
  {
    name: 'that permits a domain, said as not critical',
    extensions: [CA, 'nameConstraints = permitted;DNS:lab.example'],
    refused: 'do not allow etcd-0, localhost',
  },
  {
    name: 'that permits the machines’ subnet alone',
    extensions: [CA, `nameConstraints = critical,${SUBNET}`],
    refused: 'do not allow 127.0.0.1, ::1',
  },
  {
    name: 'that excludes the machines’ subnet',
    extensions: [CA, 'nameConstraints = critical,excluded;IP:10.77.0.0/255.255.0.0'],
    refused: 'do not allow 10.77.0.10',
  },
  {
    name: 'that excludes a machine',
    extensions: [CA, 'nameConstraints = critical,excluded;DNS:ETCD-0'],
    refused: 'do not allow etcd-0',
  },
  {
    name: 'that excludes one name of a wildcard',
    extensions: [CA, 'nameConstraints = critical,excluded;DNS:db.lab.example'],
    refused: 'do not allow *.lab.example',
  },
  {
    name: 'with constraints for directory names',
    extensions: [CA, 'nameConstraints = critical,permitted;dirName:dn', '[dn]', 'O = Example'],
    refused: 'directory names',
  },
  {
    name: 'with constraints for directory names that are not critical',
    extensions: [CA, 'nameConstraints = permitted;dirName:dn', '[dn]', 'O = Example'],
    refused: 'directory names',
    stricter: true,
  },
  {
    name: 'with an invalid address range',
    extensions: [CA, 'nameConstraints = critical,permitted;IP:10.0.0.0/255.0.255.0'],
    refused: 'cannot be read',
  },
  {
    name: 'with a critical extension of the company’s own',
    extensions: [CA, '1.3.6.1.4.1.99999.1 = critical,ASN1:NULL'],
    refused: 'does not know its critical extension 1.3.6.1.4.1.99999.1',
  },
  {
    name: 'with an extension of the company’s own',
    extensions: [CA, '1.3.6.1.4.1.99999.1 = ASN1:NULL'],
    refused: null,
  },
  {
    name: 'with a critical key identifier',
    extensions: [CA, 'subjectKeyIdentifier = critical,hash'],
    refused: 'must not be',
  },
  {
    name: 'with policies',
    extensions: [CA, 'certificatePolicies = 1.2.3.4', 'policyConstraints = critical,requireExplicitPolicy:0'],
    refused: null,
  },
  {
    name: 'with a negative serial number',
    extensions: [CA],
    more: ['-set_serial', '-5'],
    refused: 'serial number is negative',
  },
];

/** Makes a CA with openssl, valid for a hundred days, and returns its two files. */
export function makeAuthority(folder: string, authority: Authority): CaFiles {
  const { name, extensions, more = [], intermediate } = authority;
  const root = intermediate && makeAuthority(folder, { name: `root of ${name}`, extensions: [CA], refused: null });
  const by = root === undefined ? [] : ['-CA', root.certificate, '-CAkey', root.key];
  const base = join(folder, name.replaceAll(/\W/g, '-'));
  const [certificate, key, config] = [`${base}.crt`, `${base}.key`, `${base}.cnf`];
  const head = [
    '[req]',
    'distinguished_name = name',
    'prompt = no',
    'x509_extensions = ca',
    '[name]',
    `CN = ${intermediate ? 'Issuing' : 'Example'} CA`,
  ];
  writeFileSync(config, [...head, '[ca]', ...extensions, ''].join('\n'));
  const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '100'];
  execFileSync(
    'openssl',
    ['req', '-x509', '-config', config, ...made, '-keyout', key, '-out', certificate, ...by, ...more],
    {
      stdio: 'pipe',
    },
  );
  return { certificate, key };
}
