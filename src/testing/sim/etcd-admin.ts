import { DATABASE_ALONE, SURVIVOR_COPY, SURVIVOR_PORT } from '../../desired/survivor.ts';
import { hasExpired } from '../../model/authority.ts';
import type { HostId } from '../../model/ids.ts';
import { certificatesIn, isTrusted } from '../../model/trusted.ts';
import type {
  EtcdAdmin,
  EtcdAlarm,
  EtcdEndpoint,
  EtcdFailure,
  EtcdMembers,
  MemberStatus,
  Reply,
  ServedCertificate,
} from '../../ports/etcd-admin.ts';
import type { SigningPair } from '../../ports/issuer.ts';
import { authoritiesIn, lentIn } from '../../ports/rotation.ts';
import type { InProcess } from './ports.ts';
import type { MemberData } from './raft.ts';
import { isAccepted } from './trust.ts';

const DEADLINE_MS = 3_000;
/** This key is a lock, so no step writes it. */
const HOLDS_TIMERS = 'keelson/apply';
const WRITES = /^(?:(?:add|promote|update|remove) member|put|remove|move leader|compact|defragment|disarm)$/;

/** Simulates the etcd client of one keelson process. It uses the vault's CA, unless it has `borrowed` a machine's certificate. */
export function simEtcdAdmin(own: InProcess, borrowed?: { ca: string; cert: string }): EtcdAdmin {
  const { sim, gate, clock, sawServing } = own;
  const { etcd, kube, machines } = sim;

  async function ask<T>(
    what: string,
    { host, port }: EtcdEndpoint,
    body: (data: MemberData) => Reply<T>,
  ): Promise<Reply<T>> {
    const lost = (): Reply<T> => failed('unreachable', `${host} does not answer`);
    const effect = (): Reply<T> => {
      etcd.settle();
      // Only `status` and `get` count as health checks. Reading the member list or the certificates does not show whether a member is healthy.
      if (what === 'status' || what === 'get') {
        if (sim.answers(host) && etcd.serves(host)) sawServing.set(host, clock.monotonicMs());
        else sawServing.delete(host);
      }
      const machine = machines.get(host);
      if (machine === undefined || !sim.answers(host)) return lost();
      if (port === SURVIVOR_PORT) {
        const copyOf = (file: string): MemberData | undefined => {
          const found = [...machine.files].find(([path]) => path.endsWith(`/${SURVIVOR_COPY}/member/${file}`));
          return found === undefined ? undefined : etcd.dataOf(found[1].content);
        };
        const [copied, alone] = [copyOf('wal/0.wal'), copyOf('snap/db')];
        // A database that is read alone begins a new cluster, with the id and the term that the real etcd gives it.
        if (alone !== undefined) return body({ ...alone, clusterId: DATABASE_ALONE, term: 2 });
        const runs = copied !== undefined && !etcd.corruption.isUnreadable(copied.memberId);
        return runs ? body(copied) : failed('refused', `nothing listens on ${host}`);
      }
      const data = etcd.data(host);
      if (data === undefined || !etcd.ready(host) || etcd.hasMoved(host))
        return failed('refused', `nothing listens on ${host}`);
      // A starting member accepts connections, but does not answer until it has found a quorum.
      if (!etcd.answers(host)) return failed('timeout', `${host} did not answer in time`);
      // etcd reads its leaf certificate from disk at every handshake.
      const leaf = leafOf(host, 'server');
      if (leaf === null) return failed('tls', `${host} serves no valid certificate`);
      if (borrowed !== undefined)
        return isAccepted(borrowed.cert, etcd.trustsOf(host)) && isTrusted(leaf, borrowed.ca)
          ? body(data)
          : failed('tls', `${host} and the borrowed certificate have different CAs`);
      const { ca, rotation } = sim.vault;
      // keelson shows a member's own certificate, with its chain, while the key of the signing CA is lost.
      const lent = lentIn(rotation);
      if (lent?.signs === true ? !isAccepted(lent.client.certificate, etcd.trustsOf(host)) : !acceptsFrom(host, ca))
        return failed('tls', `${host} refuses the certificate of keelson`);
      if (!isTrusted(leaf, ca?.certificate ?? '')) return failed('tls', `${host} shows a certificate of another CA`);
      return body(data);
    };
    const onIssue = (): void => {
      if (WRITES.test(what)) sim.watch.wroteElsewhere(own.run, `etcd on ${host} received ${what}`);
    };
    const isUnnumbered = what === 'hash';
    const reply = await gate.call({ what: `etcd ${what}`, host, effect, onLost: lost, onIssue, isUnnumbered });
    if (reply.is === 'failed' && reply.reason === 'timeout') await gate.sleep(DEADLINE_MS);
    return reply;
  }

  /** Whether the member accepts the certificates that this CA issues now. */
  function acceptsFrom(host: HostId, ca: SigningPair | null): boolean {
    const [signs = ''] = certificatesIn(ca?.certificate ?? '');
    const trusts = etcd.trustsOf(host);
    return certificatesIn(trusts).includes(signs) || (ca?.chain !== undefined && isTrusted(ca.chain, trusts));
  }

  function quorate<T>(what: string, endpoint: EtcdEndpoint, body: (data: MemberData) => Reply<T>): Promise<Reply<T>> {
    return ask(what, endpoint, (data) =>
      etcd.serves(endpoint.host) ? body(data) : failed('no-leader', 'the member sees no leader'),
    );
  }

  /** Returns a certificate of the member; null when it is missing, or its key does not fit. */
  function leafOf(host: HostId, name: 'server' | 'peer'): string | null {
    const [pem, key] = etcd.pairOf(host, name);
    return pem !== undefined && sim.belongTogether(pem, key) ? pem : null;
  }

  function served(what: string, endpoint: EtcdEndpoint, name: 'server' | 'peer'): Promise<Reply<ServedCertificate>> {
    return ask(what, endpoint, () => {
      const pem = leafOf(endpoint.host, name);
      return pem === null ? failed('tls', 'no valid certificate') : okay({ pem, chain: certificatesIn(pem).slice(1) });
    });
  }

  function statusOf(host: HostId, data: MemberData): MemberStatus {
    const leader = etcd.raft.leaderFor(host);
    const leaderId = leader === null ? null : (etcd.data(leader)?.memberId ?? null);
    const index = String(data.log.length);
    return {
      memberId: data.memberId,
      clusterId: data.clusterId,
      leaderId,
      ...etcd.version.of(etcd.process(host)?.version ?? '3.6.8'),
      ...etcd.space.of(host),
      raftTerm: String(data.term),
      raftIndex: index,
      raftAppliedIndex: index,
      isLearner: data.members.some((m) => m.id === data.memberId && m.learner === true),
      errors: [
        ...(leaderId === null ? ['etcdserver: no leader'] : []),
        ...alarmsOf(data).map(({ memberId, type }) => `memberID:${BigInt(`0x${memberId}`)} alarm:${type} `),
      ],
    };
  }

  function alarmsOf({ memberId }: MemberData): EtcdAlarm[] {
    return [
      ...(etcd.space.alarm ? [{ memberId, type: 'NOSPACE' as const }] : []),
      ...(etcd.corruption.alarm ? [{ memberId, type: 'CORRUPT' as const }] : []),
    ];
  }

  function put(e: EtcdEndpoint, key: string, value: string): Promise<Reply<string>> {
    return quorate(key === HOLDS_TIMERS ? 'hold timers' : 'put', e, (data) => {
      if (etcd.corruption.alarm) return failed('other', 'etcdserver: corrupt cluster');
      if (etcd.space.isFull((host) => etcd.answers(host)))
        return failed('other', 'etcdserver: mvcc: database space exceeded');
      return etcd.clientPut(e.host, key, value) ? okay(revisionOf(data)) : failed('timeout', 'no quorum');
    });
  }

  return {
    status: (e) =>
      ask('status', e, (data) => {
        const status = statusOf(e.host, data);
        // The temporary etcd on the survivor port runs alone on a copy of the data, so it is its own leader.
        return okay(e.port === SURVIVOR_PORT ? { ...status, leaderId: data.memberId, errors: [] } : status);
      }),
    members: (e, _signal, { linearizable }) =>
      (linearizable ? quorate : ask)('members', e, (data) => okay(memberList(data))),
    snapshot: (e) =>
      ask('snapshot', e, (data) => {
        const { bytes, sha256 } = etcd.snapshot(data);
        kube.keep(data.clusterId, sha256);
        return okay({ sizeBytes: bytes.length, content: piecesOf(bytes) });
      }),
    memberAdd: (e, peerUrl) =>
      quorate('add member', e, (data) => {
        if (data.members.some((m) => m.peerUrl === peerUrl))
          return failed('other', 'etcdserver: Peer URLs already exists');
        if (!etcd.isWhole(e.host)) return failed('unhealthy-cluster', 'etcdserver: unhealthy cluster');
        const added = etcd.addLearner(e.host, peerUrl);
        if (added === null) return failed('other', 'etcdserver: too many learner members in cluster');
        return okay({ id: added, members: memberList(data).members });
      }),
    memberPromote: (e, memberId) =>
      quorate('promote member', e, () =>
        etcd.raft.promote(e.host, memberId)
          ? okay(true)
          : failed('other', 'etcdserver: can only promote a learner member which is in sync with leader'),
      ),
    memberRemove: (e, memberId) =>
      quorate('remove member', e, () => {
        const removed = etcd.removeMember(e.host, memberId);
        if (removed === 'unhealthy') return failed('unhealthy-cluster', 'etcdserver: unhealthy cluster');
        return removed === 'unknown' ? failed('other', 'etcdserver: member not found') : okay(true);
      }),
    memberUpdate: (e, memberId, peerUrl) =>
      quorate('update member', e, () =>
        etcd.raft.updateMember(e.host, memberId, peerUrl)
          ? okay(true)
          : failed('other', 'etcdserver: member not found, or its URL is another member’s'),
      ),
    alarms: (e) => quorate('alarms', e, (data) => okay(alarmsOf(data))),
    compact: (e) =>
      quorate('compact', e, () => {
        etcd.space.compact();
        return okay(true);
      }),
    defragment: (e) =>
      ask('defragment', e, () => {
        etcd.space.defragment(e.host);
        return okay(true);
      }),
    disarm: (e, { type }) =>
      quorate('disarm', e, () => {
        (type === 'CORRUPT' ? etcd.corruption : etcd.space).alarm = false;
        return okay(true);
      }),
    get: (e, key, _signal, { linearizable }) =>
      (linearizable ? quorate : ask)('get', e, (data) => {
        return okay({
          // An empty value stands for a deleted key.
          value: data.log.findLast((entry) => entry.key === key)?.value || null,
          revision: revisionOf(data),
        });
      }),
    envelopes: (e, { prefix, after, limit }) =>
      quorate('range', e, ({ clusterId, log }) => {
        // A deleted key has an empty value in the log.
        const plain = [...new Map(log.map(({ key, value }) => [key, value]))]
          .filter(([key, value]) => key.startsWith(prefix) && value !== '')
          .map(([key]) => ({ key, envelope: '' }));
        return okay([...kube.envelopes(clusterId, prefix), ...plain].filter(({ key }) => key > after).slice(0, limit));
      }),
    put,
    // The key's expiry is not simulated, because no simulated scenario waits for it.
    putFor: put,
    remove: (e, key) =>
      quorate(key === HOLDS_TIMERS ? 'release timers' : 'remove', e, (data) => {
        const wasThere = data.log.findLast((entry) => entry.key === key)?.value ?? '';
        if (wasThere !== '') etcd.clientPut(e.host, key, '');

        return okay(wasThere !== '');
      }),
    hashKv: (e, revision) =>
      ask('hash', e, (data) => {
        const hashRevision = revision === '0' ? revisionOf(data) : revision;
        const hash = etcd.corruption.hash(data.memberId, Number(hashRevision));
        return okay({ hash, hashRevision, compactRevision: '0' });
      }),
    moveLeader: (e, memberId) =>
      quorate('move leader', e, () =>
        etcd.raft.moveLeader(e.host, memberId) ? okay(true) : failed('other', 'etcdserver: not leader'),
      ),
    servedCertificate: (e) => served('certificate', e, 'server'),
    acceptsOther: (e) =>
      ask('other CA', e, () => {
        const { rotation } = sim.vault;
        if (!rotation) return failed('other', 'there is no other CA');
        const { other } = authoritiesIn(rotation);
        const lent = lentIn(rotation);
        const shown = lent?.signs === false ? lent.client : other;
        return okay(!hasExpired(shown.certificate, clock.now()) && acceptsFrom(e.host, other));
      }),
    servedPeerCertificate: (e) => served('peer certificate', e, 'peer'),
  };
}

function revisionOf(data: MemberData): string {
  return String(data.log.length + 1);
}

/** Returns the member list as etcd reports it. A member has no client URLs until it has started. One that was added later has no name until then either. */
function memberList(data: MemberData): EtcdMembers {
  return {
    clusterId: data.clusterId,
    members: data.members.map((m) => {
      const known = data.published.has(m.id);
      return {
        id: m.id,
        name: known || m.learner !== true ? m.name : '',
        peerUrls: [m.peerUrl],
        clientUrls: known ? [m.clientUrl] : [],
        isLearner: m.learner === true,
      };
    }),
  };
}

export function okay<T>(value: T): Reply<T> {
  return { is: 'ok', value, tookMs: 1 };
}

export function failed<T>(reason: EtcdFailure, message: string): Reply<T> {
  return { is: 'failed', reason, message };
}

async function* piecesOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 1000) yield bytes.subarray(at, at + 1000);
}
