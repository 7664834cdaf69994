import type { HostId } from '../model/ids.ts';

/**
 * The address of a member's client port or peer port. The port alone is not enough, because members of an external etcd do not listen on the loopback address.
 */
export interface EtcdEndpoint {
  host: HostId;
  /** The member's advertised address, IPv4 or IPv6 without brackets. */
  address: string;
  port: number;
}

/**
 * Why a call failed. After `refused`, `tls` and `permission` a write has certainly not happened. After any other reason the write may have happened, or may
 * happen later.
 */
export type EtcdFailure =
  /** The machine cannot be reached, or the connection ended before the answer came. */
  | 'unreachable'
  /** One side does not accept the other's certificate. */
  | 'tls'
  /** The machine is reachable, but nothing accepts connections on the port. */
  | 'refused'
  /** The call timed out, either in keelson or in the member while it waited for its peers. */
  | 'timeout'
  /** The member sees no leader, or lost the leader during the call. */
  | 'no-leader'
  /** The members refuse the change because too few of them are healthy. */
  | 'unhealthy-cluster'
  /** The certificate is accepted, but its user has no permission for this call. */
  | 'permission'
  /** Any other error from the member, such as `mvcc: database space exceeded`. */
  | 'other';

/** `tookMs` is the time from the call to the answer, including a connect if one was necessary. `message` is for people: never match on it. */
export type Reply<T> = { is: 'ok'; value: T; tookMs: number } | { is: 'failed'; reason: EtcdFailure; message: string };

/** 64-bit counters are decimal strings, because a JavaScript number cannot represent them. Sizes in bytes are numbers. */
export interface MemberStatus {
  /** All ids here are hexadecimal without leading zeros, as etcdctl prints them. */
  memberId: string;
  clusterId: string;
  /** Null when the member sees no leader. */
  leaderId: string | null;
  /** The member's etcd version, without a leading v: `3.6.8`. */
  version: string;
  /** The version of the data's format: `3.6.0`. Absent before etcd 3.6. */
  storageVersion?: string;
  dbSizeBytes: number;
  dbSizeInUseBytes: number;
  /** The size limit of the member's database. Absent before etcd 3.6. */
  quotaBytes?: number;
  raftTerm: string;
  raftIndex: string;
  raftAppliedIndex: string;
  isLearner: boolean;
  /** The errors that this member reports: `etcdserver: no leader`, or one of its alarms. */
  errors: readonly string[];
}

export interface EtcdMember {
  id: string;
  /** Empty until the member has started for the first time. */
  name: string;
  peerUrls: readonly string[];
  /** Empty until the member has started for the first time. */
  clientUrls: readonly string[];
  isLearner: boolean;
}

export interface EtcdMembers {
  clusterId: string;
  members: readonly EtcdMember[];
}

export interface AddedMember {
  id: string;
  /** All members, including the new one, whose name is empty. */
  members: readonly EtcdMember[];
}

export interface EtcdAlarm {
  memberId: string;
  /** The alarm type, as etcd names it. A type that keelson does not know is `ALARM-` and its number. */
  type: 'NOSPACE' | 'CORRUPT' | `ALARM-${number}`;
}

export interface EtcdValue {
  /** Null when there is no such key. */
  value: string | null;
  /** The revision of etcd's data when the key was read. */
  revision: string;
}

/** How an API server has stored an object. */
export interface EtcdEnvelope {
  key: string;
  /** The beginning of an encrypted value, which names provider and key: `k8s:enc:secretbox:v1:NAME:`. Empty for an unencrypted value. */
  envelope: string;
}

export interface EtcdHash {
  hash: number;
  /** The revision that was hashed. Empty before etcd 3.6. */
  hashRevision: string;
  /** The revision of the last compaction. The hashes of two members are comparable only if both `compactRevision` and `hashRevision` are equal. */
  compactRevision: string;
}

export interface ServedCertificate {
  /** The leaf certificate. */
  pem: string;
  /** The issuer certificates that the member sent with the leaf, starting with the leaf's own issuer. Often empty, because etcd's files hold the leaf alone. */
  chain: readonly string[];
}

/** A copy of a member's whole database, as `etcdctl snapshot save` writes it. */
export interface EtcdSnapshot {
  /** The size of the snapshot, including the SHA-256 at its end. */
  sizeBytes: number;
  /** The snapshot's bytes, which can be read only once. Reading throws when the member ends the stream before the copy is complete. */
  content: AsyncIterable<Uint8Array>;
}

export interface ReadConsistency {
  /** If true, the read goes through the quorum. If false, the member answers from its own data, which may be outdated. */
  linearizable: boolean;
}

/**
 * Sends one request at a time to one member. Every call ends within the adapter's own deadline. Expected failures are a `Reply`. When the signal is aborted, a
 * call rejects with the signal's reason. When the client certificate cannot be obtained, it rejects with that error.
 */
