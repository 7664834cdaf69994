import { createHash, X509Certificate } from 'node:crypto';
import { type DerNode, derChildren, derTag, expectTag, readDer, readOid, readTime } from './der.ts';
import { KeelsonError } from './errors.ts';
import { formatIp } from './ip.ts';
import { memoize } from './memoize.ts';
import { readPem, writePem } from './pem.ts';

/** The algorithm and the size of a private key. kubeadm's names for them are ECDSA-P256 and RSA-2048. */
export type KeyAlgorithm = 'ecdsa-p256' | 'rsa-2048';

/** Returns the value of `spec.pki.algorithm` that an existing key satisfies; null if there is none. A longer RSA key is as good as one of 2048 bits. */
export function kindOfKey(algorithm: string): KeyAlgorithm | null {
  if (algorithm === 'ecdsa-p256') return algorithm;
  return Number(/^rsa-(\d+)$/.exec(algorithm)?.[1]) >= 2048 ? 'rsa-2048' : null;
}

export type ExtendedKeyUsage = 'serverAuth' | 'clientAuth';

export interface DistinguishedName {
  /** Empty when the name has no common name. */
  commonName: string;
  organizations: readonly string[];
  /** The whole name in a form for people: `O=example, CN=etcd-ca`. */
  text: string;
}

export interface ParsedCertificate {
  subject: DistinguishedName;
  issuer: DistinguishedName;
  /** The serial number in lower-case hexadecimal, with two digits for each byte. */
  serial: string;
  /** The first moment of validity, as `Date.toISOString` prints it. */
  notBefore: string;
  notAfter: string;
  dns: readonly string[];
  /** The IP addresses as Go prints them, see {@link formatIp}. */
  ips: readonly string[];
  /** `serverAuth`, `clientAuth`, or the object identifier of another purpose. */
  ekus: readonly string[];
  /** The key usages by their names in RFC 5280: `digitalSignature`, `keyEncipherment`, `keyCertSign`. Empty when the extension is absent. */
  keyUsage: readonly string[];
  isCa: boolean;
  /** The subject key identifier in hexadecimal; null when absent. */
  ski: string | null;
  /** The authority key identifier in hexadecimal; null when absent. */
  aki: string | null;
  /** The kind of key: `ecdsa-p256`, `ecdsa-p384`, `rsa-` and the key's size in bits (such as `rsa-2048`), or the name of another kind. */
  algorithm: string;
  /** SHA-256 of the DER, hexadecimal. */
  fingerprint256: string;
  /** SHA-256 of the SubjectPublicKeyInfo, hexadecimal. The private key that belongs to the certificate has the same digest. */
  publicKeySpkiSha256: string;
}

/** Parses the first certificate of a PEM text. Throws `pki.certificate-unreadable`. */
export function parseCertificate(pem: string): ParsedCertificate {
  const parsed = tryParseCertificate(pem);
  if (parsed === null)
    throw new KeelsonError('pki.certificate-unreadable', 'A certificate is damaged, or is not in PEM format.', {
      action:
        'Check the certificates in the vault, and any that you gave keelson, with openssl x509 -in FILE -noout -text. Replace the damaged one.',
    });
  return parsed;
}

/** Parses a certificate like {@link parseCertificate}, but returns null instead of throwing. Use it for files with unknown content. */
export const tryParseCertificate = memoize(parseOrNull);

function parseOrNull(pem: string): ParsedCertificate | null {
  const block = readPem(pem)?.find((b) => b.label === 'CERTIFICATE');
  if (block === undefined) return null;
  try {
    return parseDer(block.bytes);
  } catch {
    return null;
  }
}

/** Whether the certificate belongs to the key whose public half has the hash `spkiSha256`. */
export function verifyPair(certificatePem: string, spkiSha256: string): boolean {
  return tryParseCertificate(certificatePem)?.publicKeySpkiSha256 === spkiSha256.toLowerCase();
}

