import type { MadeBackup } from '../../checks/made-backup.ts';
import { ofEtcdCa } from '../../checks/status/rotations.ts';
import type { EtcdClusterView } from '../../etcd-cluster/facts/view.ts';
import { setRefusals } from '../../etcd-cluster/plan/refusals.ts';
import { podNames } from '../../etcd-cluster/render/names.ts';
import { userOf } from '../../etcd-cluster/render/stateful-set.ts';
import { leafProblem, ownLeaves } from '../../etcd-cluster/state/certificates.ts';
import {
  areVotersStopped,
  etcdClusterFacts,
  isDenied,
  isTrue,
  leftByRestore,
  lossOf,
  podIn,
  statefulSetIn,
  unmet,
} from '../../etcd-cluster/state/set.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { quorumOf } from '../../model/quorum.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import type { PlanResult } from '../../plan/types.ts';
import { newerKeelson } from '../../state/newer-keelson.ts';
import { storedPlanFindings } from '../status/stored-plans.ts';
import { authenticationFindings } from './authentication.ts';
import { readBackupStatus } from './backup-status.ts';
import { caFindings } from './ca-status.ts';
import { readMember, type SetMemberReport } from './member-status.ts';
import type { EtcdClusterContext } from './open.ts';
import { planEtcdCluster, readableVault } from './run.ts';

/** A certificate as it is stored in its Secret. */
export interface SetCertificateReport {
  name: string;
  ready: boolean;
  notAfter: string | null;
  problem: string | null;
}

export interface EtcdClusterStatus {
  cluster: string;
  namespace: string;
  healthy: boolean;
  /** Whether any object of this etcd exists. */
  exists: boolean;
  /** Whether the members have finished forming the etcd cluster. From then on, a member cannot start with an empty data directory. */
  founded: boolean;
  /**
   * `members` counts etcd's voting members; if etcd's member list was not read, it is the expected number of pods. `ready` counts the ready members. `needed`
   * is the size of a quorum.
   */
  quorum: { members: number; ready: number; needed: number };
  members: readonly SetMemberReport[];
  certificates: readonly SetCertificateReport[];
  /** The last verified backup; null when none is known. Absent without `spec.backup`. */
  backup?: MadeBackup | null;
  findings: readonly Finding[];
}

const DESCRIBE = 'The table shows the reason. kubectl describe pod shows more.';
const UNTOLD = finding(
  'set.not-ready',
  'error',
  'an etcd pod is not scheduled on any node. keelson cannot tell whether the node with its volume is permanently lost, because you have no permission to read nodes or volumes',
  {
    action:
      'Run kubectl describe pod to see why the pod is not scheduled. To let keelson see lost nodes, bind your user to the ClusterRole that keelson render --rbac writes.',
  },
);

/** Reads the state of an etcd on Kubernetes from the API and the members. */
export async function readEtcdClusterStatus(
  context: EtcdClusterContext,
  signal: AbortSignal,
): Promise<EtcdClusterStatus> {
  const { view, result } = await planEtcdCluster(context, signal);
  const { config } = context;
  const [backups, ...members] = await Promise.all([
    readBackupStatus(context, view, signal),
    ...podNames(config).map((name) => readMember(context, view, name, signal)),
  ]);
  const certificates = certificatesIn(view);
  const { founded } = view.desired;
  const exists = statefulSetIn(view).live !== null || etcdClusterFacts(view).claims.length > 0;
  const quorum = quorumIn(view, members);
  const ready = members.flatMap((member) => (member.ready ? [member.pod] : []));
  const own = [
    ...setRefusals(view),
    ...(exists ? [...takenAway(view), ...quorumFindings(view, quorum), ...memberFindings(view, members)] : []),
    ...(etcdClusterFacts(view).stranded === null ? [UNTOLD] : []),
    ...(exists ? caFindings(view, context.clock.now()) : []),
    ...(await authenticationFindings(context, ready, signal)),
    ...(exists && backups !== null ? backups.findings : []),
  ];
  // The plan's findings are shown only if the status checks have found nothing. Otherwise they would repeat the same problem.
  const found = exists && founded && own.length === 0 ? planned(result) : own;
  const { rotation, ca } = etcdClusterFacts(view);
  const findings = [...found, ...(rotation === null ? [] : ofEtcdCa(rotation, ca, context.clock.now()))];
  return {
    cluster: config.metadata.name,
    namespace: config.metadata.namespace,
    healthy:
      exists &&
      founded &&
      findings.every(({ severity }) => severity === 'info') &&
      certificates.every((certificate) => certificate.ready),
    exists,
    founded,
    quorum,
    members,
    certificates,
    ...(backups === null ? {} : { backup: backups.backup }),
    findings: [
      ...findings,
      ...newerKeelson(await readableVault(context), 'warning'),
      ...(await storedPlanFindings(context.runStore)),
    ],
  };
}

