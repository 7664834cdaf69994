import { type DerNode, derChildren, derTag, expectTag, readDer, readOid } from './der.ts';
import { memoize } from './memoize.ts';
import { DIRECTORY_NAME, type NameConstraints, readNameConstraints, refusedNames } from './name-constraints.ts';
import { readPem } from './pem.ts';
import { certificatesIn } from './trusted.ts';
import { chainsTo, type ParsedCertificate, tryParseCertificate } from './x509.ts';

// etcd, the API server and kubeadm verify certificates with Go's crypto/x509. If Go refuses a CA, every TLS handshake fails. So keelson checks a CA before it
// signs anything, by the rules of Go's Certificate.Verify with that CA as a root. Go does not check the signature of a root certificate.
// https://github.com/golang/go/blob/go1.26.0/src/crypto/x509/verify.go

/** The DNS names, IP addresses and extended key usages of a leaf certificate that exists or is still to be issued. */
export interface LeafNames {
  dns: readonly string[];
  ips: readonly string[];
  /** The extended key usages, such as `serverAuth`. A TLS handshake checks only the one usage that it needs. */
  ekus: readonly string[];
}

/**
 * Extracts the signing CA's certificate from a certificate chain, because companies usually provide a CA as a whole chain. The signing CA is the only
 * certificate that has issued no other certificate in the chain. If `text` is not such a chain, it is returned unchanged.
 */
export function signingCertificate(text: string): string {
  const chain = [...new Set(certificatesIn(text))];
  const last = chain.filter((one) => !chain.some((other) => other !== one && chainsTo(other, one)));
  return chain.length > 1 && last.length === 1 ? (last[0] ?? text) : text;
}

/** Returns the reasons why a CA (PEM) cannot sign these leaves, as text for people. Empty when the CA can sign them. Without `signs`, the CA is only above the one that signs. */
export function authorityProblems(
  pem: string,
  leaves: readonly LeafNames[],
  at: Date,
  { of, signs } = { of: 'etcd', signs: true },
): string[] {
  const ca = tryParseCertificate(pem);
  if (ca === null) return ['it is not a PEM certificate'];
  const count = readPem(pem)?.filter(({ label }) => label === 'CERTIFICATE').length ?? 0;
  // A chain is refused. It does not show which certificate should be trusted, and etcd would trust all of them.
  if (count > 1) return [`the file has ${count} certificates, but may have only the one of the signing CA`];
  return [
    ...formProblems(pem, of),
    ...(signs ? profileProblems(ca) : []),
    ...timeProblems(ca, at),
    ...useProblems(pem, ca, leaves, of),
  ];
}

/** Returns the reasons why the CA cannot sign any certificate, as text for people. */
export function profileProblems(ca: ParsedCertificate): string[] {
  const problems: string[] = [];
  if (!ca.isCa) problems.push('the certificate is not a CA’s (no CA:TRUE in basicConstraints)');
  // A certificate without the key usage extension may be used for anything (RFC 5280, 4.2.1.3).
  if (ca.keyUsage.length > 0 && !ca.keyUsage.includes('keyCertSign'))
    problems.push('its key usage does not allow signing certificates (no keyCertSign)');
  if (ca.subject.text === '') problems.push('its subject is empty');
  if (!isSupported(ca.algorithm))
    problems.push(`its key is ${ca.algorithm}; supported are ECDSA P-256 and P-384, and RSA from 2048 bits on`);
  return problems;
}

function isSupported(algorithm: string): boolean {
  if (algorithm === 'ecdsa-p256' || algorithm === 'ecdsa-p384') return true;
  const bits = /^rsa-(\d+)$/.exec(algorithm)?.[1];
  return bits !== undefined && Number(bits) >= 2048;
}

/** Whether the CA has expired. All certificates that an expired CA has signed are rejected, even by clients that trust it. */
export function hasExpired(ca: string, at: Date): boolean {
  const certificate = tryParseCertificate(ca);
  return certificate !== null && certificate.notAfter <= at.toISOString();
}

