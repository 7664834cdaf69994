import type { Member } from '../../desired/types.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import type { EtcdEndpointFacts, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import type { EtcdFailure, EtcdMember } from '../../ports/etcd-admin.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { damageOf } from '../../state/etcd/lost-member.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { isMember, isToJoin } from '../../state/etcd/new-member.ts';
import { factIfKnown } from '../../state/fact.ts';
import { sanitizedLine } from '../text.ts';
import { alarmsOf } from './alarms.ts';
import { lostData, neverStarted } from './data.ts';
import type { MemberHealth, MemberReport, ObservedCluster } from './types.ts';

/** Failures in which an etcd member did not answer at all. The member may be healthy, and only unreachable from the computer that runs keelson. */
const SILENT: readonly EtcdFailure[] = ['unreachable', 'timeout'];

/** Combines etcd's member list with the status that each member reports about itself. A member's health is never taken from another member's report. */
export function observe(view: View): ObservedCluster {
  const endpoints =
    view.facts.etcd.is === 'known' ? view.facts.etcd.value.endpoints : new Map<HostId, EtcdEndpointFacts>();
  const answered = [...endpoints.values()].flatMap(({ status }) => (status.is === 'ok' ? [status.value] : []));
  const listed = bestList([...endpoints.values()]);
  const members = view.desired.members.flatMap((member) => {
    const entry = listed?.find((one) => configuredAs(view, one) === member) ?? null;
    return entry === null && isToJoin(view, member.host) ? [] : [observeMember(view, member, entry)];
  });
  for (const entry of listed ?? []) {
    if (configuredAs(view, entry) === null) members.push(observeStranger(view, entry));
  }
  // A member in cluster.yaml that is missing in etcd's member list has no vote.
  const counted = listed === null ? members : members.filter((m) => m.id !== null);
  const voters = counted.filter((m) => m.role === 'voter').length;
  const needed = quorumOf(voters);
  const outOfReach = [...endpoints.values()].filter(
    ({ status }) => status.is === 'failed' && SILENT.includes(status.reason),
  ).length;
  const quorumSeen = [...endpoints.values()].some(({ linearizableRead }) => linearizableRead.is === 'ok');
  // Followers report the leader's id even when the leader itself is unreachable.
  const named = [...endpoints.values()].flatMap(({ status, linearizableRead }) =>
    status.is === 'ok' && linearizableRead.is === 'ok' && status.value.leaderId !== null ? [status.value.leaderId] : [],
  )[0];
  const having = (health: MemberHealth): number =>
    counted.filter((m) => m.role === 'voter' && m.health === health).length;
  const [healthy, unknown] = [having('healthy'), having('unknown')];
  // The quorum is reported as lost only after the bootstrap. Until then, it is normal that some etcd members do not run yet.
  const founded = isBootstrapped(view.desired.cluster.phase);
  const asked = answered.length > 0 || (endpoints.size > 0 && outOfReach < needed);
  return {
    asked,
    clusterIds: [...new Set(answered.map((status) => status.clusterId))].sort(),
    leader: (members.find((m) => m.leader) ?? members.find((m) => m.id !== null && m.id === named))?.name ?? null,
    members,
    quorumSeen,
    quorum: {
      voters,
      learners: counted.length - voters,
      healthy,
      unknown,
      needed,
      held: isHeld(quorumSeen, founded && asked && healthy + unknown < needed),
      tolerates: Math.max(healthy - needed, 0),
    },
  };
}

function isHeld(seen: boolean, impossible: boolean): boolean | null {
  if (seen) return true;
  return impossible ? false : null;
}

/** Returns the most reliable of the member lists that the etcd members report: that of a member in a quorum, or else of the one with the longest Raft log. */
function bestList(endpoints: readonly EtcdEndpointFacts[]): readonly EtcdMember[] | null {
  const rank = ({ status, linearizableRead }: EtcdEndpointFacts): bigint =>
    (linearizableRead.is === 'ok' ? 1n << 64n : 0n) + (status.is === 'ok' ? BigInt(status.value.raftIndex) : 0n);
  const best = endpoints
    .filter(({ members }) => members.is === 'ok')
    .reduce<EtcdEndpointFacts | null>((a, b) => (a === null || rank(b) > rank(a) ? b : a), null);
  return best?.members.is === 'ok' ? best.members.value.members : null;
}

function configuredAs(view: View, entry: EtcdMember): Member | null {
  return (
    view.desired.members.find((m) => m.name === entry.name) ??
    view.desired.members.find((m) => isMember(entry, m)) ??
    null
  );
}

/**
 * Returns the report for a member that is not in cluster.yaml. A leaving member keeps its vote until it is removed, so its status is read like any other
 * member's.
 */
