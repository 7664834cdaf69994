import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CaFiles } from '../src/ports/issuer.ts';

/** A certificate that openssl has made. Its file holds the chain up to the root, and `pem` only the certificate itself. */
export interface Signed extends CaFiles {
  pem: string;
}

interface Request {
  /** The issuer; absent for a root. */
  by?: Signed;
  subject?: string;
  /** Extensions, in the syntax of openssl's configuration files. They override those of a CA. */
  extensions?: readonly string[];
  until?: Date;
  rsa?: true;
  digest?: 'sha1' | 'md5';
  /** The file of an existing key. */
  key?: string;
}

export const LAST_CA = 'basicConstraints = critical,CA:TRUE,pathlen:0';
const CONFIG = `[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = any
x509_extensions = wanted
[any]
commonName = supplied
organizationName = optional
[wanted]
basicConstraints = critical,CA:TRUE
keyUsage = critical,digitalSignature,keyCertSign,cRLSign
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
`;

/** Makes a certificate as a company's PKI does, by default that of a CA. It is valid from before the simulation's first day. */
export function sign(folder: string, name: string, request: Request = {}): Signed {
  const { by, subject = `/O=Example Corp/CN=${name}`, extensions = [], until = new Date('2049-01-01') } = request;
  const cwd = join(folder, name);
  const [certificate, key] = [join(cwd, 'chain.crt'), request.key ?? join(cwd, 'own.key')];
  const openssl = (...argv: string[]) => execFileSync('openssl', argv, { cwd, stdio: 'pipe', encoding: 'utf8' });
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, 'index'), '');
  writeFileSync(join(cwd, 'config'), `${CONFIG}${extensions.join('\n')}\n`);
  const kind = request.rsa ? ['RSA'] : ['EC', '-pkeyopt', 'ec_paramgen_curve:P-384'];
  if (request.key === undefined) openssl('genpkey', '-out', key, '-algorithm', ...kind);
  openssl('req', '-new', '-key', key, '-subj', subject, '-out', 'request');
  const input = ['-config', 'config', '-in', 'request', '-md', request.digest ?? 'sha256'];
  const dates = ['-startdate', '20250101000000Z', '-enddate', until.toISOString().replaceAll(/[-:T]|\.\d+/g, '')];
  const signer = by === undefined ? ['-selfsign', '-keyfile', key] : ['-cert', by.certificate, '-keyfile', by.key];
  const pem = openssl('ca', '-batch', '-notext', '-preserveDN', ...input, ...dates, ...signer);
  writeFileSync(certificate, `${pem}${by === undefined ? '' : readFileSync(by.certificate, 'utf8')}`);
  return { certificate, key, pem };
}

/** Returns the value of a field in `spec.pki`. */
export function fieldOf({ certificate, key }: CaFiles): CaFiles {
  return { certificate, key };
}
