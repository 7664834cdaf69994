import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { KeelsonError } from '../model/errors.ts';
import { type CallDeadline, type CallLimits, startCallDeadline } from '../net/deadline.ts';
import { telling } from '../net/tls.ts';
import type {
  EtcdAdmin,
  EtcdAlarm,
  EtcdEndpoint,
  EtcdEnvelope,
  EtcdHash,
  EtcdMember,
  EtcdSnapshot,
  EtcdValue,
  MemberStatus,
  Reply,
  ServedCertificate,
} from '../ports/etcd-admin.ts';
import { acceptsClient } from './accepts.ts';
import { type CredentialsSource, type Dial, type OtherCredentialsSource, placeOf } from './connection.ts';
import { type Failed, failed, lostFailure, refusalFailure, unreadableFailure } from './failure.ts';
import {
  type AlarmMember,
  AlarmRequest_AlarmAction,
  AlarmType,
  Cluster,
  type HashKVResponse,
  KV,
  Lease,
  Maintenance,
  type Member,
  type RangeResponse,
  type ResponseHeader,
  type SnapshotResponse,
  type StatusResponse,
} from './gen/rpc_pb.ts';
import { type CallOptions, GrpcBroken } from './grpc.ts';
import { createLinks } from './links.ts';
import { lookAtCertificate } from './served.ts';

export interface EtcdAdminOptions extends CallLimits {
  dial: Dial;
  credentials: CredentialsSource;
  /**
   * The client credentials for a rotation of etcd's CA. Both an old and a new CA exist then. These credentials come from the CA that is not the signing CA.
   */
  otherCredentials?: OtherCredentialsSource;
}

export interface OpenEtcdAdmin extends EtcdAdmin {
  /** Closes all connections at once. Running calls fail, and later calls throw. */
  readonly close: () => void;
}

type Answer<T> = { is: 'ok'; value: T } | Failed;

interface Call<I extends DescMessage, O extends DescMessage, T> {
  method: DescMethodUnary<I, O>;
  message: MessageInitShape<I>;
  read: (reply: MessageShape<O>) => T;
  /** Whether a member without a leader must report this at once, instead of waiting until the call's deadline. */
  needsLeader: boolean;
  /** The timeout for the answer, when it is longer than usual. */
  timeoutMs?: number;
  /** Whether the call writes. A write is not sent again after a lost connection, because the member may already have executed it. */
  writes: boolean;
}

/** The result of a call whose connection was lost. `sent` is true if the member may have received the call. */
interface Lost {
  is: 'lost';
  sent: boolean;
  failure: Failed;
}

/** The timeout for calls that rewrite the whole database. A slow disk writes 10 MB per second, and the largest database has 8 GB. */
const WHOLE_DATABASE_MS = 900_000;

/** The timeout for etcd's HashKV call. The member reads its whole database for it, but most of the database is in memory. */
const HASH_MS = 60_000;

class Unreadable extends Error {}

const SHA256_BYTES = 32;

async function* blobs(
  first: SnapshotResponse,
  rest: AsyncGenerator<SnapshotResponse>,
  link: { release: () => void },
): AsyncGenerator<Uint8Array> {
  try {
    yield first.blob;
    for await (const { blob } of rest) yield blob;
  } finally {
    link.release();
  }
}