export interface EtcdAdmin {
  /** Returns the member's status. The member answers from its own state, with or without quorum. */
  readonly status: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<MemberStatus>>;
  readonly members: (
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    consistency: ReadConsistency,
  ) => Promise<Reply<EtcdMembers>>;
  /**
   * Returns the alarms of all members. etcd handles even this request through raft, so it needs the quorum and adds an entry to the log. Without quorum, read
   * the alarms in `MemberStatus.errors`.
   */
  readonly alarms: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<readonly EtcdAlarm[]>>;
  readonly get: (
    endpoint: EtcdEndpoint,
    key: string,
    signal: AbortSignal,
    consistency: ReadConsistency,
  ) => Promise<Reply<EtcdValue>>;
  /**
   * Returns the encryption header (such as `k8s:enc:secretbox:v1:NAME:`) of the values of up to `limit` keys, but not the values themselves. Only keys that
   * begin with `prefix` and sort after the key `after` are read. `prefix` ends with a slash. The read is linearizable.
   */
  readonly envelopes: (
    endpoint: EtcdEndpoint,
    page: { prefix: string; after: string; limit: number },
    signal: AbortSignal,
  ) => Promise<Reply<readonly EtcdEnvelope[]>>;
  /** Writes a key, and returns the revision of the write. */
  readonly put: (endpoint: EtcdEndpoint, key: string, value: string, signal: AbortSignal) => Promise<Reply<string>>;
  /** Writes a key that expires after the given number of seconds. */
  readonly putFor: (
    endpoint: EtcdEndpoint,
    key: string,
    value: string,
    seconds: number,
    signal: AbortSignal,
  ) => Promise<Reply<string>>;
  /** Deletes a key, and returns whether it existed. */
  readonly remove: (endpoint: EtcdEndpoint, key: string, signal: AbortSignal) => Promise<Reply<boolean>>;
  /**
   * Adds a learner. The new etcd must then be started with the member list from the answer. Fails with `unhealthy-cluster` when too few members are connected
   * to each other. Fails with `other` when a learner, or a member with that peer URL, already exists.
   */
  readonly memberAdd: (endpoint: EtcdEndpoint, peerUrl: string, signal: AbortSignal) => Promise<Reply<AddedMember>>;
  /** Makes a learner a voter. Fails with `other` while the learner still lacks much of the leader's log, and when the member is no learner. */
  readonly memberPromote: (endpoint: EtcdEndpoint, memberId: string, signal: AbortSignal) => Promise<Reply<true>>;
  /**
   * Removes a member, voter or learner, from the cluster. The member's process then exits by itself. Fails with `unhealthy-cluster` when too few of the other
   * members are connected, and with `other` when no member has that id.
   */
  readonly memberRemove: (endpoint: EtcdEndpoint, memberId: string, signal: AbortSignal) => Promise<Reply<true>>;
  /**
   * Changes the URL at which other members reach this member. Never call it for a learner, because etcd's list would then show the learner as a voter. Fails
   * with `other` when no member has that id, or another member has that URL.
   */
  readonly memberUpdate: (
    endpoint: EtcdEndpoint,
    memberId: string,
    peerUrl: string,
    signal: AbortSignal,
  ) => Promise<Reply<true>>;
  /**
   * Deletes the history of keys before a revision, on all members. Returns when this member has freed the space. Fails with `other` when that history was
   * already deleted.
   */
  readonly compact: (endpoint: EtcdEndpoint, revision: string, signal: AbortSignal) => Promise<Reply<true>>;
  /** Rewrites the member's database without its free pages. The member serves no requests in the meantime. */
  readonly defragment: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<true>>;
  /** Disarms an alarm. The member raises the alarm again if the cause still exists. */
  readonly disarm: (endpoint: EtcdEndpoint, alarm: EtcdAlarm, signal: AbortSignal) => Promise<Reply<true>>;
  /** Returns the hash of all keys up to a revision in this member's data. Revision `0` is the latest. The member reads its whole database. */
  readonly hashKv: (endpoint: EtcdEndpoint, revision: string, signal: AbortSignal) => Promise<Reply<EtcdHash>>;
  /** Makes the voter with that id the leader. `endpoint` must be the current leader. On any other member, the call fails with the reason `'other'`. */
  readonly moveLeader: (endpoint: EtcdEndpoint, memberId: string, signal: AbortSignal) => Promise<Reply<true>>;
  /** Starts a copy of the member's database. The member continues to serve in the meantime. */
  readonly snapshot: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<EtcdSnapshot>>;
  /** Returns the certificate of the client port, even when the certificate is expired or was signed by another CA. */
  readonly servedCertificate: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<ServedCertificate>>;
  /** Returns the certificate of the peer port. The endpoint's `port` must be the peer port. */
  readonly servedPeerCertificate: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<ServedCertificate>>;
  /**
   * During a CA rotation there are two CAs, and only one of them signs the members' certificates. Returns whether a port accepts a client certificate from the
   * other CA. Only a connection can prove which CAs a member trusts, because the member reads its CA file only when it starts.
   */
  readonly acceptsOther: (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Reply<boolean>>;
}
