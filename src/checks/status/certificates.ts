import { goDurationSeconds } from '../../config/fields/duration.ts';
import { certificateFiles, etcdCa } from '../../desired/certificates.ts';
import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import { caFilesOf, companyCaNames } from '../../desired/company-ca.ts';
import { expiredCaAdvice } from '../../desired/company-ca-problems.ts';
import { keyTitles, rotates, signerOf } from '../../desired/key-rotation.ts';
import { KUBELET_SERVING, signsKubelets } from '../../desired/kubelet-serving.ts';
import { API_SERVER_CERTIFICATE, authorityFiles, KUBELET_CERTIFICATE } from '../../desired/node-certificates.ts';
import type { ServedByMember } from '../../facts/etcd.ts';
import type { NodeCertificatesFact } from '../../facts/node-certificates.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { kindOfKey, type ParsedCertificate, publicKeyAlgorithm, tryParseCertificate } from '../../model/x509.ts';
import type { Reply } from '../../ports/etcd-admin.ts';
import { type CaName, type ClusterKeyName, isBootstrapped } from '../../ports/vault.ts';
import { isEtcdSystemdUnit } from '../../state/adoption/conversion.ts';
import { factIfKnown } from '../../state/fact.ts';
import { type CertificateFault, certificateFaults, ofMember } from '../../state/keys/certificates.ts';
import { sinceIssue } from '../../state/keys/renewal.ts';
import type { Symptom } from '../causes.ts';
import { expiryFindings, urgencyOf } from '../common/certificates.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { severityBefore } from './company-cas.ts';
import { lostData } from './data.ts';
import { insteadOfApply } from './refused.ts';
import type { CertificateReport, StatusCheck } from './types.ts';

const DAY_MS = 86_400_000;

/**
 * Returns the CA and the four leaf certificates of each etcd machine, and all certificates that kubeadm has placed on nodes. A file without a certificate is
 * left out: either another finding reports it, or the machine does not need it.
 */
export function certificatesOf(
  view: View,
  now: number,
  ofNodes: ReadonlyMap<HostId, NodeCertificatesFact> = new Map(),
  served: ReadonlyMap<HostId, ServedByMember> = new Map(),
): CertificateReport[] {
  return view.desired.machines.flatMap(({ id }) => [
    ...etcdCertificates(view, id, served.get(id), now),
    ...nodeCertificates(view, id, ofNodes.get(id), now),
  ]);
}

function etcdCertificates(
  view: View,
  id: HostId,
  served: ServedByMember | undefined,
  now: number,
): CertificateReport[] {
  const host = view.desired.hosts.get(id);
  const files = factIfKnown(view.facts, id, 'files');
  if (host === undefined || files === undefined || isEtcdSystemdUnit(view, id)) return [];
  return [etcdCa, ...host.certificates].flatMap(({ name, certPath }): CertificateReport[] => {
    const parsed = tryParseCertificate(files.text.get(certPath) ?? '');
    if (parsed === null) return [];
    return [reportOf(id, certPath, parsed, servedIs(view, id, served, name, parsed.fingerprint256), now)];
  });
}

function nodeCertificates(
  view: View,
  id: HostId,
  fact: NodeCertificatesFact | undefined,
  now: number,
): CertificateReport[] {
  if (fact?.files.is !== 'known') return [];
  // The certificates of a stacked etcd member are already in the list of etcd's certificates.
  const others = view.desired.hosts.get(id)?.certificates.map(({ certPath }) => certPath) ?? [];
  return [...fact.files.value].flatMap(([path, text]): CertificateReport[] => {
    const parsed = others.includes(path) ? null : tryParseCertificate(text);
    if (parsed === null) return [];
    const shown = fact.served?.is === 'known' ? fact.served.value === parsed.fingerprint256 : null;
    return [reportOf(id, path, parsed, path === API_SERVER_CERTIFICATE ? shown : null, now)];
  });
}

function reportOf(
  host: HostId,
  path: string,
  { subject, issuer, notBefore, notAfter }: ParsedCertificate,
  served: boolean | null,
  now: number,
): CertificateReport {
  const daysLeft = Math.floor((Date.parse(notAfter) - now) / DAY_MS);
  return { host, path, subject: subject.text, issuer: issuer.text, notBefore, notAfter, daysLeft, served };
}

function servedIs(
  view: View,
  host: HostId,
  served: ServedByMember | undefined,
  name: string,
  fingerprint: string,
): boolean | null {
  const ports: Readonly<Record<string, Reply<string> | undefined>> = {
    'etcd-server': served?.client,
    'etcd-peer': served?.peer,
  };
  const reply = ports[name];
  if (reply?.is === 'ok') return reply.value === fingerprint;
  // A TLS handshake that fails because this certificate is faulty counts as "not served".
  const faulty = certificateFaults(view, host).some((fault) => fault.name === name);
  return reply?.reason === 'tls' && faulty ? false : null;
}

const DAYS = { warning: 30, error: 7 };

