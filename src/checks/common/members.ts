import type { NarrowLink } from '../../facts/member-links.ts';
import type { Advice } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, plural, sanitizedLine } from '../text.ts';
import type { Answered } from './etcd.ts';

/** The answers of etcd's members. */
export interface Heard {
  members: readonly { host: HostId; healthy: boolean; answers: boolean; isLeaderless: boolean }[];
  /** `held` is null if the members that do not answer may have a quorum among themselves. */
  quorum: { voters: number; healthy: number; held: boolean | null };
  peerPort: number;
  /** The next step while etcd has no quorum. */
  withoutQuorum: Advice;
}

function silentMembers({ members }: Pick<Heard, 'members'>): HostId[] {
  return members.flatMap(({ host, answers }) => (answers ? [] : [host]));
}

export const FULL_SIZE =
  'Let the network between these machines carry packets as large as their interfaces’ MTU: look at tunnels, VPNs and firewalls.';

interface Illness {
  why: string;
  action: string | undefined;
  /** The member's last log line about its peers. */
  complaint?: string | undefined;
  narrow?: readonly NarrowLink[] | undefined;
}

/** Reports a member that is not healthy. */
export function memberDown(heard: Heard, host: HostId, { why, action, complaint, narrow = [] }: Illness): Symptom {
  const down = (next: string | undefined, message = `member ${host} is not healthy: ${why}`): Finding =>
    finding('status.member-down', 'error', message, { host, action: next });
  const quoted = complaint ? `; etcd logs: ${sanitizedLine(complaint)}` : '';
  const far = new Set(narrow.flatMap((link) => (link.includes(host) ? link.filter((end) => end !== host) : [])));
  if (far.size > 0) {
    const message = `member ${host} is not healthy: large packets are lost between it and ${joinWords([...far])} (TCP port ${heard.peerPort})${quoted}`;
    return { ...down(FULL_SIZE, message), isOwn: true };
  }
  if (!heard.members.some((one) => one.host === host && one.isLeaderless))
    return down(action, `member ${host} is not healthy: ${why}${quoted}`);
  const silent = silentMembers(heard);
  // This member only waits for the others.
  if (!heard.quorum.held && silent.length > 0)
    return { ...down(undefined), ...heard.withoutQuorum, part: 'sight', on: silent };
  const peers = `Check the network and the firewalls between the members: each must reach the others on TCP port ${heard.peerPort}.`;
  if (complaint) return down(peers, `etcd on ${host} cannot reach its peers: ${sanitizedLine(complaint)}`);
  const isCutOff = heard.quorum.held === true;
  const cutOff = `member ${host} is cut off from its peers (TCP port ${heard.peerPort}): they have a leader, and it sees none`;
  return down(peers, isCutOff ? cutOff : undefined);
}

/** Reports an etcd that has no quorum, or may have none. */
export function quorumFindings(heard: Heard): readonly Symptom[] {
  if (heard.quorum.held) return [];
  return [{ ...noQuorum(heard), on: heard.members.flatMap(({ host, healthy }) => (healthy ? [] : [host])) }];
}

function noQuorum({ members, quorum, withoutQuorum }: Heard): Symptom {
  const silent = silentMembers({ members });
  const leaderless = members.flatMap(({ host, isLeaderless }) => (isLeaderless ? [host] : []));
  if (quorum.held === null) {
    const away = `${joinWords(silent)} ${silent.length === 1 ? 'does' : 'do'} not answer`;
    if (leaderless.length === 0)
      return finding('status.out-of-reach', 'error', `${away}: cannot tell whether etcd takes writes`);
    const message = `${away}, and ${joinWords(leaderless)} ${leaderless.length === 1 ? 'sees' : 'see'} no leader: etcd probably takes no writes`;
    return { ...finding('status.out-of-reach', 'error', message, withoutQuorum), part: 'quorum' };
  }
  const [answering, needed] = [members.length - silent.length, quorumOf(quorum.voters)];
  const voters = plural(quorum.voters, 'voter');
  if (answering >= needed && leaderless.length > 0)
    return finding('status.no-leader', 'error', `${answering} of ${voters} answer, but have no leader`);
  const message = `the quorum is lost: ${quorum.healthy} of ${voters} healthy, ${needed} needed`;
  return finding('status.quorum-lost', 'error', message, withoutQuorum);
}

export function splitFindings(all: readonly Answered[]): readonly Finding[] {
  const clusters = [...Map.groupBy(all, ({ clusterId }) => clusterId)];
  if (clusters.length < 2) return [];
  const parts = clusters.map(([id, members]) => `${id} on ${joinWords(members.map(({ host }) => host))}`).join('; ');
  const action =
    'First make a backup copy of each member’s data directory. Then find out which etcd cluster has your data, and stop the members of the other clusters.';
  return [finding('status.cluster-split', 'error', `etcd has split into separate clusters: ${parts}`, { action })];
}

/** etcd accepts the promotion of a learner once the learner has this share of the leader's log. */
const READY = 0.9;

export function learnerFinding(
  { id, name, peerUrls }: { id: string | null; name: string; peerUrls: readonly string[] },
  all: readonly Answered[],
  details: { host?: HostId; action?: string },
): Finding {
  const who = name === '' ? `at ${sanitizedLine(peerUrls.join(', '))}` : sanitizedLine(name);
  const own = all.find(({ memberId, host }) => memberId === id || host === details.host);
  if (own === undefined) {
    const message = `the learner ${who} does not answer; it blocks every other change of members`;
    return finding('status.learner', 'error', message, details);
  }
  const log = Number((all.find(({ memberId, leaderId }) => memberId === leaderId) ?? own).raftIndex);
  const part = log === 0 ? 1 : Number(own.raftIndex) / log;
  const state =
    part >= READY
      ? 'it has all data and is waiting to be promoted'
      : `it has ${Math.floor(part * 100)} % of the leader’s log`;
  return finding('status.learner', 'warning', `member ${who} is a learner without a vote: ${state}`, details);
}