/** Returns the findings from a plan: the reasons for its refusal, or the changes that `apply` would make. */
function planned(result: PlanResult): readonly Finding[] {
  // An etcd is no less healthy because this keelson is too old to change it.
  if (!result.ok) return result.refusals.filter(({ code }) => code !== 'vault.version');
  const steps = result.plan.steps.filter(({ changes }) => changes.length > 0);
  const [first, ...more] = steps.map(({ title }) => title);
  if (first === undefined) return [];
  const what = more.length === 0 ? first : `${first}, and ${more.length} more`;
  return [finding('status.drift', 'info', `keelson apply would change this etcd: ${what}`)];
}

/** Counts the voters, the ready members and the quorum. The voters come from etcd's member list. If that list was not read, the StatefulSet's size is used. */
function quorumIn(view: EtcdClusterView, members: readonly SetMemberReport[]): EtcdClusterStatus['quorum'] {
  const voters = etcdClusterFacts(view).members?.filter(({ isLearner }) => !isLearner).length;
  const count = voters ?? view.desired.standing;
  return { members: count, ready: members.filter(({ ready }) => ready).length, needed: quorumOf(count) };
}

function certificatesIn(view: EtcdClusterView): SetCertificateReport[] {
  const { objects, secrets } = etcdClusterFacts(view);
  const managed = [...objects].flatMap(([key, { live }]) => {
    if (!key.startsWith('Certificate ') || live === null) return [];
    const { notAfter = null } = (live.status ?? {}) as { notAfter?: string };
    const ready = isTrue(live, 'Ready');
    const problem = ready ? null : unmet(live, 'Ready') || 'not issued';
    return [{ name: live.metadata.name, ready, notAfter, problem }];
  });
  const own = ownLeaves(view).map((leaf) => {
    const problem = leafProblem(view, leaf);
    const notAfter = tryParseCertificate(secrets.get(leaf.secret)?.certificate ?? '')?.notAfter ?? null;
    return { name: leaf.name, ready: problem === null, notAfter, problem };
  });
  const ca = tryParseCertificate(etcdClusterFacts(view).ca ?? '');
  const authority = ca === null ? [] : [{ name: 'CA in the vault', ready: true, notAfter: ca.notAfter, problem: null }];
  return [...managed, ...authority, ...own];
}

/** Returns a finding if voting etcd members have no pods. Only an `apply` starts them again. */
function takenAway(view: EtcdClusterView): Finding[] {
  if (!areVotersStopped(view)) return [];
  const why =
    leftByRestore(view) === 'whole'
      ? 'a restore was interrupted before it changed any data, and members that stop now do not start again'
      : 'voting members have no pods: somebody has applied older manifests, or scaled the StatefulSet';
  return [finding('set.not-ready', 'error', why, { action: 'Run keelson apply: it starts the members again.' })];
}

function memberFindings(view: EtcdClusterView, members: readonly SetMemberReport[]): Finding[] {
  return members.flatMap(({ pod, ready, etcd }): Finding[] => {
    const loss = lossOf(view, pod);
    const there = podIn(view, pod);
    if (there !== undefined && isDenied(there))
      return [
        finding(
          'set.volume-owner',
          'error',
          `${pod} may not write to its volume as user ${userOf(view.desired.config)}`,
        ),
      ];
    if (loss !== null) return [finding('set.member-lost', 'error', `${pod} has lost its ${loss}`)];
    if (!ready) return [finding('set.not-ready', 'error', `${pod} is not ready`, { action: DESCRIBE })];
    return (etcd?.errors ?? []).map((said) => {
      const code = said.includes('NOSPACE') ? 'status.alarm-nospace' : 'set.not-ready';
      return finding(code, 'error', `${pod} says: ${said}`);
    });
  });
}

function quorumFindings(view: EtcdClusterView, { ready, needed, members }: EtcdClusterStatus['quorum']): Finding[] {
  if (ready >= members) return [];
  const counted = `${ready} of ${members} members are ready`;
  // If members are denied access to their volumes, their data still exists. The advice then points to the members' findings, which explain how to restart them.
  const more = etcdClusterFacts(view).pods.some(isDenied)
    ? { action: 'Give the members access to their volumes, as described below.' }
    : {};
  if (ready < needed)
    return [finding('status.quorum-lost', 'error', `${counted}, and ${needed} are needed to write`, more)];
  const left = ready === needed ? 'one more failure stops all writes' : `${ready - needed} more may fail`;
  return [finding('set.not-ready', 'error', `${counted}: ${left}`, { action: DESCRIBE })];
}