/** Finds certificates that expire soon or have expired. Each machine gets its own findings, and a CA gets one for all machines. */
export const certificateAges: StatusCheck = ({ view, certificates, now }) => {
  const ca = tryParseCertificate(signerOf(view.desired, 'kubernetes-ca'));
  const usual = goDurationSeconds(view.desired.config.spec.pki.leafValidity);
  const judged = certificates.map((one) => {
    const { path, host } = one;
    const title = authorityFiles.get(path);
    const life = path.endsWith('.conf') ? sinceIssue(one, ca, usual, now) : one;
    const severity = urgencyOf(life, now, DAYS, path === KUBELET_CERTIFICATE);
    const action = severity === null ? undefined : renewalOf(view, one, now);
    return { ...one, name: path.slice(path.lastIndexOf('/') + 1), title, severity, group: title ?? host, action };
  });
  const expired = judged.filter(({ title, notAfter }) => title !== undefined && Date.parse(notAfter) <= now);
  // An expired CA explains its leaves, whose renewal alone would not help.
  return expiryFindings(judged, now).map((found) => {
    const own = expired.find(({ title }) => found.message.startsWith(`${title} `));
    return own === undefined
      ? found
      : { ...found, ...expiredCaAdvice(view.desired.config, caAt(own.path)), isOwn: true };
  });
};

/**
 * Finds CAs that expire within a year, or earlier than a leaf certificate issued today would. Every leaf certificate stops working when its CA expires, even
 * if its own expiry date is later.
 */
export const authorityEndsFirst: StatusCheck = ({ view: { desired }, now }) => {
  const { leafValidity } = desired.config.spec.pki;
  const cas = [
    ['etcd-ca', 'the CA of etcd', desired.caCertificate],
    ['kubernetes-ca', keyTitles['kubernetes-ca'], desired.clusterKeys.get('kubernetes-ca')],
    ['front-proxy-ca', keyTitles['front-proxy-ca'], desired.clusterKeys.get('front-proxy-ca')],
  ] as const;
  return cas.flatMap(([name, what, text]) => {
    const ca = tryParseCertificate(text ?? '');
    if (ca === null) return [];
    const [begin, end] = [Date.parse(ca.notBefore), Date.parse(ca.notAfter)];
    // Another finding reports a CA that expires soon.
    if (now >= begin && urgencyOf(ca, now, DAYS) !== null) return [];
    const endsFirst = now + goDurationSeconds(leafValidity) * 1000 > end;
    if (!endsFirst && end - now > Math.min(AHEAD_DAYS * DAY_MS, (end - begin) / 3)) return [];
    const leaves = `. Certificates that it signs now expire on that day too, earlier than spec.pki.leafValidity (${leafValidity}) says`;
    const message = `${what} expires on ${ca.notAfter.slice(0, 10)}${endsFirst ? leaves : ''}`;
    const details = name === 'etcd-ca' ? {} : { action: rotateAction(desired, name) };
    return [finding('status.ca-ends-first', severityBefore(ca.notAfter, now), message, details)];
  });
};

/** A CA's expiry is reported this many days in advance, because replacing a CA needs planning. */
const AHEAD_DAYS = 365;

/** Finds a service account key that is not of the kind in cluster.yaml. `apply` leaves it alone, because only a rotation keeps the pods' tokens valid. */
export const serviceAccountKeyKind: StatusCheck = ({ view: { desired } }) => {
  const wanted = desired.config.spec.pki.serviceAccountAlgorithm;
  const current = publicKeyAlgorithm(signerOf(desired, 'service-account'));
  if (wanted === undefined || current === null || kindOfKey(current) === wanted || rotates(desired, 'service-account'))
    return [];
  const message = `${keyTitles['service-account']} is ${current}; spec.pki.serviceAccountAlgorithm says ${wanted}`;
  return [finding('status.service-account-key', 'info', message)];
};

/** Finds control planes that sign service account tokens with another key than most others. Each API server then refuses the others' tokens. */
export const serviceAccountKeys: StatusCheck = ({ view, plan }) => {
  if (rotates(view.desired, 'service-account')) return [];
  const path = clusterKeyFiles.find(({ name }) => name === 'service-account')?.key ?? '';
  const keys = [...view.desired.controlPlanes.keys()].flatMap((host) => {
    const key = factIfKnown(view.facts, host, 'files')?.publicKeys.get(path);
    return key ? [{ host, key }] : [];
  });
  const [usual = [], ...others] = [...Map.groupBy(keys, ({ key }) => key).values()].toSorted(
    (a, b) => b.length - a.length,
  );
  return others.flat().map(({ host }) => {
    const message = `${path} on ${host} differs from that on ${joinWords(usual.map((one) => one.host))}: API servers refuse some of the pods’ tokens as Unauthorized`;
    const action =
      'Run keelson apply, which puts the same key on all control planes. Then restart the pods that are still refused.';
    return finding('status.certificate-damaged', 'error', message, { host, action, ...insteadOfApply(plan) });
  });
};

