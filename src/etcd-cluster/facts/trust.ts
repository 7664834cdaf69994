import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { publicKeySha256, tryParseCertificate } from '../../model/x509.ts';
import type { EtcdAdmin, Reply } from '../../ports/etcd-admin.ts';
import { leavesOf } from '../render/certificates.ts';
import { ports } from '../render/names.ts';
import { ETCD, formOfPod, KEELSON, type TlsForm } from '../render/tls-form.ts';
import type { SecretFacts } from './certificates.ts';
import { memberEndpoint } from './members.ts';

/** The kind of certificates that a member refuses: those of clients, or those of other members. */
export type Refused = 'clients' | 'peers';

/** A member that started before the CA's renewal, or that refuses certificates of the renewed CA. etcd reads its trusted CAs only when it starts. */
export interface OldTrust {
  pod: string;
  /** Whose certificates the member refuses. Empty when the renewed CA has the same key as before. */
  refuses: readonly Refused[];
}

/** The largest clock skew that is assumed between the nodes of a cluster. */
const CLOCKS_MS = 60_000;

interface Status {
  containerStatuses?: readonly { name: string; state?: { running?: { startedAt?: string } } }[];
}

export interface TrustPorts {
  etcd: Pick<EtcdAdmin, 'status'>;
  /** An etcd client that authenticates with the members' peer certificate. */
  asPeer: Pick<EtcdAdmin, 'status'>;
}

/** Returns the members that still trust the CA as it was before its renewal. */
export async function readOldTrust(
  { etcd, asPeer }: TrustPorts,
  { config, tls, secrets }: { config: EtcdClusterConfig; tls: TlsForm; secrets: SecretFacts },
  pods: readonly KubeObject[],
  signal: AbortSignal,
): Promise<readonly OldTrust[]> {
  const [issuer, other] = tls.issuers;
  // Only cert-manager's CAs are renewed. The CA in the vault changes only in a CA rotation, which is checked elsewhere.
  if (issuer === undefined || issuer === KEELSON) return [];
  const known = leavesOf(config, { ...tls, issuers: [issuer] }).flatMap(({ secret }) => secrets.get(secret) ?? []);
  const cas = known.map(({ ca }) => ca);
  const issuedAt = Math.max(...known.map(({ certificate }) => beginOf(certificate)));
  const renewedAt = Math.max(...cas.map(beginOf));
  // If one CA signs both client and peer certificates, a member that accepts the client certificate also accepts the peer certificate. The peer port is not
  // probed in that case, because etcd logs every connection from an unknown peer.
  const isOneCa = tls.clients !== 'plain' && new Set(cas.map((ca) => publicKeySha256(ca))).size === 1;
  const read = pods.map(async (pod): Promise<OldTrust[]> => {
    const { name } = pod.metadata;
    const start = startOf(pod);
    // A member that started after the CA's renewal normally trusts the current CA, and is not probed. During a change of issuer, members load a bundle of CAs
    // instead, so every running member is probed.
    const isFresh = other === undefined ? start > Math.max(issuedAt, renewedAt) : !Number.isFinite(start);
    if (isFresh) return [];
    const endpoint = memberEndpoint(config, name);
    const isRefused = isRefusal(await etcd.status(endpoint, signal));
    const isAsked = formOfPod(pod).peers === 'tls' && (isRefused || !isOneCa);
    const refusesPeers = isAsked && isRefusal(await asPeer.status({ ...endpoint, port: ports.peer }, signal));
    const refuses: Refused[] = [
      ...(isRefused ? ['clients' as const] : []),
      ...(refusesPeers ? ['peers' as const] : []),
    ];
    // Whether etcd started before the CA was renewed. This is ignored during a change of issuer, which restarts all members anyway.
    const isOld = other === undefined && start < renewedAt - CLOCKS_MS;
    return isOld || refuses.length > 0 ? [{ pod: name, refuses }] : [];
  });
  return (await Promise.all(read)).flat();
}

/** Returns the beginning of a certificate's validity; 0 without a certificate. */
function beginOf(pem: string): number {
  const certificate = tryParseCertificate(pem);
  return certificate === null ? 0 : Date.parse(certificate.notBefore);
}

function isRefusal(reply: Reply<unknown>): boolean {
  return reply.is === 'failed' && reply.reason === 'tls';
}

/**
 * Returns the time at which etcd started in a pod, or infinity if etcd is not running. A stopped etcd thus counts as started after any CA renewal, because it
 * will load the current CA at its next start.
 */
function startOf({ status }: KubeObject): number {
  const { containerStatuses = [] } = (status ?? {}) as Status;
  const { startedAt } = containerStatuses.find(({ name }) => name === ETCD)?.state?.running ?? {};
  return startedAt === undefined ? Number.POSITIVE_INFINITY : Date.parse(startedAt);
}