export function createEtcdAdmin(options: EtcdAdminOptions): OpenEtcdAdmin {
  const links = createLinks(options);
  const closing = new AbortController();

  async function within<T>(
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    body: (deadline: CallDeadline) => Promise<Answer<T>>,
    limits: CallLimits = options,
  ): Promise<Reply<T>> {
    if (closing.signal.aborted) throw new Error('the etcd client is closed');
    signal.throwIfAborted();
    const started = performance.now();
    const deadline = startCallDeadline(limits, AbortSignal.any([signal, closing.signal]));
    try {
      const result = await body(deadline);
      if (result.is === 'failed') return result;
      return { ...result, tookMs: performance.now() - started };
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      if (deadline.isOver()) return timedOut(endpoint, deadline.isReached(), limits);
      if (closing.signal.aborted) return failed('other', 'the etcd client was closed');
      // An expired CA cannot issue keelson's certificate, and no member would accept one.
      if (error instanceof KeelsonError && error.code === 'pki.ca-unusable') return failed('tls', error.message);
      throw error;
    } finally {
      deadline.end();
    }
  }

  function call<I extends DescMessage, O extends DescMessage, T>(
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    what: Call<I, O, T>,
  ): Promise<Reply<T>> {
    const { wayMs, timeoutMs } = { ...options, ...what };
    const ask = async (deadline: CallDeadline): Promise<Answer<T>> => {
      // A reused connection may close just before or during the call, so the call is tried once more on a new connection. A write that may have been sent is
      // not repeated.
      const answer = await once(endpoint, what, deadline);
      if (answer.is !== 'lost') return answer;
      if (answer.sent && what.writes) return answer.failure;
      const again = await once(endpoint, what, deadline);
      return again.is === 'lost' ? again.failure : again;
    };
    return within(endpoint, signal, ask, { wayMs, timeoutMs });
  }

  async function once<I extends DescMessage, O extends DescMessage, T>(
    endpoint: EtcdEndpoint,
    what: Call<I, O, T>,
    deadline: CallDeadline,
  ): Promise<Answer<T> | Lost> {
    const link = await links.acquire(endpoint, deadline.signal, deadline.reached);
    if (link.is === 'failed') return link;
    try {
      const result = await link.unary(what.method, what.message, callOptions(deadline, what.needsLeader));
      if (result.is === 'answer') return { is: 'ok', value: what.read(result.message) };
      if (result.is === 'refusal') return refusalFailure(result.code, result.text);
      if (result.is === 'unreadable') throw new Unreadable(result.why);
      link.retire();
      const failure = lostFailure(placeOf(endpoint), link.errors);
      // A TLS error, such as a refused certificate, is not retried, because a new connection would fail in the same way.
      return failure.reason === 'tls' ? failure : { is: 'lost', sent: result.sent, failure };
    } catch (error) {
      // After a late or unreadable answer, the next call uses a new connection.
      if (deadline.isOver() || error instanceof Unreadable) link.retire();
      if (error instanceof Unreadable) return unreadableFailure(placeOf(endpoint), error.message);
      throw error;
    } finally {
      link.release();
    }
  }

  /** Starts a snapshot, and waits for its first message, which contains the size. The other messages arrive while the caller reads the content. */
  async function begin(
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    limit: AbortSignal,
    reached: () => void,
  ): Promise<Answer<EtcdSnapshot>> {
    const link = await links.acquire(endpoint, limit, reached);
    if (link.is === 'failed') return link;
    const ended = new AbortController();
    const messages = link.stream(
      Maintenance.method.snapshot,
      {},
      AbortSignal.any([signal, closing.signal, ended.signal]),
    );
    const stop = (): void => ended.abort(limit.reason);
    limit.addEventListener('abort', stop, { once: true });
    try {
      const first = await messages.next();
      if (first.done === true) throw new GrpcBroken(null);
      const sizeBytes = Number(first.value.remainingBytes) + first.value.blob.length + SHA256_BYTES;
      return { is: 'ok', value: { sizeBytes, content: blobs(first.value, messages, link) } };
    } catch (error) {
      link.release();
      if (!(error instanceof GrpcBroken)) throw error;
      const { refusal } = error;
      return refusal === null
        ? lostFailure(placeOf(endpoint), link.errors)
        : refusalFailure(refusal.code, refusal.text);
    } finally {
      limit.removeEventListener('abort', stop);
    }
  }

  function look(endpoint: EtcdEndpoint, signal: AbortSignal): Promise<Reply<ServedCertificate>> {
    return within(endpoint, signal, ({ signal: limit, reached }) =>
      lookAtCertificate(endpoint, { ...options, dial: telling(options.dial, reached) }, limit),
    );
  }

  return {
    status: (endpoint, signal) =>
      call(endpoint, signal, {
        method: Maintenance.method.status,
        message: {},
        read: toStatus,
        needsLeader: false,
        writes: false,
      }),
    members: (endpoint, signal, { linearizable }) =>
      call(endpoint, signal, {
        method: Cluster.method.memberList,
        message: { linearizable },
        read: (reply) => ({ clusterId: hex(required(reply.header).clusterId), members: reply.members.map(toMember) }),
        needsLeader: linearizable,
        writes: false,
      }),
    memberAdd: (endpoint, peerUrl, signal) =>
      call(endpoint, signal, {
        method: Cluster.method.memberAdd,
        message: { peerUrls: [peerUrl], isLearner: true },
        read: ({ member, members }) => ({ id: hex(member?.id ?? 0n), members: members.map(toMember) }),
        needsLeader: true,
        writes: true,
      }),
    memberPromote: (endpoint, memberId, signal) =>
      call(endpoint, signal, {
        method: Cluster.method.memberPromote,
        message: { id: BigInt(`0x${memberId}`) },
        read: () => true as const,
        needsLeader: true,
        writes: true,
      }),
    memberRemove: (endpoint, memberId, signal) =>
      call(endpoint, signal, {
        method: Cluster.method.memberRemove,
        message: { id: BigInt(`0x${memberId}`) },
        read: () => true as const,
        needsLeader: true,
        writes: true,
      }),
    memberUpdate: (endpoint, memberId, peerUrl, signal) =>
      call(endpoint, signal, {
        method: Cluster.method.memberUpdate,
        message: { id: BigInt(`0x${memberId}`), peerUrls: [peerUrl] },
        read: () => true as const,
        needsLeader: true,
        writes: true,
      }),
    alarms: (endpoint, signal) =>
      call(endpoint, signal, {
        method: Maintenance.method.alarm,
        message: { action: AlarmRequest_AlarmAction.GET },
        read: (reply) => reply.alarms.map(toAlarm),
        needsLeader: true,
        writes: false,
      }),
    get: (endpoint, key, signal, { linearizable }) =>
      call(endpoint, signal, {
        method: KV.method.range,
        message: { key: bytes(key), serializable: !linearizable },
        read: toValue,
        needsLeader: linearizable,
        writes: false,
      }),
    envelopes: (endpoint, { prefix, after, limit }, signal) =>
      call(endpoint, signal, {
        method: KV.method.range,
        // The range ends at the prefix with its final `/` replaced by `0`, the next ASCII character. So it covers all remaining keys with the prefix.
        message: { key: bytes(`${after}\0`), rangeEnd: bytes(`${prefix.slice(0, -1)}0`), limit: BigInt(limit) },
        read: toEnvelopes,
        needsLeader: true,
        writes: false,
      }),
    put: (endpoint, key, value, signal) =>
      call(endpoint, signal, {
        method: KV.method.put,
        message: { key: bytes(key), value: bytes(value) },
        read: (reply) => required(reply.header).revision.toString(),
        needsLeader: true,
        writes: true,
      }),
    putFor: async (endpoint, key, value, seconds, signal) => {
      const lease = await call(endpoint, signal, {
        method: Lease.method.leaseGrant,
        message: { TTL: BigInt(seconds) },
        read: (reply) => reply.ID,
        needsLeader: true,
        writes: true,
      });
      if (lease.is === 'failed') return lease;
      return call(endpoint, signal, {
        method: KV.method.put,
        message: { key: bytes(key), value: bytes(value), lease: lease.value },
        read: (reply) => required(reply.header).revision.toString(),
        needsLeader: true,
        writes: true,
      });
    },
    remove: (endpoint, key, signal) =>
      call(endpoint, signal, {
        method: KV.method.deleteRange,
        message: { key: bytes(key) },
        read: (reply) => reply.deleted > 0n,
        needsLeader: true,
        writes: true,
      }),
    compact: (endpoint, revision, signal) =>
      call(endpoint, signal, {
        method: KV.method.compact,
        message: { revision: BigInt(revision), physical: true },
        read: () => true as const,
        needsLeader: true,
        writes: true,
        timeoutMs: WHOLE_DATABASE_MS,
      }),
    defragment: (endpoint, signal) =>
      call(endpoint, signal, {
        method: Maintenance.method.defragment,
        message: {},
        read: () => true as const,
        needsLeader: false,
        writes: true,
        timeoutMs: WHOLE_DATABASE_MS,
      }),
    disarm: (endpoint, { memberId, type }, signal) =>
      call(endpoint, signal, {
        method: Maintenance.method.alarm,
        message: {
          action: AlarmRequest_AlarmAction.DEACTIVATE,
          memberId: BigInt(`0x${memberId}`),
          alarm: type === 'NOSPACE' ? AlarmType.NOSPACE : AlarmType.CORRUPT,
        },
        read: () => true as const,
        needsLeader: true,
        writes: true,
      }),
    hashKv: (endpoint, revision, signal) =>
      call(endpoint, signal, {
        method: Maintenance.method.hashKV,
        message: { revision: BigInt(revision) },
        read: toHash,
        needsLeader: false,
        writes: false,
        timeoutMs: HASH_MS,
      }),
    moveLeader: (endpoint, memberId, signal) =>
      call(endpoint, signal, {
        method: Maintenance.method.moveLeader,
        message: { targetId: BigInt(`0x${memberId}`) },
        read: () => true as const,
        needsLeader: true,
        writes: true,
      }),
    snapshot: (endpoint, signal) =>
      within(endpoint, signal, ({ signal: limit, reached }) => begin(endpoint, signal, limit, reached)),
    servedCertificate: look,
    servedPeerCertificate: look,
    acceptsOther: (endpoint, signal) =>
      within(endpoint, signal, ({ signal: limit, reached }) => {
        const { otherCredentials: credentials = async () => null, dial } = options;
        return acceptsClient(endpoint, { dial: telling(dial, reached), credentials }, limit);
      }),
    close: () => {
      closing.abort(new Error('the etcd client was closed'));
      links.close();
    },
  };
}

