import { type CertificateSpec, etcdCa, KEY_MODE } from '../../desired/certificates.ts';
import type { DesiredHost } from '../../desired/types.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { certificatesIn, isTrusted } from '../../model/trusted.ts';
import { chainsTo, kindOfKey, type ParsedCertificate, tryParseCertificate, verifyPair } from '../../model/x509.ts';
import { chainIn, formerSigns } from '../../ports/rotation.ts';
import { isEtcdSystemdUnit } from '../adoption/conversion.ts';
import { isCutOff } from '../etcd/cut-off-member.ts';
import { isToJoin } from '../etcd/new-member.ts';
import { factIfKnown, factOf, fileExists } from '../fact.ts';
import { expiryIfRenewalDue } from './renewal.ts';

export interface LeafProblem {
  /**
   * The kind of problem. `damaged`: the certificate and its key cannot be used for a TLS handshake. `expired`: the certificate has expired, by both the
   * user's and the machine's clock. `foreign`: another CA signed the certificate. `exposed`: other users could read the key. `other`: the certificate
   * works, but differs from the wanted one.
   */
  is: 'damaged' | 'expired' | 'foreign' | 'exposed' | 'other';
  why: string;
  /** Set if the files exist, but hold no certificate, or the key of another one. */
  isGarbled?: true;
}

/**
 * Returns why a leaf certificate must be issued again; empty when it is correct. This function also compares the SANs, because kubeadm checks only the
 * signature and would not notice wrong ones.
 */
export function leafProblems(view: View, on: HostId, spec: CertificateSpec): LeafProblem[] {
  const files = factOf(view, on, 'files');
  const missing = missingPart(files, spec);
  if (missing !== null) return [missing];
  const pem = files.text.get(spec.certPath) ?? '';
  const certificate = tryParseCertificate(pem);
  if (certificate === null) return [{ is: 'damaged', why: 'the file holds no certificate', isGarbled: true }];
  const problems = [...signature(view, pem, certificate), ...contents(view, spec, certificate)];
  const at = readAt(view, on);
  if (Date.parse(certificate.notAfter) <= at) {
    const surely = Date.parse(certificate.notAfter) <= clockOf(view, on);
    problems.push({ is: surely ? 'expired' : 'other', why: `it expired at ${certificate.notAfter}` });
  } else {
    const { rotation, caCertificate } = view.desired;
    // No certificate can be renewed while a CA rotation still signs with the old CA, and that CA's key is lost. The rotation's next stage reissues all
    // certificates anyway.
    const canRenew = rotation?.keyLost !== true || !formerSigns(rotation);
    const ends = canRenew ? expiryIfRenewalDue(view, on, certificate, caCertificate, at) : null;
    if (ends !== null) problems.push({ is: 'other', why: `it expires on ${ends}` });
  }
  const publicKey = files.publicKeys.get(spec.keyPath);
  if (publicKey === undefined) problems.push({ is: 'damaged', why: 'its private key cannot be read' });
  else if (!verifyPair(pem, publicKey))
    problems.push({ is: 'damaged', why: 'its private key belongs to another certificate', isGarbled: true });
  // A key that other users could read may have been copied. So the key is replaced; correcting the file mode is not enough.
  const key = files.at.get(spec.keyPath);
  if (key?.is === 'file' && (key.mode !== KEY_MODE || key.owner !== 'root' || key.group !== 'root'))
    problems.push({ is: 'exposed', why: `its private key is ${key.owner}:${key.group} ${key.mode}` });
  return problems;
}

function missingPart(files: FilesFact, { certPath, keyPath }: CertificateSpec): LeafProblem | null {
  const text = files.text.has(certPath);
  const [certificate, key] = [files.at.get(certPath), files.at.get(keyPath)];
  if (!text && !fileExists(files, keyPath)) return { is: 'damaged', why: 'it does not exist' };
  // A symbolic link does not count as damaged, because it may lead to a good certificate that etcd can read.
  if (!text) return { is: isNoFile(certificate) ? 'other' : 'damaged', why: 'the certificate is missing' };
  if (key?.is !== 'file') return { is: isNoFile(key) ? 'other' : 'damaged', why: 'its private key is missing' };
  return null;
}

function isNoFile(fact: ReturnType<FilesFact['at']['get']>): boolean {
  return fact !== undefined && fact.is !== 'absent' && fact.is !== 'file';
}