function observeStranger(view: View, entry: EtcdMember): MemberReport {
  const leaving = view.desired.leaving.find(({ member }) => member !== null && isMember(entry, member));
  if (leaving === undefined || leaving.replaced) return observeMember(view, null, entry);
  const seen = observeMember(view, leaving.member, entry);
  return { ...seen, host: null, problems: [...observeMember(view, null, entry).problems, ...seen.problems] };
}

function observeMember(view: View, member: Member | null, entry: EtcdMember | null): MemberReport {
  const endpoint = member === null ? undefined : endpointOf(view, member.host);
  const status = endpoint?.status.is === 'ok' ? endpoint.status.value : null;
  const problems = member === null ? ['it is not in cluster.yaml'] : problemsOf(view, member, endpoint, entry);
  const learner = entry?.isLearner ?? status?.isLearner ?? false;
  const health = healthOf(view, member, entry, learner);
  return {
    name: entry?.name ?? member?.name ?? '',
    id: entry?.id ?? null,
    host: member?.host ?? null,
    peerUrls: entry?.peerUrls ?? (member === null ? [] : [member.peerUrl]),
    clientUrls: entry?.clientUrls ?? (member === null ? [] : [member.clientUrl]),
    role: learner ? 'learner' : 'voter',
    leader: status !== null && status.leaderId === status.memberId,
    healthy: health === 'healthy',
    health,
    version: status?.version ?? null,
    dbSizeBytes: status?.dbSizeBytes ?? null,
    raftIndex: status?.raftIndex ?? null,
    problems,
  };
}

function healthOf(view: View, member: Member | null, entry: EtcdMember | null, learner: boolean): MemberHealth {
  if (member === null || neverStarted(view, member.host)) return 'unknown';
  const stopped = factIfKnown(view.facts, member.host, 'etcdProcess')?.is === 'absent';
  const status = endpointOf(view, member.host)?.status;
  if (status?.is === 'ok')
    return entry !== null && !learner && memberHealth(view, member.host) === null ? 'healthy' : 'ill';
  if (stopped || lostData(view, member.host) !== null) return 'ill';
  return status === undefined || SILENT.includes(status.reason) ? 'unknown' : 'ill';
}

function endpointOf(view: View, host: HostId): EtcdEndpointFacts | undefined {
  return view.facts.etcd.is === 'known' ? view.facts.etcd.value.endpoints.get(host) : undefined;
}

function problemsOf(
  view: View,
  member: Member,
  endpoint: EtcdEndpointFacts | undefined,
  entry: EtcdMember | null,
): string[] {
  const found: string[] = [];
  const facts = view.facts.hosts.get(member.host);
  if (neverStarted(view, member.host)) return ['it has not been started'];
  // The reason is left out here, because another finding about the machine contains it.
  if (facts?.machine.is === 'unknown') found.push('the machine cannot be looked at');
  const gone = lostData(view, member.host);
  if (gone !== null) found.push(gone);
  const damage = damageOf(view, member.host);
  if (gone === null && damage !== null) found.push(`its data cannot be used: ${sanitizedLine(exitReason([damage]))}`);
  const process = facts?.etcdProcess.is === 'known' ? facts.etcdProcess.value.is : undefined;
  const runs = process === 'running';
  if (process === 'absent') found.push('no etcd runs on the machine');
  if (endpoint === undefined) {
    if (runs) found.push('etcd runs on the machine and was not asked');
    return found.length === 0 ? ['it was not asked'] : found;
  }
  const health = memberHealth(view, member.host);
  if (health !== null) found.push(sanitizedLine(health));
  if (endpoint.status.is === 'failed') return found;
  if (endpoint.members.is === 'ok' && entry === null) found.push('it is not in etcd’s member list');
  if (entry !== null) found.push(...differences(member, entry));
  found.push(...alarmsOf(view, member.host).map((alarm) => `alarm ${alarm}`));
  return found;
}

function differences(member: Member, entry: EtcdMember): string[] {
  const found: string[] = [];
  if (entry.name === '') found.push('it has never started');
  else if (entry.name !== member.name) found.push(`it is called ${sanitizedLine(entry.name)} in etcd`);
  if (!entry.peerUrls.includes(member.peerUrl))
    found.push(`its peer URL in etcd is ${sanitizedLine(entry.peerUrls.join(', ')) || 'none'}`);
  if (entry.name !== '' && !entry.clientUrls.includes(member.clientUrl)) {
    found.push(`its client URL in etcd is ${sanitizedLine(entry.clientUrls.join(', ')) || 'none'}`);
  }
  return found;
}
