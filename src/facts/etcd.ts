import { ENCRYPTION_KEY } from '../desired/encryption.ts';
import { SECRET_KEYS, secretKeysFile } from '../desired/secret-keys.ts';
import type { Desired, Member } from '../desired/types.ts';
import type { HostId } from '../model/ids.ts';
import { parseCertificate } from '../model/x509.ts';
import type { EtcdAdmin, EtcdEndpoint, EtcdValue, Reply, ServedCertificate } from '../ports/etcd-admin.ts';
import { parseNote } from './encryption.ts';
import { readHashes } from './etcd-hashes.ts';
import type { EtcdEndpointFacts, EtcdFacts, View } from './types.ts';

const NO_LEADER: Reply<EtcdValue> = { is: 'failed', reason: 'no-leader', message: 'the member sees no leader' };

export function clientEndpoint(desired: Pick<Desired, 'config'>, member: Member): EtcdEndpoint {
  return { host: member.host, address: member.address, port: desired.config.spec.etcd.ports.client };
}

/**
 * Queries every etcd member directly, because one member's report about another proves nothing. A leaving member is queried only if its machine is in `among`,
 * the set of reachable machines. `compares` asks for the hashes of the members' data even if etcd has raised no alarm.
 */
export async function readEtcd(
  desired: Desired,
  etcd: EtcdAdmin,
  signal: AbortSignal,
  among: { has: (host: HostId) => boolean } = new Set(),
  compares = false,
): Promise<EtcdFacts> {
  const going = desired.leaving.flatMap(({ member, replaced }) =>
    member !== null && !replaced && among.has(member.host) ? [member] : [],
  );
  const read = [...desired.members, ...going].map(async (member) => ({
    at: clientEndpoint(desired, member),
    facts: await readEndpoint(desired, member, etcd, signal),
  }));
  const found = await Promise.all(read);
  const hashes = await readHashes(found, etcd, signal, compares);
  return {
    endpoints: new Map(
      found.map(({ at: { host }, facts }) => {
        const hash = hashes.get(host);
        return [host, hash === undefined ? facts : { ...facts, hash }];
      }),
    ),
  };
}

async function readEndpoint(
  desired: Desired,
  member: Member,
  etcd: EtcdAdmin,
  signal: AbortSignal,
): Promise<EtcdEndpointFacts> {
  const endpoint = clientEndpoint(desired, member);
  const status = await etcd.status(endpoint, signal);
  if (status.is === 'failed') {
    const failed = { is: 'failed', reason: status.reason, message: status.message } as const;
    return { status, members: failed, linearizableRead: failed, alarms: [] };
  }
  const leaderless = status.value.leaderId === null;
  // A linearizable read of any key tests the quorum, even if that key does not exist. So keelson picks the key that holds its encryption state, and one read
  // serves both purposes.
  const key = secretKeysFile(desired.config) === null ? ENCRYPTION_KEY : SECRET_KEYS;
  const [members, read, acceptsOther] = await Promise.all([
    etcd.members(endpoint, signal, { linearizable: false }),
    // The read is skipped when there is no leader, because it would hang until its timeout and delay every decision.
    leaderless ? NO_LEADER : etcd.get(endpoint, key, signal, { linearizable: true }),
    desired.rotation === undefined ? undefined : etcd.acceptsOther(endpoint, signal),
  ]);
  const encryption = key === ENCRYPTION_KEY && read.is === 'ok' ? parseNote(read.value.value) : null;
  return {
    status,
    members,
    linearizableRead: mapReply(read, () => true as const),
    ...(read.is === 'ok' && { revision: read.value.revision }),
    // The status of a member lists the cluster's alarms among its errors.
    alarms: status.value.errors,
    ...(acceptsOther === undefined ? {} : { acceptsOther }),
    ...(encryption === null ? {} : { encryption }),
    ...(key === SECRET_KEYS && read.is === 'ok' && read.value.value !== null
      ? { secretKeys: read.value.value.split('\n', 1)[0] ?? '' }
      : {}),
  };
}

/** SHA-256 fingerprints (hexadecimal, lower case) of the certificates that a member uses on its two ports. Only `keelson status` reads them. */
export interface ServedByMember {
  client: Reply<string>;
  peer: Reply<string>;
}

/** Reads the certificates that each member serves. A member whose status request has failed is not queried again, and gets that failure as its result. */
export async function gatherServedByMembers(
  { desired, facts }: View,
  etcd: Pick<EtcdAdmin, 'servedCertificate' | 'servedPeerCertificate'>,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, ServedByMember>> {
  const endpoints = facts.etcd.is === 'known' ? facts.etcd.value.endpoints : new Map<HostId, EtcdEndpointFacts>();
  const asked = desired.members.map(async (member): Promise<[HostId, ServedByMember][]> => {
    const status = endpoints.get(member.host)?.status;
    if (status === undefined) return [];
    if (status.is === 'failed') return [[member.host, { client: status, peer: status }]];
    const endpoint = clientEndpoint(desired, member);
    const [client, peer] = await Promise.all([
      etcd.servedCertificate(endpoint, signal),
      etcd.servedPeerCertificate({ ...endpoint, port: desired.config.spec.etcd.ports.peer }, signal),
    ]);
    return [[member.host, { client: mapReply(client, fingerprint), peer: mapReply(peer, fingerprint) }]];
  });
  return new Map((await Promise.all(asked)).flat());
}

function fingerprint({ pem }: ServedCertificate): string {
  return parseCertificate(pem).fingerprint256;
}

function mapReply<T, U>(reply: Reply<T>, map: (value: T) => U): Reply<U> {
  return reply.is === 'ok' ? { ...reply, value: map(reply.value) } : reply;
}
