import { flagsOn, isLoopback, parseHostPorts, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey, SurveyedMember } from '../../facts/survey/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { flagValue } from '../../render/flags.ts';
import { spaceBounds } from '../../state/etcd/etcd-space.ts';
import { alarmFindings, databaseFindings } from '../common/etcd.ts';
import { type Heard, learnerFinding, memberDown, quorumFindings, splitFindings } from '../common/members.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { hostsOf } from './common.ts';
import type { Answer } from './types.ts';

interface Voter {
  id: string;
  is: 'up' | 'down' | 'unknown';
  why: string;
  answers?: true;
}

const LOGS =
  'Read the log of etcd there: /var/log/pods/kube-system_etcd-*, or journalctl -u etcd. Delete no data directory.';

function listedMembers({ members }: Survey): SurveyedMember['members'] {
  return members.map((member) => member.members).toSorted((a, b) => b.length - a.length)[0] ?? [];
}

/** Returns etcd's voting members. If no member has reported a member list, each machine that is set up to run etcd counts as a voter. */
function votersOf(survey: Survey): readonly Voter[] {
  const listed = listedMembers(survey).filter(({ isLearner }) => !isLearner);
  const stateOf = (id: string, asked: SurveyedMember | undefined): Voter => {
    if (asked === undefined) return { id, is: 'unknown', why: 'keelson could not ask' };
    const { host, status } = asked;
    if (status.is === 'ok')
      return { id: host, is: status.value.leaderId === null ? 'down' : 'up', why: 'it sees no leader', answers: true };
    // keelson asks with a client certificate that it has read from a machine. A member may be healthy although it refuses that certificate, or although SSH
    // does not forward the connection. Its state is then unknown.
    const runs = seenIn(survey).some((one) => one.id === host && one.seen.etcd !== null);
    const isUnsure = ['tls', 'permission'].includes(status.reason) || (runs && status.reason === 'unreachable');
    return { id: host, is: isUnsure ? 'unknown' : 'down', why: sanitizedLine(status.message) };
  };
  if (listed.length > 0)
    return listed.map(({ id, name, clientUrls }) => {
      const isIt = ({ status, clientUrl }: SurveyedMember): boolean =>
        status.is === 'ok' ? status.value.memberId === id : clientUrls.includes(clientUrl);
      return stateOf(sanitizedLine(name) || id, survey.members.find(isIt));
    });
  const running = seenIn(survey).filter(({ seen }) => flagsOn(seen, 'etcd').length > 0);
  const isStacked = running.some(({ role }) => role === 'control-plane');
  const unseen = survey.machines.filter(
    ({ seen, role }) => seen.is === 'unknown' && (role === 'etcd' || (isStacked && role === 'control-plane')),
  );
  const asked = new Map(survey.members.map((member) => [member.host, member]));
  return [...running, ...unseen].map(({ id }) => stateOf(id, asked.get(id)));
}