/**
 * Returns the gRPC options of a call. The member gets a slightly shorter deadline than keelson's own, so that a member without a quorum can still report its
 * timeout. No answer at all therefore means that the connection is dead.
 */
function callOptions(deadline: CallDeadline, needsLeader: boolean): CallOptions {
  return {
    signal: deadline.signal,
    timeoutMs: deadline.remainingMs() * 0.9,
    metadata: needsLeader ? { hasleader: 'true' } : {},
  };
}

/** Returns the failure for a call that took too long. If the member was never reached, the message does not blame the member. */
function timedOut(endpoint: EtcdEndpoint, isReached: boolean, { timeoutMs, wayMs }: CallLimits): Failed {
  const place = placeOf(endpoint);
  if (isReached) return failed('timeout', `no answer from ${place} within ${timeoutMs} ms`);
  return failed('unreachable', `${place} cannot be reached: no connection was established within ${wayMs} ms`);
}

function toStatus(reply: StatusResponse): MemberStatus {
  const header = required(reply.header);
  return {
    memberId: hex(header.memberId),
    clusterId: hex(header.clusterId),
    leaderId: reply.leader === 0n ? null : hex(reply.leader),
    version: reply.version,
    ...(reply.storageVersion === '' ? {} : { storageVersion: reply.storageVersion }),
    dbSizeBytes: Number(reply.dbSize),
    dbSizeInUseBytes: Number(reply.dbSizeInUse),
    ...(reply.dbSizeQuota === 0n ? {} : { quotaBytes: Number(reply.dbSizeQuota) }),
    raftTerm: reply.raftTerm.toString(),
    raftIndex: reply.raftIndex.toString(),
    raftAppliedIndex: reply.raftAppliedIndex.toString(),
    isLearner: reply.isLearner,
    errors: reply.errors,
  };
}