/** Whether `next` is another certificate of the CA `former`: it has the same key, subject and key identifier, so it verifies the same leaves. */
export function isRenewalOf(next: string, former: string): boolean {
  if (next === former) return false;
  const [one, other] = [tryParseCertificate(next), tryParseCertificate(former)];
  if (one === null || other === null || one.fingerprint256 === other.fingerprint256) return false;
  if (one.publicKeySpkiSha256 !== other.publicKeySpkiSha256 || (other.ski !== null && one.ski !== other.ski))
    return false;
  // Go compares the encoded names.
  return ownParts(next).subject.join() === ownParts(former).subject.join();
}

/** Whether the CA may certify another CA for any names: it has no name constraints, and its path length is not 0. */
export function mayCertifyCas(pem: string): boolean {
  return pathLengthOf(pem) > 0 && !extensionsOf(fieldsOf(pem)).some(({ oid }) => oid === NAME_CONSTRAINTS);
}

/** Returns how many CAs may follow this one in a chain. */
export function pathLengthOf(pem: string): number {
  const basic = extensionsOf(fieldsOf(pem)).find(({ oid }) => oid === BASIC_CONSTRAINTS);
  if (basic === undefined) return 0;
  const limit = derChildren(readDer(basic.value)).find(({ tag }) => tag === derTag.integer);
  return limit?.content.reduce((sum, byte) => sum * 256 + byte, 0) ?? Number.POSITIVE_INFINITY;
}

/** Returns the names of these leaves that the CA's name constraints do not allow. */
export function excludedNames(pem: string, leaves: readonly LeafNames[]): string[] {
  const constraints = constraintsOf(pem);
  return constraints === null ? [] : [...new Set(leaves.flatMap((leaf) => refusedNames(constraints, leaf)))];
}

/** Returns the DER of the CA's subject, and of its extensions except those that describe its issuer. */
export function ownParts(pem: string): { subject: Uint8Array; extensions: Uint8Array[] } {
  const fields = fieldsOf(pem);
  const extensions = extensionsOf(fields).flatMap(({ oid, raw }) => (OF_ISSUER.has(oid) ? [] : [raw]));
  return { subject: expectTag(fields[5], derTag.sequence).raw, extensions };
}

export function timeProblems({ notBefore, notAfter }: ParsedCertificate, at: Date): string[] {
  const now = at.toISOString();
  if (notAfter <= now) return [`it expired at ${notAfter}`];
  return notBefore > now ? [`it is valid only from ${notBefore} on`] : [];
}

function useProblems(pem: string, ca: ParsedCertificate, leaves: readonly LeafNames[], of: string): string[] {
  const problems: string[] = [];
  const purposes = new Set(leaves.flatMap(({ ekus }) => ekus));
  const missing = [...purposes].filter((purpose) => !ca.ekus.includes(purpose));
  // anyExtendedKeyUsage is not enough. etcd accepts it, but OpenSSL does not, and keelson connects to the members with OpenSSL.
  if (ca.ekus.length > 0 && missing.length > 0)
    problems.push(`its extended key usage lacks ${missing.join(' and ')}, which ${of}’s certificates need`);
  const refused = excludedNames(pem, leaves);
  if (refused.length > 0) problems.push(`its name constraints do not allow ${refused.join(', ')}`);
  return problems;
}

interface Extension {
  oid: string;
  critical: boolean;
  value: Uint8Array;
  raw: Uint8Array;
}

const BASIC_CONSTRAINTS = '2.5.29.19';
const NAME_CONSTRAINTS = '2.5.29.30';
/** Issuer alternative name, CRL distribution points, authority key identifier and authority information access. */
const OF_ISSUER = new Set(['2.5.29.18', '2.5.29.31', '2.5.29.35', '1.3.6.1.5.5.7.1.1']);
/** The OIDs of the X.509 extensions that Go's certificate library enforces, or at least parses. */
const KNOWN = new Set(
  [14, 15, 17, 19, 30, 31, 32, 33, 35, 36, 37, 54].map((n) => `2.5.29.${n}`).concat('1.3.6.1.5.5.7.1.1'),
);
/** Subject key identifier, authority key identifier and authority information access. Go refuses a certificate in which one of these extensions is critical. */
const NEVER_CRITICAL = new Set(['2.5.29.14', '2.5.29.35', '1.3.6.1.5.5.7.1.1']);