/** Checks etcd's quorum, alarms and quota. Also checks whether a member would start an empty cluster after losing its data. */
export function etcd(survey: Survey): Answer {
  const voters = votersOf(survey);
  const of = (is: Voter['is']) => voters.filter((voter) => voter.is === is);
  const [up, unknown, needed] = [of('up'), of('unknown'), quorumOf(voters.length)];
  const spare = up.length - needed;
  const isLost = up.length === 0 && unknown.length < needed && voters.length > 0 && survey.api.is === 'unknown';
  const isSure = unknown.length === 0 && spare >= 0;
  const members = `${up.length} of ${voters.length} etcd members`;
  const heard: Heard = {
    members: voters.map(({ id, is, answers = false }) => ({
      host: id as HostId,
      healthy: is === 'up',
      answers,
      isLeaderless: answers && is === 'down',
    })),
    quorum: {
      voters: voters.length,
      healthy: up.length,
      held: up.length > 0 || survey.api.is === 'known' || (isLost ? false : null),
    },
    peerPort: parseHostPorts(listedMembers(survey)[0]?.peerUrls[0])[0]?.port ?? 2380,
    withoutQuorum: {
      action: 'Bring the members back first. Copy each data directory before you change anything in it.',
    },
  };
  const findings = [
    // If keelson knows nothing of the members, they are listed as not checked.
    ...(of('down').length > 0 ? quorumFindings(heard) : []),
    ...of('down').map(({ id, why }) => memberDown(heard, id as HostId, { why, action: LOGS })),
  ];
  if (isSure && spare === 0) {
    const who = up.length === 1 ? hostsOf(up) : `any of ${hostsOf(up)}`;
    const action =
      voters.length < 3
        ? 'Keep backups on another machine, and plan for three members.'
        : 'Repair the etcd members that are down before you stop or restart a working one.';
    findings.push(finding('inspect.fragile', 'warning', `the loss of ${who} stops etcd and the API`, { action }));
  }
  const room = spare === 0 ? 'none may fail' : `${spare} may fail`;
  return {
    summary: isLost
      ? 'etcd has no quorum'
      : isSure
        ? `${members} work, ${room}`
        : up.length === 0
          ? 'etcd was not checked'
          : `${members} are known to work`,
    findings: [
      ...findings,
      ...alarmFindings(answersIn(survey)),
      ...splitFindings(answersIn(survey)),
      ...[databases, oddMembers, startingAnew].flatMap((check) => check(survey)),
    ],
    unchecked: [
      ...(voters.length === 0 ? ['etcd: no member was found'] : []),
      ...[...Map.groupBy(unknown, ({ why }) => why)].map(([why, same]) => `etcd on ${hostsOf(same)}: ${why}`),
    ],
  };
}

function answersIn({ members }: Survey) {
  return members.flatMap(({ host, status }) => (status.is === 'ok' ? [{ host, ...status.value }] : []));
}

function databases(survey: Survey): readonly Finding[] {
  return answersIn(survey).flatMap((member) => {
    const machine = seenIn(survey).find(({ id }) => id === member.host);
    const flag = machine && flagValue(flagsOn(machine.seen, 'etcd'), 'quota-backend-bytes');
    // Before 3.6 a member does not report its quota, so only its machine knows it.
    const quota = member.quotaBytes || (machine && (Number(flag) || spaceBounds.defaultQuota)) || 0;
    return quota > 0 ? databaseFindings(member, quota) : [];
  });
}

function oddMembers(survey: Survey): readonly Finding[] {
  return listedMembers(survey).flatMap(({ id, name, isLearner, peerUrls }): Finding[] => {
    const member = `the etcd member ${sanitizedLine(name) || id}`;
    if (isLearner) {
      const action = `Run etcdctl member promote ${id}, or remove the member if it is permanently lost.`;
      // A learner that does not answer may only have refused the borrowed certificate.
      return [{ ...learnerFinding({ id, name, peerUrls }, answersIn(survey), { action }), severity: 'warning' }];
    }
    if (!isLoopback(parseHostPorts(peerUrls[0])[0]?.address ?? '')) return [];
    const message = `${member} has a loopback address in its peer URL ${sanitizedLine(joinWords(peerUrls))}, so no other member can join`;
    const action = `Run etcdctl member update ${id} --peer-urls=URL. If the member’s certificates or static pod manifest lack the machine’s address, put it there first.`;
    return [finding('inspect.fragile', 'warning', message, { action })];
  });
}

/** Finds members that would bootstrap a cluster if their data were lost. kubeadm leaves its first member in that state, and all members after an upgrade of etcd. */
function startingAnew(survey: Survey): readonly Finding[] {
  const fresh = seenIn(survey).filter(({ seen }) => {
    const flags = flagsOn(seen, 'etcd');
    return (
      flagValue(flags, 'initial-cluster') !== undefined && flagValue(flags, 'initial-cluster-state') !== 'existing'
    );
  });
  if (fresh.length === 0 || votersOf(survey).length < 2) return [];
  const message = `etcd on ${hostsOf(fresh)} has the initial cluster state new: after a loss of its data it may start an empty cluster`;
  const action =
    'Never let such a member start with an empty data directory. Change etcd’s flag --initial-cluster-state from new (the default) to existing, on one machine at a time.';
  return [finding('inspect.fragile', 'warning', message, { action })];
}