function toMember(member: Member): EtcdMember {
  return {
    id: hex(member.id),
    name: member.name,
    peerUrls: member.peerUrls,
    clientUrls: member.clientUrls,
    isLearner: member.isLearner,
  };
}

function toEnvelopes({ kvs }: RangeResponse): EtcdEnvelope[] {
  const text = new TextDecoder();
  return kvs.map(({ key, value }) => ({
    key: text.decode(key),
    envelope: /^k8s:enc:[^:]*:[^:]*:(?:[!-9;-~]*:)?/.exec(text.decode(value.subarray(0, 200)))?.[0] ?? '',
  }));
}

function toValue(reply: RangeResponse): EtcdValue {
  const found = reply.kvs[0];
  return {
    value: found === undefined ? null : new TextDecoder().decode(found.value),
    revision: required(reply.header).revision.toString(),
  };
}

function toHash(reply: HashKVResponse): EtcdHash {
  return {
    hash: reply.hash,
    hashRevision: reply.hashRevision === 0n ? '' : reply.hashRevision.toString(),
    compactRevision: reply.compactRevision.toString(),
  };
}

function toAlarm({ memberId, alarm }: AlarmMember): EtcdAlarm {
  const id = hex(memberId);
  if (alarm === AlarmType.NOSPACE) return { memberId: id, type: 'NOSPACE' };
  if (alarm === AlarmType.CORRUPT) return { memberId: id, type: 'CORRUPT' };
  return { memberId: id, type: `ALARM-${alarm}` };
}

function required(header: ResponseHeader | undefined): ResponseHeader {
  if (header === undefined) throw new Unreadable('it has no header');
  return header;
}

function hex(id: bigint): string {
  return id.toString(16);
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
