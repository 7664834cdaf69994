import { exitReason } from '../../diagnosis/exit-reason.ts';
import type { EtcdEndpointFacts, View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { knownEtcd } from '../../state/etcd/disks.ts';
import { damageOf, lossOf } from '../../state/etcd/lost-member.ts';
import { holdsData, isToJoin } from '../../state/etcd/new-member.ts';
import { againstRival, wayOut } from '../../state/etcd/way-advice.ts';
import { factIfKnown } from '../../state/fact.ts';
import type { Symptom } from '../causes.ts';
import type { Answered } from '../common/etcd.ts';
import { type Heard, learnerFinding, memberDown, quorumFindings, splitFindings } from '../common/members.ts';
import { joinWords, plural, sanitizedLine } from '../text.ts';
import { GO_ON, lostData } from './data.ts';
import { causeFinding } from './nodes.ts';
import { insteadOfApply } from './refused.ts';
import type { MemberReport, StatusCheck, StatusInput } from './types.ts';

/** Whether etcd members that do not answer are reported individually. This requires that the cluster is bootstrapped, and that its members could be queried. */
function running({ view, cluster }: StatusInput): boolean {
  return cluster.asked && isBootstrapped(view.desired.cluster.phase);
}

/** Finds unhealthy etcd members. A member is skipped if another finding reports its problem. */
export const membersDown: StatusCheck = (input) => {
  if (!running(input)) return [];
  const { view, cluster } = input;
  return cluster.members.flatMap((member): Symptom[] => {
    if (member.host === null || member.healthy || member.role === 'learner') return [];
    const reached = view.facts.hosts.get(member.host)?.machine.is === 'known';
    if (lostData(view, member.host) !== null) return [];
    if (member.id === null && memberList(cluster.members)) return [];
    if (member.health === 'unknown') {
      // The member is skipped if its machine is unreachable, because another finding already reports that.
      if (!reached || cluster.quorum.held === null) return [];
      const message = `cannot tell whether member ${member.host} is healthy: ${joinWords(member.problems, 3)}`;
      const details = {
        host: member.host,
        ...(isSlow(view, member.host) ? { action: lookAtIt(input, member.host) } : {}),
      };
      return [finding('status.member-unknown-health', 'error', message, details)];
    }
    return [illMember(input, member.host, member.problems)];
  });
};

function illMember(input: StatusInput, host: HostId, problems: readonly string[]): Symptom {
  const { view, cluster, plan, logs } = input;
  const damage = damageOf(view, host);
  if (damage !== null || lossOf(view, host) === 'corrupt') {
    const why = damage === null ? 'it differs from that of the others' : sanitizedLine(exitReason([damage]));
    const advice = cluster.quorumSeen ? { ...REJOIN, ...insteadOfApply(plan) } : wayOut(view);
    const message = `etcd’s data on ${host} is damaged: ${why}`;
    return { ...finding('status.member-down', 'error', message, { host, ...advice }), part: 'data' };
  }
  if (view.desired.leaving.some((one) => one.host === host && one.replaced) && !holdsData(view, host)) {
    const message = `${host} is a new machine, and has not replaced the old member yet`;
    const advice = { ...wayOut(view), ...(cluster.quorumSeen && insteadOfApply(plan)) };
    return { ...finding('status.member-down', 'error', message, { host, ...advice }), part: 'data' };
  }
  const cause = logs.get(host)?.causes.get('etcd');
  if (cause !== undefined) {
    const exits = causeFinding('status.member-down', cause, host);
    const { dataDir } = view.desired.config.spec.etcd;
    const rejoin = `If it is about etcd’s data, move ${dataDir}/member out of that directory on ${host}, and run keelson apply: the member gets a new copy from the others.`;
    return exits.isOwn || !cluster.quorumSeen ? exits : { ...exits, action: `${exits.action} ${rejoin}` };
  }
  const complaint = logs.get(host)?.errors.get('etcd');
  return memberDown(heardIn(input), host, {
    why: joinWords(problems, 3),
    action: insteadOfApply(plan).action,
    complaint,
    narrow: input.narrowLinks,
  });
}

const REJOIN = advise`${run('apply')}: it sets the data aside, and the member gets a new copy from the others.`;

function endpointsOf({ facts }: View): ReadonlyMap<HostId, EtcdEndpointFacts> {
  return facts.etcd.is === 'known' ? facts.etcd.value.endpoints : new Map();
}

function answersIn(view: View): readonly Answered[] {
  return [...endpointsOf(view)].flatMap(([host, { status }]) =>
    status.is === 'ok' ? [{ host, ...status.value }] : [],
  );
}

function membersIn({ view, cluster }: StatusInput): Heard['members'] {
  const hosts = cluster.members.flatMap(({ host }) => host ?? []);
  // A member that is leaving still has its vote.
  return [...new Set([...hosts, ...answersIn(view).map(({ host }) => host)])].map((host) => {
    const endpoint = endpointsOf(view).get(host);
    const healthy = cluster.members.some((one) => one.host === host && one.healthy);
    return { host, healthy, answers: endpoint?.status.is === 'ok', isLeaderless: !!endpoint && isLeaderless(endpoint) };
  });
}

function heardIn(input: StatusInput): Heard {
  const peerPort = input.view.desired.config.spec.etcd.ports.peer;
  return { members: membersIn(input), quorum: input.cluster.quorum, peerPort, withoutQuorum: wayOut(input.view) };
}

/** A member whose old disk is back after a restore never answers, because it has the data of another cluster. */
function lookAtIt({ view, cluster }: StatusInput, host: HostId): string {
  const { dataDir, ports } = view.desired.config.spec.etcd;
  const look = `etcd runs there, but did not answer in time. Check that it reaches the other members on port ${ports.peer}: it does not answer before it has found them.`;
  const rejoin = `If the machine was away during a restore, it has the old data: move ${dataDir}/member out of that directory on ${host}, and run keelson apply.`;
  return cluster.quorumSeen ? `${look} ${rejoin}` : look;
}

/** Whether etcd runs and accepts connections, but does not answer in time. In that case SSH port forwarding is not the cause of the failure. */
function isSlow({ facts }: StatusInput['view'], host: HostId): boolean {
  const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host)?.status : undefined;
  const runs = factIfKnown(facts, host, 'etcdProcess')?.is === 'running';
  return runs && status?.is === 'failed' && status.reason === 'timeout';
}