function signature(view: View, pem: string, certificate: ParsedCertificate): LeafProblem[] {
  const ca = view.desired.caCertificate;
  if (ca !== null && chainsTo(pem, ca))
    return pem.includes(chainIn(view.desired.rotation))
      ? []
      : [{ is: 'damaged', why: 'it lacks the chain to the old CA' }];
  if (ca !== null && isTrusted(pem, ca)) return [{ is: 'other', why: 'the CA that is being replaced has signed it' }];
  const ours = ca === null ? null : tryParseCertificate(ca);
  const claimsOurs = ours !== null && ours.ski !== null && certificate.aki === ours.ski;
  if (claimsOurs) return [{ is: 'damaged', why: 'the CA’s signature on it is not right' }];
  return [{ is: 'foreign', why: 'it is not signed by this cluster’s CA' }];
}

function contents(view: View, spec: CertificateSpec, certificate: ParsedCertificate): LeafProblem[] {
  const found: string[] = [];
  const { subject, dns, ips, ekus, algorithm } = certificate;
  // A certificate from before keelson adopted the cluster need not match `spec` exactly. It is kept if it works and covers the names in cluster.yaml.
  if (Date.parse(certificate.notBefore) <= Date.parse(view.desired.cluster.adoptedAt ?? '')) {
    const needs = [...spec.dns, ...spec.ips, ...spec.ekus].filter(
      (one) => ![spec.commonName, 'localhost', '::1'].includes(one),
    );
    const lacking = needs.filter((one) => ![...dns, ...ips, ...ekus].includes(one));
    return lacking.length === 0 ? [] : [{ is: 'other', why: `it is not valid for ${lacking.join(', ')}` }];
  }
  if (subject.commonName !== spec.commonName || subject.organizations.length > 0)
    found.push(`its subject is ${subject.text}`);
  if (!sameSet(dns, spec.dns) || !sameSet(ips, spec.ips))
    found.push(`its names are ${[...dns, ...ips].join(', ') || 'none'}`);
  if (!sameSet(ekus, spec.ekus)) found.push(`its extended key usage is ${ekus.join(', ') || 'none'}`);
  if (kindOfKey(algorithm) !== view.desired.config.spec.pki.algorithm) found.push(`its key is ${algorithm}`);
  return found.map((why) => ({ is: 'other', why }));
}

/**
 * Whether replacing a certificate with these problems could affect clients. It cannot if the certificate is already unusable (damaged or expired). Nor can it
 * if the only problem is that other users could read the key.
 */
function takesGoodPair(problems: readonly LeafProblem[]): boolean {
  const useless = problems.some(({ is }) => is === 'damaged' || is === 'expired');
  return !useless && problems.some(({ is }) => is !== 'exposed');
}

/** Returns what is wrong with the file of the CA certificate; null when the file contains the cluster's CA certificate. The file's mode is not compared. */
function caProblem(view: View, on: HostId): LeafProblem | null {
  const ca = view.desired.caCertificate;
  const ours = ca === null ? null : tryParseCertificate(ca);
  if (ours === null) return null;
  const files = factOf(view, on, 'files');
  const text = files.text.get(etcdCa.certPath);
  if (text === undefined) {
    const is = isNoFile(files.at.get(etcdCa.certPath)) ? 'other' : 'damaged';
    return { is, why: 'the CA’s certificate is missing' };
  }
  const found = tryParseCertificate(text);
  if (found === null) return { is: 'damaged', why: 'the file holds no certificate', isGarbled: true };
  if (isOfRotation(view, text)) return null;
  if (found.fingerprint256 !== ours.fingerprint256) {
    if (found.publicKeySpkiSha256 === ours.publicKeySpkiSha256 || (ours.ski !== null && found.ski === ours.ski))
      return { is: 'damaged', why: 'it differs from the CA certificate in the vault' };
    return { is: 'foreign', why: 'it is another CA’s' };
  }
  const more = text.split('-----BEGIN CERTIFICATE-----').length > 2;
  return more ? { is: 'other', why: 'it holds more than this cluster’s CA' } : null;
}

/**
 * Whether a CA rotation is in progress, and the machine's CA file (`text`) holds only the old CA, the new CA or both. Any of these is accepted, because the
 * machine may not have reached the rotation's current stage yet.
 */
function isOfRotation({ desired: { rotation, caCertificate } }: View, text: string): boolean {
  if (rotation === undefined || caCertificate === null) return false;
  const known = [...certificatesIn(caCertificate), ...certificatesIn(rotation.other)];
  return certificatesIn(text).every((one) => known.includes(one));
}

/** Whether etcd would trust another CA than the cluster's at its next start. */
function caIsAnother(view: View, on: HostId): boolean {
  const problem = caProblem(view, on);
  return problem !== null && problem.is !== 'damaged';
}

/**
 * Whether the machine has files of a previous CA. The vault may get another CA during the bootstrap, and keelson then replaces these files. etcd has to
 * restart, because it reads its trusted CA only when it starts.
 */
