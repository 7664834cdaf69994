import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { hostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import type { EtcdAdmin, EtcdEndpoint, EtcdMember } from '../../ports/etcd-admin.ts';
import { leavesOf } from '../render/certificates.ts';
import { isReachedBy, MOST_MEMBERS, objectNames, podNames, ports } from '../render/names.ts';
import type { TlsForm } from '../render/tls-form.ts';
import type { SecretFacts } from './certificates.ts';

export interface ShownCertificate {
  name: string;
  notAfter: string;
  /** Whether the member uses the certificate in its Secret. The kubelet updates a mounted Secret within two minutes. */
  current: boolean;
}

/** Returns a member's client endpoint. The member's certificate is valid for this DNS name. */
export function memberEndpoint({ metadata }: EtcdClusterConfig, pod: string): EtcdEndpoint {
  return { host: hostId(pod), address: `${pod}.${metadata.name}.${metadata.namespace}.svc`, port: ports.client };
}

/** Returns the member list that a quorum has confirmed; null when no pod reaches a quorum. */
export async function membersOf(
  etcd: Pick<EtcdAdmin, 'members'>,
  config: EtcdClusterConfig,
  ready: readonly string[],
  signal: AbortSignal,
): Promise<readonly EtcdMember[] | null> {
  for (const pod of ready) {
    const listed = await etcd.members(memberEndpoint(config, pod), signal, { linearizable: true });
    if (listed.is === 'ok') return listed.value.members;
  }
  return null;
}

interface Standing {
  /** The number of replicas that the StatefulSet currently has. */
  replicas: number;
  founded: boolean;
  members: readonly EtcdMember[] | null;
  claims: readonly KubeObject[];
}

/**
 * Returns the number of replicas that gives every voting member a pod. The StatefulSet may have fewer, if somebody has re-applied older manifests.
 * Without a quorum, etcd's member list cannot be read (`members` is null). There are then two cases:
 * - If etcd has finished its bootstrap, every member with a volume counts as a voter.
 * - If it has not, there is no data to lose, so the configured number of replicas is returned.
 */
export function standingMembers(config: EtcdClusterConfig, { replicas, founded, members, claims }: Standing): number {
  if (members === null && !founded) return config.spec.replicas;
  const votes = (pod: string) =>
    members === null
      ? claims.some(({ metadata }) => metadata.name === `etcd-data-${pod}` && metadata.deletionTimestamp === undefined)
      : members.some(({ isLearner, peerUrls }) => !isLearner && isReachedBy(config, pod, peerUrls));
  return Math.max(replicas, podNames(config, MOST_MEMBERS).findLastIndex(votes) + 1);
}

export type Shows = Pick<EtcdAdmin, 'servedCertificate' | 'servedPeerCertificate'>;

/** Returns the certificates that a member serves on its client and peer ports. Certificates that cannot be read are left out. */
export async function shownBy(
  etcd: Shows,
  { config, tls, secrets }: { config: EtcdClusterConfig; tls: TlsForm; secrets: SecretFacts },
  pod: string,
  signal: AbortSignal,
): Promise<ShownCertificate[]> {
  const { clientCertificate, peerCertificate } = objectNames(config);
  const endpoint = memberEndpoint(config, pod);
  const asked = leavesOf(config, tls).map(async ({ name, secret }): Promise<ShownCertificate[]> => {
    const ask = {
      [clientCertificate.name]: () => etcd.servedCertificate(endpoint, signal),
      [peerCertificate.name]: () => etcd.servedPeerCertificate({ ...endpoint, port: ports.peer }, signal),
    }[name];
    const answer = await ask?.().catch(() => null);
    signal.throwIfAborted();
    const shown = answer?.is === 'ok' ? tryParseCertificate(answer.value.pem) : null;
    if (shown === null) return [];
    const kept = tryParseCertificate(secrets.get(secret)?.certificate ?? '');
    const current = kept === null || kept.fingerprint256 === shown.fingerprint256;
    return [{ name, notAfter: shown.notAfter, current }];
  });
  return (await Promise.all(asked)).flat();
}

/** A member that does not use the certificate in its Secret yet. */
export interface LateCertificate {
  pod: string;
  certificate: string;
}

/**
 * Returns the members that do not use the certificates in their Secrets yet, because the kubelet updates mounted Secrets with a delay. Members that do not
 * answer are included.
 */
export async function lateCertificates(
  etcd: Shows,
  known: { config: EtcdClusterConfig; tls: TlsForm; secrets: SecretFacts },
  pods: readonly string[],
  signal: AbortSignal,
): Promise<LateCertificate[]> {
  const { clientCertificate, peerCertificate } = objectNames(known.config);
  const { clients, peers } = known.tls;
  const expected = [
    ...(clients === 'plain' ? [] : [clientCertificate.name]),
    ...(peers === 'tls' ? [peerCertificate.name] : []),
  ];
  const late = pods.map(async (pod) => {
    const shown = await shownBy(etcd, known, pod, signal);
    const current = shown.filter((one) => one.current).map(({ name }) => name);
    return expected.filter((name) => !current.includes(name)).map((certificate) => ({ pod, certificate }));
  });
  return (await Promise.all(late)).flat();
}