/** Returns the SHA-256 of the SubjectPublicKeyInfo in a PEM certificate or PEM public key: hexadecimal, lower case. null for any other text. */
export function publicKeySha256(pem: string): string | null {
  const certificate = tryParseCertificate(pem);
  if (certificate !== null) return certificate.publicKeySpkiSha256;
  const block = readPem(pem)?.find(({ label }) => label === 'PUBLIC KEY');
  return block === undefined ? null : sha256(block.bytes);
}

/** Returns the algorithm of a PEM public key, in the form of {@link ParsedCertificate.algorithm}; null for any other text. */
export function publicKeyAlgorithm(pem: string): string | null {
  const block = readPem(pem)?.find(({ label }) => label === 'PUBLIC KEY');
  try {
    return block === undefined ? null : readAlgorithm(readDer(block.bytes));
  } catch {
    return null;
  }
}

/** Whether the CA has issued the certificate: the issuer name matches, and the signature is valid. Validity dates are not checked. */
export function chainsTo(certificatePem: string, caPem: string): boolean {
  return signedBy(caPem)(certificatePem);
}

const signedBy = memoize((caPem) => {
  const ca = tryParseCertificate(caPem);
  return memoize((certificatePem) => {
    const certificate = tryParseCertificate(certificatePem);
    if (certificate === null || ca === null || !ca.isCa) return false;
    if (certificate.aki !== null && ca.ski !== null && certificate.aki !== ca.ski) return false;
    const [leaf, issuer] = [nodeCertificate(certificatePem), nodeCertificate(caPem)];
    return leaf.checkIssued(issuer) && leaf.verify(issuer.publicKey);
  });
}, 100);

/**
 * Parses the first `CERTIFICATE` block of the PEM text with Node's crypto module. Only that block is passed on. Given the whole text, OpenSSL would also accept
 * a bundle, or would read an earlier block of the type `TRUSTED CERTIFICATE`.
 */
function nodeCertificate(pem: string): X509Certificate {
  const block = readPem(pem)?.find((b) => b.label === 'CERTIFICATE');
  return new X509Certificate(writePem('CERTIFICATE', block?.bytes ?? new Uint8Array()));
}

function parseDer(der: Uint8Array): ParsedCertificate {
  const [tbs] = derChildren(expectTag(readDer(der), derTag.sequence));
  const fields = derChildren(expectTag(tbs, derTag.sequence));
  // The field with the ASN.1 tag [0] contains the version. keelson needs version 3, because only that version has extensions.
  if (fields[0]?.tag !== 0xa0) throw new Error('not version 3');
  const [, serial, , issuer, validity, subject, spki] = fields;
  const [notBefore, notAfter] = derChildren(expectTag(validity, derTag.sequence));
  const extensions = fields.find((field) => field.tag === 0xa3);
  return {
    subject: readName(expectTag(subject, derTag.sequence)),
    issuer: readName(expectTag(issuer, derTag.sequence)),
    serial: readSerial(expectTag(serial, derTag.integer)),
    notBefore: readTime(notBefore),
    notAfter: readTime(notAfter),
    ...readExtensions(extensions),
    algorithm: readAlgorithm(expectTag(spki, derTag.sequence)),
    fingerprint256: sha256(der),
    publicKeySpkiSha256: sha256(expectTag(spki, derTag.sequence).raw),
  };
}

const attributeNames: Record<string, string> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
};

function readName(node: DerNode): DistinguishedName {
  const attributes = derChildren(node).flatMap((set) =>
    derChildren(expectTag(set, derTag.set)).map((pair) => {
      const [type, value] = derChildren(pair);
      const oid = readOid(expectTag(type, derTag.oid));
      return { name: attributeNames[oid] ?? oid, value: readString(value) };
    }),
  );
  return {
    commonName: attributes.find((a) => a.name === 'CN')?.value ?? '',
    organizations: attributes.filter((a) => a.name === 'O').map((a) => a.value),
    text: attributes.map((a) => `${a.name}=${a.value}`).join(', '),
  };
}

function readString(node: DerNode | undefined): string {
  // The string is normally a UTF8String, PrintableString or IA5String. Other types are rare today, and are decoded as Latin-1.
  return new TextDecoder(node?.tag === 0x0c ? 'utf-8' : 'latin1').decode(node?.content);
}