const BY_KUBELET =
  'The kubelet should renew this certificate itself, with a CertificateSigningRequest that the controller manager signs. Check that the clocks agree, and that a controller manager runs. keelson apply issues a new certificate once this one has expired.';

const WITH_CA = 'This certificate expires together with the CA of etcd, and so would a new one. Plan a new CA now.';

/** Returns the advice for a certificate that keelson does not renew. Returns undefined when the default advice of the error code applies. */
function renewalOf(
  { desired }: View,
  { path, notBefore, notAfter }: CertificateReport,
  now: number,
): string | undefined {
  const isOver = now >= Date.parse(notAfter);
  if (authorityFiles.has(path)) {
    return isOver || now < Date.parse(notBefore) ? undefined : rotateAction(desired, caAt(path));
  }
  // `apply` reissues a kubelet's certificate only after it has expired.
  if (path === KUBELET_CERTIFICATE) return isOver ? undefined : BY_KUBELET;
  if (path === KUBELET_SERVING.certPath && !signsKubelets(desired.config))
    return 'Set spec.pki.signKubelets to true, and run keelson apply. Or renew it with the tool that has issued it.';
  const ca = desired.caCertificate === null ? null : tryParseCertificate(desired.caCertificate);
  return !isOver && ca?.notAfter === notAfter && certificateFiles.some((file) => file.certPath === path)
    ? WITH_CA
    : undefined;
}

function caAt(path: string): CaName {
  return (
    companyCaNames.find((one) => clusterKeyFiles.some((file) => file.name === one && file.public === path)) ?? 'etcd-ca'
  );
}

function rotateAction({ config }: View['desired'], name: ClusterKeyName | 'etcd-ca'): string {
  const own = name === 'etcd-ca' ? undefined : caFilesOf(config, name);
  if (own !== undefined)
    return `Have your company sign a CA with a new key, put it into ${own.certificate} and ${own.key}, and run keelson rotate ${name}.`;
  return `Run keelson rotate ${name}, which replaces it while the cluster works.`;
}

/**
 * Finds certificates that etcd cannot use. Open connections keep working, so the members look healthy until one of them has to reconnect. Another finding
 * reports expired certificates.
 */
export const certificatesDamaged: StatusCheck = ({ view, plan }) => {
  if (!isBootstrapped(view.desired.cluster.phase)) return [];
  return view.desired.members.flatMap(({ host }): Symptom[] => {
    if (lostData(view, host) !== null) return [];
    const faults = certificateFaults(view, host).filter(({ is }) => is !== 'expired');
    const [own, clients] = [faults.filter(ofMember), faults.filter((fault) => !ofMember(fault))];
    const details = { host, ...insteadOfApply(plan) };
    const code = 'status.certificate-damaged';
    const meaning = 'open connections still work, but new connections to its member, or its next start, will fail';
    return [
      ...ofFaults(own, finding(code, 'error', `${unusable(host, own)}; ${meaning}`, details)),
      ...ofFaults(clients, finding(code, 'error', unusable(host, clients), details)),
    ];
  });
};

function ofFaults(faults: readonly CertificateFault[], found: Finding): Symptom[] {
  if (faults.length === 0) return [];
  return [faults.some(({ isGarbled }) => isGarbled) ? { ...found, isGarbled: true } : found];
}

/** Returns a text such as `peer.crt on etcd-0 cannot be used: the file holds no certificate`. */
function unusable(host: HostId, faults: readonly CertificateFault[]): string {
  const parts = [...Map.groupBy(faults, ({ why }) => why)].map(
    ([why, same]) =>
      `${joinWords(same.map(({ path }) => path.slice(path.lastIndexOf('/') + 1)))} on ${host} cannot be used: ${sanitizedLine(why)}`,
  );
  return parts.join('; ');
}

/**
 * Finds servers that present a different certificate from the one in their file. etcd reads the file at every handshake, so only two causes are possible: a
 * process other than keelson's etcd answers, or a mount hides the files.
 */
export const certificatesServed: StatusCheck = ({ view, certificates }) => {
  const damaged = (c: CertificateReport): boolean => certificateFaults(view, c.host).some((f) => f.path === c.path);
  const wrong = Map.groupBy(
    certificates.filter((c) => c.served === false && !damaged(c)),
    (c) => c.host,
  );
  return [...wrong].flatMap(([host, all]) =>
    [...Map.groupBy(all, ({ path }) => path === API_SERVER_CERTIFICATE)].map(([isOfApiServer, files]) =>
      finding(
        'status.certificate-served',
        'error',
        `${host} serves a certificate that differs from ${joinWords(files.map((f) => sanitizedLine(f.path)))}`,
        { host, ...(isOfApiServer ? { action: READ_AGAIN } : {}) },
      ),
    ),
  );
};

const READ_AGAIN =
  'The API server loads a new file by itself within a minute. If it has not done this, restart it by moving its manifest out of the directory and back, on one machine at a time.';