/** Returns problems with the certificate's encoding, as text for people: parts that Go cannot parse, or critical extensions that Go does not know. */
function formProblems(pem: string, of: string): string[] {
  const fields = fieldsOf(pem);
  const extensions = extensionsOf(fields);
  const problems: string[] = [];
  const [serial] = fields.filter((field) => field.tag === derTag.integer);
  if (((serial?.content[0] ?? 0) & 0x80) !== 0) problems.push('its serial number is negative');
  const names = fields.filter((field) => field.tag === derTag.sequence).flatMap(textsOf);
  if (!names.every(isText)) problems.push('its names hold characters that their encoding does not allow');
  const oids = extensions.map(({ oid }) => oid);
  const twice = oids.find((oid, n) => oids.indexOf(oid) !== n);
  if (twice !== undefined) problems.push(`it has the extension ${twice} twice`);
  for (const { oid, critical, value } of extensions) {
    if (critical && NEVER_CRITICAL.has(oid))
      problems.push(`its extension ${oid} is marked as critical, and must not be`);
    if (critical && !KNOWN.has(oid)) problems.push(`${of} does not know its critical extension ${oid}`);
    if (oid !== NAME_CONSTRAINTS) continue;
    const constraints = tryConstraints(value);
    if (constraints === null) problems.push('its name constraints cannot be read');
    else if (critical && [...constraints.permitted.others, ...constraints.excluded.others].length > 0)
      problems.push(`its critical name constraints are of a kind that ${of} does not know, such as directory names`);
    // Go ignores constraints on directory names, but OpenSSL enforces them, and keelson connects to the members with OpenSSL.
    else if (constraints.permitted.others.includes(DIRECTORY_NAME))
      problems.push(`its name constraints permit certain directory names, which ${of}’s certificates do not have`);
  }
  return problems;
}

const constraintsOf = memoize((pem): NameConstraints | null => {
  const found = extensionsOf(fieldsOf(pem)).find(({ oid }) => oid === NAME_CONSTRAINTS);
  return found === undefined ? null : tryConstraints(found.value);
});

function tryConstraints(value: Uint8Array): NameConstraints | null {
  try {
    return readNameConstraints(value);
  } catch {
    return null;
  }
}

/** Returns the fields of the certificate's signed part (TBSCertificate). */
function fieldsOf(pem: string): DerNode[] {
  const block = readPem(pem)?.find(({ label }) => label === 'CERTIFICATE');
  const [signed] = derChildren(readDer(block?.bytes ?? new Uint8Array()));
  return derChildren(expectTag(signed, derTag.sequence));
}

function extensionsOf(fields: readonly DerNode[]): Extension[] {
  const wrapper = fields.find((field) => field.tag === 0xa3);
  if (wrapper === undefined) return [];
  return derChildren(readDer(wrapper.content)).map((extension) => {
    const parts = derChildren(extension);
    const critical = parts[1]?.tag === derTag.boolean && parts[1].content[0] !== 0;
    return {
      oid: readOid(expectTag(parts[0], derTag.oid)),
      critical,
      raw: extension.raw,
      value: parts.at(-1)?.content ?? new Uint8Array(),
    };
  });
}

/** Returns the attribute values in an X.509 Name. Returns an empty list when the field is not a Name. */
function textsOf(name: DerNode): DerNode[] {
  return derChildren(name)
    .filter((part) => part.tag === derTag.set)
    .flatMap((set) => derChildren(set).flatMap((pair) => derChildren(pair).slice(1)));
}

/** Whether all characters of the text are allowed in its ASN.1 string type, by the rules of Go's parseASN1String. */
function isText({ tag, content }: DerNode): boolean {
  const text = new TextDecoder('latin1').decode(content);
  if (tag === 0x0c) return !new TextDecoder().decode(content).includes('\ufffd');
  if (tag === 0x12) return /^[0-9 ]*$/.test(text);
  if (tag === 0x13) return /^[A-Za-z0-9 '()+,\-./:=?*&]*$/.test(text);
  if (tag === 0x16) return /^[\0-\x7f]*$/.test(text);
  return tag === 0x14 || (tag === 0x1e && content.length % 2 === 0);
}