function memberList(members: readonly MemberReport[]): boolean {
  return members.some((m) => m.id !== null);
}

export const membership: StatusCheck = ({ view, cluster, plan }) => {
  if (!memberList(cluster.members)) return [];
  return cluster.members.flatMap((member): Finding[] => {
    if (member.host === null) {
      if (view.desired.leaving.some((machine) => machine.member?.name === member.name)) {
        const message = `${member.name} is still a member of etcd, but cluster.yaml no longer lists it`;
        return [finding('status.member-leaving', 'warning', message, insteadOfApply(plan))];
      }
      const name =
        member.name === ''
          ? `without a name (${sanitizedLine(member.peerUrls.join(', '))})`
          : sanitizedLine(member.name);
      return [
        finding(
          'status.member-unknown',
          'error',
          `etcd has a member ${name}, ID ${member.id}, that cluster.yaml does not list`,
        ),
      ];
    }
    if (member.id !== null) return [];
    return [
      finding('status.member-missing', 'error', `${member.host} is not in etcd’s member list`, { host: member.host }),
    ];
  });
};

/** Reports machines that are new in cluster.yaml and have not joined etcd yet. The finding is only informational. */
export const membersToJoin: StatusCheck = ({ view, cluster, plan }) => {
  if (!memberList(cluster.members)) return [];
  const waiting = view.desired.members.filter(
    ({ host }) => isToJoin(view, host) && !cluster.members.some((member) => member.host === host),
  );
  return waiting.map(({ host }) => {
    const details = { host, action: 'Run keelson apply, which adds it.', ...insteadOfApply(plan) };
    return finding('status.member-missing', 'info', `${host} has not become a member of etcd yet`, details);
  });
};

export const learners: StatusCheck = ({ view, cluster }) =>
  cluster.members
    .filter(({ role }) => role === 'learner')
    .map((member) => learnerFinding(member, answersIn(view), member.host === null ? {} : { host: member.host }));

/** Finds problems of quorum and leadership, and reports only the most serious one. */
export const quorum: StatusCheck = (input) => {
  const { view, cluster } = input;
  if (!isBootstrapped(view.desired.cluster.phase) || endpointsOf(view).size === 0) return [];
  const on = cluster.members.flatMap(({ host, healthy }) => (healthy ? [] : (host ?? [])));
  const split = splitFindings(answersIn(view)).map((found) => ({ ...found, ...againstRival(view), on }));
  if (split.length > 0) return split;
  const { healthy, needed, voters } = cluster.quorum;
  return quorumFindings(heardIn(input)).map((found) => {
    if (found.code !== 'status.quorum-lost') return found;
    const gone = knownEtcd(view).members.flatMap(({ host, disk, votes }) =>
      votes && (disk === 'empty' || disk === 'damaged') ? host : [],
    );
    if (voters - gone.length < needed)
      return { ...found, message: `${found.message}, and the data of ${joinWords(gone)} is gone` };
    // During the first apply, the etcd members are restarted as static pods one by one, so a missing member is normal.
    if (view.desired.cluster.phase !== 'founded') return found;
    const message = `the first keelson apply is not finished, and etcd has no quorum now: ${healthy} of ${plural(voters, 'voter')} healthy, ${needed} needed`;
    return { ...found, message, action: GO_ON };
  });
};

/** Whether the member reports that it has no leader, or lost its leader during the request. */
export function isLeaderless({ status, linearizableRead: read }: EtcdEndpointFacts): boolean {
  if (status.is === 'failed') return false;
  return status.value.leaderId === null || (read.is === 'failed' && read.reason === 'no-leader');
}

export const versionSkew: StatusCheck = ({ cluster }) => {
  const versions = Map.groupBy(
    cluster.members.filter((m) => m.version !== null),
    (m) => m.version ?? '',
  );
  if (versions.size < 2) return [];
  const parts = [...versions].map(
    ([version, members]) => `${sanitizedLine(version)} on ${joinWords(members.map((m) => sanitizedLine(m.name)))}`,
  );
  return [finding('status.version-skew', 'warning', `members run different versions of etcd: ${joinWords(parts)}`)];
};