function readSerial(node: DerNode): string {
  const digits = hex(node.content);
  return digits.length > 2 && digits.startsWith('00') ? digits.slice(2) : digits;
}

type ExtensionFields = Pick<ParsedCertificate, 'dns' | 'ips' | 'ekus' | 'keyUsage' | 'isCa' | 'ski' | 'aki'>;

function readExtensions(wrapper: DerNode | undefined): ExtensionFields {
  const byOid = new Map<string, DerNode>();
  const list = wrapper === undefined ? [] : derChildren(readDer(wrapper.content));
  for (const extension of list) {
    const parts = derChildren(extension);
    const oid = readOid(expectTag(parts[0], derTag.oid));
    byOid.set(oid, readDer(expectTag(parts.at(-1), derTag.octetString).content));
  }
  const names = byOid.get('2.5.29.17');
  const general = names === undefined ? [] : derChildren(names);
  const ski = byOid.get('2.5.29.14');
  const aki = byOid.get('2.5.29.35');
  const akiKey = aki === undefined ? undefined : derChildren(aki).find((part) => part.tag === 0x80);
  const purposes = byOid.get('2.5.29.37');
  const constraints = byOid.get('2.5.29.19');
  return {
    dns: general.filter((n) => n.tag === 0x82).map((n) => new TextDecoder('latin1').decode(n.content)),
    ips: general.filter((n) => n.tag === 0x87).map((n) => readIp(n.content)),
    ekus: purposes === undefined ? [] : derChildren(purposes).map((p) => purposeNames[readOid(p)] ?? readOid(p)),
    keyUsage: readKeyUsage(byOid.get('2.5.29.15')),
    isCa:
      constraints !== undefined &&
      derChildren(constraints)[0]?.tag === derTag.boolean &&
      derChildren(constraints)[0]?.content[0] !== 0,
    ski: ski === undefined ? null : hex(ski.content),
    aki: akiKey === undefined ? null : hex(akiKey.content),
  };
}

function readIp(bytes: Uint8Array): string {
  if (bytes.length !== 4 && bytes.length !== 16) throw new Error('an IP address with an invalid length');
  return formatIp(bytes);
}

const purposeNames: Record<string, string> = { '1.3.6.1.5.5.7.3.1': 'serverAuth', '1.3.6.1.5.5.7.3.2': 'clientAuth' };

const keyUsageNames = [
  'digitalSignature',
  'contentCommitment',
  'keyEncipherment',
  'dataEncipherment',
  'keyAgreement',
  'keyCertSign',
  'cRLSign',
  'encipherOnly',
  'decipherOnly',
];

function readKeyUsage(node: DerNode | undefined): string[] {
  if (node === undefined) return [];
  const bits = expectTag(node, derTag.bitString).content;
  return keyUsageNames.filter((_, i) => ((bits[1 + (i >> 3)] ?? 0) & (0x80 >> (i & 7))) !== 0);
}

const curveNames: Record<string, string> = {
  '1.2.840.10045.3.1.7': 'ecdsa-p256',
  '1.3.132.0.34': 'ecdsa-p384',
  '1.3.132.0.35': 'ecdsa-p521',
};

function readAlgorithm(spki: DerNode): string {
  const [identifier, key] = derChildren(spki);
  const [type, parameters] = derChildren(expectTag(identifier, derTag.sequence));
  const oid = readOid(expectTag(type, derTag.oid));
  if (oid === '1.2.840.10045.2.1') {
    const curve = readOid(expectTag(parameters, derTag.oid));
    return curveNames[curve] ?? `ecdsa (curve ${curve})`;
  }
  if (oid !== '1.2.840.113549.1.1.1') return oid === '1.3.101.112' ? 'ed25519' : oid;
  const rsaKey = readDer(expectTag(key, derTag.bitString).content.subarray(1));
  const modulus = hex(expectTag(derChildren(rsaKey)[0], derTag.integer).content).replace(/^0+/, '');
  return `rsa-${modulus.length * 4 - Math.clz32(Number.parseInt(modulus[0] ?? '0', 16)) + 28}`;
}

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
