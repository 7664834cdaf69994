import { type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { ownParts } from '../model/authority.ts';
import { KeelsonError } from '../model/errors.ts';
import { parseIp } from '../model/ip.ts';
import { writePem } from '../model/pem.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { OWN_USER } from '../model/user-agent.ts';
import type { KeyAlgorithm } from '../model/x509.ts';
import { parseCertificate } from '../model/x509.ts';
import type { Clock } from '../ports/clock.ts';
import type { CaSpec, CertificatePair, Issuer, LeafSpec, SigningPair } from '../ports/issuer.ts';
import { loadCa, type SigningCa, signingCa } from './ca.ts';
import { bitString, derNull, oid, sequence } from './der.ts';
import { type KeyPair, makeKeyPair, readPrivateKey } from './keys.ts';
import { authority, caExtensions, leafExtensions, subjectName, type ToBeSigned, tbsCertificate } from './profile.ts';
import { encryptForUpload } from './upload.ts';

export interface IssuerOptions {
  clock: Clock;
  /** The source of random bytes for serial numbers. */
  randomBytes?: (length: number) => Uint8Array;
  makeKeyPair?: (algorithm: KeyAlgorithm) => Promise<KeyPair>;
}

/**
 * How far in the past the validity of a certificate begins, as in kubeadm. So new certificates are valid at once on machines whose clocks are a little slow.
 */
const BACKDATE_SECONDS = 300;
const EPHEMERAL_SECONDS = 600;

export function createIssuer(options: IssuerOptions): Issuer {
  const random = options.randomBytes ?? randomBytes;
  const newKey = options.makeKeyPair ?? makeKeyPair;
  // A cache of parsed CAs. One CA signs many leaves, and parsing a CA and comparing its key costs as much as a signature.
  const opened = new WeakMap<Secret, { certificate: string; ca: SigningCa }>();

  function openCa(pair: CertificatePair): SigningCa {
    const known = opened.get(pair.key);
    if (known?.certificate === pair.certificate) return known.ca;
    const ca = signingCa(pair);
    opened.set(pair.key, { certificate: pair.certificate, ca });
    return ca;
  }

  /** Checks the request and the CA, and returns the function that signs a public key. */
  function signer(spec: LeafSpec, pair: SigningPair): (spki: Uint8Array) => string {
    checkLeaf(spec);
    const now = options.clock.now();
    const { notBefore, notAfter } = validity(now, spec.validitySeconds, spec.backdateSeconds ?? BACKDATE_SECONDS);
    const ca = openCa(pair);
    ca.mustBeValid(now);
    const times = { notBefore, notAfter: new Date(Math.min(notAfter.getTime(), ca.notAfter.getTime())) };
    const subject = subjectName({ commonName: spec.commonName, organizations: spec.organizations ?? [] });
    const extensions = leafExtensions({ ...spec, authorityKeyId: ca.subjectKeyId });
    return (spki) => {
      const fields = { serial: serial(random), issuer: ca.subject, subject, ...times, spki, extensions };
      return `${signed(fields, ca.privateKey)}${pair.chain ?? ''}`;
    };
  }

  async function issue(spec: LeafSpec, pair: SigningPair): Promise<CertificatePair> {
    const signKey = signer(spec, pair);
    const key = await newKey(spec.algorithm);
    return { certificate: signKey(key.spki), key: key.privateKey };
  }

  return {
    createCa: async (spec) => {
      checkCa(spec);
      const times = validity(options.clock.now(), spec.validitySeconds, BACKDATE_SECONDS);
      const key = await newKey(spec.algorithm);
      const privateKey = readPrivateKey(key.privateKey);
      const name = subjectName({ commonName: spec.commonName, organizations: [] });
      const extensions = caExtensions(key.spki, spec.commonName);
      const fields = { serial: serial(random), issuer: name, subject: name, ...times, spki: key.spki, extensions };
      return { certificate: signed(fields, privateKey), key: key.privateKey };
    },
    crossSign: async (next, former) => {
      const [own, ca] = [parseCertificate(next), openCa(former)];
      const spki = spkiOf(next);
      const times = { notBefore: new Date(own.notBefore), notAfter: new Date(own.notAfter) };
      // The subject and the key identifier must match those in the leaves, and a company's constraints must stay in force.
      const { subject, extensions } = ownParts(next);
      extensions.push(...authority(ca.subjectKeyId));
      return signed({ serial: serial(random), issuer: ca.subject, subject, ...times, spki, extensions }, ca.privateKey);
    },
    renewCa: async ({ validitySeconds }, pair) => {
      const { notAfter } = validity(options.clock.now(), validitySeconds, 0);
      const notBefore = new Date(parseCertificate(pair.certificate).notBefore);
      const { subject, extensions } = ownParts(pair.certificate);
      const fields = { serial: serial(random), issuer: subject, subject, notBefore, notAfter, extensions };
      return signed({ ...fields, spki: spkiOf(pair.certificate) }, openCa(pair).privateKey);
    },
    createKeyPair: async (algorithm) => {
      const { spki, privateKey } = await newKey(algorithm);
      return { public: writePem('PUBLIC KEY', spki), key: privateKey };
    },
    encryptForUpload: (text, certificateKey) => {
      const plaintext = Buffer.from(text instanceof Secret ? reveal(text) : text);
      const key = Buffer.from(reveal(certificateKey), 'hex');
      return Buffer.from(encryptForUpload(plaintext, key, random(12))).toString('base64');
    },
    issue,
    certify: async (spec, holder, ca) => signer(spec, ca)(spkiOf(holder)),
    loadCa: (files, leaves = []) =>
      loadCa(files, options.clock.now(), (ca) =>
        Promise.all(leaves.map((leaf) => issue({ ...leaf, algorithm: 'ecdsa-p256', validitySeconds: 60 }, ca))),
      ),
  };
}

function spkiOf(certificate: string): Uint8Array {
  return new X509Certificate(certificate).publicKey.export({ type: 'spki', format: 'der' });
}

/** The subject of a client certificate. Kubernetes reads it as a user and its groups. etcd uses the name in its log. */
export interface ClientSubject {
  commonName: string;
  organizations?: readonly string[];
}

/** The certificate subject with which keelson connects to etcd. */
export const etcdClient: ClientSubject = { commonName: 'keelson' };
/** The certificate subject with which keelson calls the Kubernetes API. RBAC does not limit its group, so that keelson can also repair broken roles. */
export const kubernetesClient: ClientSubject = { commonName: OWN_USER, organizations: ['system:masters'] };

/** Issues a client certificate that exists only in memory and expires after ten minutes. */
export function ephemeralClientCertificate(
  subject: ClientSubject,
  ca: SigningPair,
  clock: Clock,
): Promise<CertificatePair> {
  return createIssuer({ clock }).issue(
    {
      ...subject,
      ekus: ['clientAuth'],
      dns: [],
      ips: [],
      algorithm: 'ecdsa-p256',
      validitySeconds: EPHEMERAL_SECONDS,
    },
    ca,
  );
}

// keelson chooses the same hash as Go, in which kubeadm is written: SHA-256 for P-256 and RSA keys, and SHA-384 for P-384 keys.
const ecdsaWithSha256 = { hash: 'sha256', identifier: sequence(oid('1.2.840.10045.4.3.2')) };
const ecdsaWithSha384 = { hash: 'sha384', identifier: sequence(oid('1.2.840.10045.4.3.3')) };
const rsaWithSha256 = { hash: 'sha256', identifier: sequence(oid('1.2.840.113549.1.1.11'), derNull) };

function signatureFor(key: KeyObject): { hash: string; identifier: Uint8Array } {
  if (key.asymmetricKeyType === 'rsa') return rsaWithSha256;
  return key.asymmetricKeyDetails?.namedCurve === 'secp384r1' ? ecdsaWithSha384 : ecdsaWithSha256;
}

function signed(fields: Omit<ToBeSigned, 'signatureAlgorithm'>, key: KeyObject): string {
  const { hash, identifier } = signatureFor(key);
  const tbs = tbsCertificate({ ...fields, signatureAlgorithm: identifier });
  return writePem('CERTIFICATE', sequence(tbs, identifier, bitString(sign(hash, tbs, key))));
}

/** A serial number in kubeadm's range, [1, 2^63-1): 63 random bits, neither all 0 nor all 1. */
function serial(random: (length: number) => Uint8Array): Uint8Array {
  for (;;) {
    const bytes = Uint8Array.from(random(8));
    bytes[0] = (bytes[0] ?? 0) & 0x7f;
    const value = new DataView(bytes.buffer).getBigUint64(0);
    if (value >= 1n && value < 2n ** 63n - 1n) return bytes;
  }
}

function validity(now: Date, seconds: number, backdateSeconds: number): { notBefore: Date; notAfter: Date } {
  const notAfter = new Date(now.getTime() + seconds * 1000);
  if (!Number.isSafeInteger(seconds) || seconds <= 0 || !Number.isSafeInteger(backdateSeconds) || backdateSeconds < 0) {
    throw refused(`a validity of ${seconds} seconds`);
  }
  // X.509 cannot encode a date after the year 9999.
  if (!(notAfter.getTime() < Date.UTC(10000, 0)))
    throw refused(`an expiry date after the year 9999 (${seconds} seconds)`);
  return { notBefore: new Date(now.getTime() - backdateSeconds * 1000), notAfter };
}

function checkLeaf(spec: LeafSpec): void {
  // The prefix `system:node:` does not count towards X.520's limit of 64 characters. A node's name alone may have 63, and Kubernetes itself issues such long
  // common names.
  for (const name of [spec.commonName.replace(/^system:node:(?=.)/, ''), ...(spec.organizations ?? [])])
    checkName(name);
  for (const name of spec.dns) {
    if (!/^[\x21-\x7e]{1,253}$/.test(name)) throw refused(`the DNS name ${JSON.stringify(name)}`);
  }
  for (const ip of spec.ips) {
    if (parseIp(ip) === null) throw refused(`the IP address ${JSON.stringify(ip)}`);
  }
}

function checkCa(spec: CaSpec): void {
  checkName(spec.commonName);
  if (!/^[\x21-\x7e]+$/.test(spec.commonName))
    throw refused(`the CA name ${JSON.stringify(spec.commonName)}, which is a DNS name too`);
}

/** X.520 allows at most 64 characters in names, and OpenSSL refuses longer ones. */
function checkName(name: string): void {
  if (name === '' || Array.from(name).length > 64 || /\p{Cc}/u.test(name) || !name.isWellFormed()) {
    throw refused(`the name ${JSON.stringify(name)}`);
  }
}

function refused(what: string): KeelsonError {
  return new KeelsonError('pki.request-invalid', `A certificate cannot be issued with ${what}.`);
}
