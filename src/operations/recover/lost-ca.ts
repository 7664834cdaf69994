import { certificateFiles, etcdCa, etcdClientCertificateOf } from '../../desired/certificates.ts';
import { paths } from '../../desired/paths.ts';
import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { chainsTo, tryParseCertificate, verifyPair } from '../../model/x509.ts';
import { madeAt } from '../../plan/refusals/vault/outdated-etcd-ca.ts';
import { needsLostKey } from '../../plan/refusals/vault/unusable-etcd-ca.ts';
import type { RotationRecord } from '../../ports/rotation.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { factIfKnown, fileExists } from '../../state/fact.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { nextCa } from '../../steps/rotation/rotation-moved.ts';
import { secretOn } from './contents.ts';

/** An etcd client certificate that keelson borrows from a member's machine. */
export interface LentClient {
  on: HostId;
  certificate: string;
  keyPath: string;
  /** The earliest expiry time of the certificates that the CA has issued, in ISO 8601. */
  notAfter: string;
}

/**
 * When the key of etcd's CA is lost, the existing certificates must stay valid for at least this long. A rotation to a new CA takes some minutes before it can
 * replace them.
 */
const LEAST_MS = 3_600_000;

/**
 * Returns an etcd client certificate from a member's machine. keelson borrows it to connect to etcd when the CA's private key is lost. Returns null if no
 * member has one. Also returns null if any certificate issued by that CA is about to expire, because no certificate can be renewed until all members trust the
 * new CA.
 */
export function lentClient(view: View, now: Date): LentClient | null {
  const client = certificateFiles.find(({ name }) => name === 'etcd-healthcheck-client');
  const notAfter = firstEnd(view);
  if (client === undefined || notAfter === undefined || endsTooSoon(view, now)) return null;
  if (needsNewCa(view) || view.desired.members.some(({ host }) => awaitsRestart(view, host))) return null;
  for (const { host } of view.desired.members) {
    const files = factIfKnown(view.facts, host, 'files');
    if (files === undefined) continue;
    const certificate = files.text.get(client.certPath) ?? '';
    const isGood =
      chainsTo(certificate, files.text.get(etcdCa.certPath) ?? '') &&
      verifyPair(certificate, files.publicKeys.get(client.keyPath) ?? '');
    if (isGood) return { on: host, certificate, keyPath: client.keyPath, notAfter };
  }
  return null;
}

/**
 * Whether an etcd member still has to restart at the end of a CA rotation. Its CA file already contains only the new CA. Until the restart, the running etcd
 * may refuse the certificates on the member's own disk.
 */
function awaitsRestart({ facts }: View, on: HostId): boolean {
  const files = factIfKnown(facts, on, 'files');
  if (files === undefined || !fileExists(files, paths.preparedManifest)) return false;
  return certificatesIn(files.text.get(etcdCa.certPath) ?? '').every((ca) => madeAt(ca) !== '');
}

/** Whether an etcd member needs new certificates, which the CA cannot issue because its key is lost. A member that is only down needs none. */
export function needsNewCa(view: View): boolean {
  return (
    needsLostKey(view) || view.desired.members.some(({ host }) => !isUnreachable(view, host) && !holdsData(view, host))
  );
}

export function endsTooSoon(view: View, now: Date): boolean {
  return Date.parse(firstEnd(view) ?? '') - now.getTime() < LEAST_MS;
}

/** Returns the earliest expiry time of the certificates that etcd's CA has issued, in ISO 8601. */
export function firstEnd({ desired, facts }: View): string | undefined {
  const used = [
    ...[...desired.hosts.values()].flatMap(({ id, certificates }) => certificates.map((spec) => ({ id, spec }))),
    ...desired.nodes
      .filter(({ role }) => role === 'control-plane')
      .map((node) => ({ id: node.host, spec: etcdClientCertificateOf(node) })),
  ];
  const ends = used.flatMap(({ id, spec }) => {
    const files = factIfKnown(facts, id, 'files');
    const texts = files !== undefined ? [etcdCa, spec].map(({ certPath }) => files.text.get(certPath)) : [];
    return texts.flatMap((text) => tryParseCertificate(text ?? '')?.notAfter ?? []);
  });
  return ends.toSorted()[0];
}

/**
 * Starts the rotation of an etcd CA whose private key is lost. `keelson rotate etcd-ca` later distributes the new CA to the members. `lent` is a client
 * certificate of the old CA, borrowed from a member. Without `lent`, the rotation skips to its last pass, `drop`, in which members trust only the new CA.
 */
export async function replaceCa(
  view: View,
  ports: Ports,
  former: string,
  lent: LentClient | null,
  signal: AbortSignal,
): Promise<RotationRecord> {
  const now = ports.clock.now();
  const begun = {
    begunAt: now.toISOString(),
    former: { certificate: former, key: new Secret('') },
    next: await ports.pki.createCa(nextCa(view, now)),
  };
  if (lent === null) return { ...begun, pass: 'drop', outright: true };
  const key = await secretOn(ports, lent.on, lent.keyPath, signal);
  return { ...begun, pass: 'trust', lent: { certificate: lent.certificate, key } };
}