export function knowsFormerCa(view: View, on: HostId): boolean {
  if (view.desired.cluster.phase !== 'founding') return false;
  const foreign = ({ is }: LeafProblem): boolean => is === 'foreign';
  return caIsAnother(view, on) || hostOf(view, on).certificates.some((s) => leafProblems(view, on, s).some(foreign));
}

/** Whether the certificates can be repaired without affecting any client. That is the case if the repair removes no working certificate and no trusted CA. */
export function repairsOnly(view: View, on: HostId): boolean {
  if (isCutOff(view, on)) return true;
  const careful = hostOf(view, on).certificates.some((spec) => takesGoodPair(leafProblems(view, on, spec)));
  return !careful && !caIsAnother(view, on);
}

export interface CertificateFault extends Pick<LeafProblem, 'isGarbled'> {
  name: CertificateSpec['name'] | typeof etcdCa.name;
  path: string;
  /** The reason. For a leaf certificate, it may describe the certificate or its key. */
  why: string;
  is: LeafProblem['is'];
}

/**
 * Returns a machine's unusable certificates and keys; empty when its files are unknown. Such a file makes new connections fail, or keeps etcd from starting
 * again. Open connections still work, so the member may seem healthy.
 */
export function certificateFaults(view: View, on: HostId): CertificateFault[] {
  const host = view.desired.hosts.get(on);
  if (host === undefined || view.facts.hosts.get(on)?.files.is !== 'known' || isToJoin(view, on)) return [];
  // An etcd that runs as a systemd service keeps its certificates elsewhere.
  if (isEtcdSystemdUnit(view, on)) return [];
  const leaves = host.certificates.flatMap((spec) => {
    // The problem `foreign` means that another CA has signed the certificate. It is ignored while the cluster's CA certificate is unknown, because keelson then
    // cannot check the signature.
    const harmless = ['exposed', 'other', ...(view.desired.caCertificate === null ? ['foreign'] : [])];
    const problem = leafProblems(view, on, spec).find(({ is }) => !harmless.includes(is));
    if (problem === undefined) return [];
    return [{ name: spec.name, path: spec.certPath, ...problem }];
  });
  const ca = caProblem(view, on);
  return ca === null || ca.is === 'other' ? leaves : [...leaves, { name: etcdCa.name, path: etcdCa.certPath, ...ca }];
}

/** Whether the member itself needs the file to serve or to start. The same directory also contains client certificates, which the member does not need. */
export function ofMember({ name }: CertificateFault): boolean {
  return name === 'etcd-server' || name === 'etcd-peer' || name === 'etcd-ca';
}

/** Whether the member has damaged or expired certificates. */
export function hasUselessCertificate(view: View, on: HostId): boolean {
  const faults = certificateFaults(view, on).filter(ofMember);
  return faults.some(({ is }) => is === 'damaged' || is === 'expired' || isCutOff(view, on));
}

/** Whether the member has damaged or expired certificates, and they can be replaced without affecting any client. */
export function hasRepairableCertificates(view: View, on: HostId): boolean {
  return hasUselessCertificate(view, on) && repairsOnly(view, on);
}

/**
 * Returns a suffix for an error message. It names damaged certificates on other machines that may explain this member's problem, for example
 * `; peer.crt on etcd-2 cannot be used: the file holds no certificate`.
 */
export function damageElsewhere(view: View, on: HostId): string {
  const others = view.desired.members.filter((m) => m.host !== on);
  return others
    .flatMap(({ host }) =>
      certificateFaults(view, host)
        .filter(ofMember)
        .map((fault) => ({ ...fault, host })),
    )
    .map(({ host, path, why }) => `; ${path.slice(path.lastIndexOf('/') + 1)} on ${host} cannot be used: ${why}`)
    .join('');
}

export function hostOf(view: View, on: HostId): DesiredHost {
  const host = view.desired.hosts.get(on);
  if (host === undefined) throw new Error(`${on} is not in the configuration`);
  return host;
}

/** When the facts were read, in milliseconds since 1970, by the clock of the user's computer. */
export function readAt(view: View, on: HostId): number {
  const fact = view.facts.hosts.get(on)?.files;
  return fact?.is === 'known' ? Date.parse(fact.at) : 0;
}

/** Returns when the facts were read, by the machine's clock; 0 when that is unknown. */
function clockOf(view: View, on: HostId): number {
  const machine = factIfKnown(view.facts, on, 'machine');
  return machine !== undefined ? readAt(view, on) + machine.clockSkewMs : 0;
}

function sameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((x) => b.includes(x));
}
