import { rankByCause, type Symptom } from '../../checks/causes.ts';
import { failedCheck } from '../../checks/finding.ts';
import { lastBackup } from '../../checks/status/backups.ts';
import { certificatesOf } from '../../checks/status/certificates.ts';
import { recordedClusterId, recordOf, traces } from '../../checks/status/data.ts';
import { withDrift } from '../../checks/status/drift.ts';
import { withGeneralRemedy } from '../../checks/status/general-remedy.ts';
import { statusFindings, withLoad } from '../../checks/status/index.ts';
import { observeKubernetes } from '../../checks/status/kubernetes.ts';
import { observeEndpoint } from '../../checks/status/load-balancer.ts';
import { isLeaderless } from '../../checks/status/members.ts';
import { observe } from '../../checks/status/observe.ts';
import type { HeldLock, ObservedCluster, StatusInput } from '../../checks/status/types.ts';
import { failingWorkloads, weakWorkloads } from '../../checks/status/workloads.ts';
import { type PodTrouble, podTroubles } from '../../diagnosis/pod-trouble.ts';
import type { Ports } from '../../engine/types.ts';
import { gatherServedByMembers, type ServedByMember } from '../../facts/etcd.ts';
import { gatherIgnoredPolicies } from '../../facts/ignored-policies.ts';
import { gatherGrants } from '../../facts/live-grants.ts';
import { gatherLoginErrors } from '../../facts/login-errors.ts';
import { gatherNarrowLinks } from '../../facts/member-links.ts';
import { gatherNewPods } from '../../facts/new-pods.ts';
import { gatherNodeCertificates, type NodeCertificatesFact } from '../../facts/node-certificates.ts';
import { gatherPodReach, type PodReach } from '../../facts/pod-reach.ts';
import { gatherDiskSpace } from '../../facts/preflight/disk-space.ts';
import { gatherStaticPods, type StaticPods } from '../../facts/static-pods.ts';
import type { View } from '../../facts/types.ts';
import { gatherWaiting, type WaitingObjects } from '../../facts/waiting-objects.ts';
import { advise, bringBack } from '../../model/advice.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { ifGone } from '../../plan/refusals/unreachable-hosts.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import type { EtcdPhase } from '../../ports/vault.ts';
import { holdsOf } from '../../state/adoption/holds.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { SYSTEM_NAMESPACE } from '../../state/control-plane/administrators.ts';
import { isDestroyed } from '../../state/etcd/destroyed.ts';
import { notJoined } from '../../state/etcd/new-member.ts';
import { wayOut, whenDestroyed } from '../../state/etcd/way-advice.ts';
import { renewedUntil } from '../../state/keys/self-renewal.ts';
import { isSilentForLoad } from '../../state/nodes/overload.ts';
import { unreached } from '../check.ts';
import { readHolders } from '../lock.ts';
import type { Context } from '../open/context.ts';
import type { KubernetesReport, StatusReport } from '../report-types.ts';
import { type MadePlan, makePlan, readAll, type Subject } from '../run/run.ts';
import { withOldFile } from '../undo/status.ts';
import { gatherLogs } from './logs.ts';
import { storedPlanFindings } from './stored-plans.ts';
import { foreignHolders } from './virtual-ip-strangers.ts';

interface Opened {
  subject: Subject;
  ports: Ports;
  operator?: Context['operator'];
}

const ASK_AGAIN = 2;
const PAUSE_MS = 5_000;

/** Reads the state of the whole cluster and changes nothing. The report names the parts that cannot be read. Never rejects because a machine is unreachable. */
export async function readStatus(opened: Opened, signal: AbortSignal): Promise<StatusReport> {
  const { subject, ports } = opened;
  let made = await planForStatus(subject, ports, signal);
  for (let n = 0; n < ASK_AGAIN && mayPass(made.view); n++) {
    await ports.clock.sleep(PAUSE_MS, signal);
    made = await planForStatus(subject, ports, signal);
  }
  return statusOf(made, opened, signal, await storedPlanFindings(ports.runStore));
}

/** Whether the facts may be different some seconds later: a machine seems too overloaded to answer, or the virtual IP may have moved while they were read. */
function mayPass(view: View): boolean {
  return isSilentForLoad(view) || (observeEndpoint(view)?.holders.length ?? 0) > 1;
}

/** Plans an apply, which shows the differences from cluster.yaml. If the planner throws, the facts are still worth a report. */
async function planForStatus(subject: Subject, ports: Ports, signal: AbortSignal): Promise<MadePlan> {
  try {
    return await makePlan(subject, ports, { kind: 'apply' }, signal);
  } catch (error) {
    if (signal.aborted) throw error;
    const refusals = [failedCheck('plan', 'warning', error)];
    return { view: await readAll(subject, ports, signal), result: { ok: false, refusals, warnings: [] } };
  }
}

/** Reads the facts that `status` needs beyond those of a plan, and returns the report. */
export async function statusOf(
  made: MadePlan,
  { ports, operator }: Opened,
  signal: AbortSignal,
  besides: readonly Finding[] = [],
): Promise<StatusReport> {
  const hosts = new Map([...ports.machines].map(([id, machine]) => [id, machine.read]));
  const { view } = made;
  const isDead = (await operator?.('status'))?.isDead ?? (() => false);
  const answering = new Map([...ports.machines].filter(([id]) => view.facts.hosts.get(id)?.files.is === 'known'));
  const through = liveCluster(view)?.through;
  const call = through === undefined ? undefined : { on: through, signal };
  const failed = made.result.ok ? [] : made.result.refusals.filter(({ code }) => code === 'check.unknown');
  const { room = new Map(), ...extras } = await allOf(failed, signal, {
    room: gatherDiskSpace(view, hosts, ports.clock, signal, [...view.desired.members, ...view.desired.nodes]),
    served: gatherServedByMembers(view, ports.etcd, signal),
    logs: gatherLogs(view, hosts, signal),
    narrowLinks: gatherNarrowLinks(view, hosts, signal),
    newPods: call && gatherNewPods(ports.kube, call, ports.clock.now().getTime()),
    reach: gatherPodReach(view, { hosts, kube: ports.kube }, signal),
    nodeCertificates: gatherNodeCertificates(view, { hosts, kube: ports.kube, clock: ports.clock }, signal),
    strangers: foreignHolders(view, hosts, signal),
    staticPods: gatherStaticPods(view, ports.kube, signal),
    locks: readHolders(answering, isDead, signal),
    waiting: call === undefined ? null : gatherWaiting(ports.kube, call),
    loginErrors: gatherLoginErrors(view, ports, signal),
    grants: call && gatherGrants(ports.kube, call, { namespace: SYSTEM_NAMESPACE }),
    ignoredPolicies: call && gatherIgnoredPolicies(view.desired, ports.kube, call),
  });
  const troubles = await allOf(failed, signal, {
    troubles: troublesOf(view, extras.staticPods ?? new Map(), ports.kube, signal),
  });
  return statusReport(made, room, ports.clock.now(), { ...extras, ...troubles, failed: [...failed, ...besides] });
}

/** Waits for all values of an object. A value that rejects is left out, and adds a finding to `failed`. */
async function allOf<T extends object>(
  failed: Finding[],
  signal: AbortSignal,
  pending: T,
): Promise<{ [K in keyof T]?: Awaited<T[K]> }> {
  const entries = Object.entries(pending).map(async ([name, value]) => {
    try {
      return [[name, await value]];
    } catch (error) {
      if (signal.aborted) throw error;
      failed.push(failedCheck(name, 'warning', error));
      return [];
    }
  });
  return Object.fromEntries((await Promise.all(entries)).flat());
}

/** Returns the reasons why pods do not run. The API is queried only if a pod or a node is not ready. */
export async function troublesOf(
  view: View,
  staticPods: ReadonlyMap<HostId, StaticPods>,
  kube: KubeApi,
  signal: AbortSignal,
): Promise<readonly PodTrouble[]> {
  const kubernetes = observeKubernetes(view);
  const through = view.facts.kube.is === 'known' ? view.facts.kube.value.cluster?.through : undefined;
  if (kubernetes === null || through === undefined) return [];
  const allReady = [...staticPods.values()].every((pods) => [...pods.values()].every(({ ready }) => ready));
  if (allReady && [...failingWorkloads(kubernetes), ...weakWorkloads(kubernetes)].length === 0 && !isAnyUnready(view))
    return [];
  return await podTroubles({ kube, signal }, view.desired, through, 'all', { withUnready: true });
}

/** Whether any node's kubelet reports that it is not ready. The pod network's pod on that node may be the reason. */
function isAnyUnready({ facts }: View): boolean {
  const nodes = facts.kube.is === 'known' ? facts.kube.value.cluster?.nodes : undefined;
  return [...(nodes?.values() ?? [])].some(({ ready, silent }) => !ready && !silent);
}

/** The facts that only `status` reads. */
export interface StatusExtras extends Partial<Pick<StatusInput, 'grants' | 'ignoredPolicies' | 'logs' | 'newPods'>> {
  /** The findings about those that could not be read. */
  failed?: readonly Finding[];
  served?: ReadonlyMap<HostId, ServedByMember>;
  narrowLinks?: StatusInput['narrowLinks'];
  reach?: ReadonlyMap<HostId, PodReach>;
  nodeCertificates?: ReadonlyMap<HostId, NodeCertificatesFact>;
  troubles?: readonly PodTrouble[];
  strangers?: readonly string[];
  staticPods?: ReadonlyMap<HostId, StaticPods>;
  locks?: readonly HeldLock[];
  waiting?: WaitingObjects | null;
  loginErrors?: ReadonlyMap<HostId, string>;
}

/** Returns the input of the checks. Facts that were not read count as empty. */
export function statusInput(
  { view, result }: MadePlan,
  room: StatusInput['room'],
  at: Date,
  {
    served,
    logs = new Map(),
    reach = new Map(),
    nodeCertificates,
    troubles = [],
    strangers = [],
    staticPods = new Map(),
    locks = [],
    waiting = null,
    loginErrors = new Map(),
    ...security
  }: Omit<StatusExtras, 'failed'>,
): StatusInput {
  const now = at.getTime();
  return {
    view,
    plan: result,
    cluster: observe(view),
    kubernetes: observeKubernetes(view),
    certificates: certificatesOf(view, now, nodeCertificates, served),
    troubles,
    logs,
    reach,
    strangers,
    staticPods,
    locks,
    waiting,
    loginErrors,
    ...security,
    room,
    now,
  };
}

/** Builds the status report from facts that were already read, and from the plan for these facts. */
export function statusReport(
  made: MadePlan,
  room: StatusInput['room'],
  at: Date,
  { failed = [], ...extras }: StatusExtras = {},
): StatusReport {
  const input = statusInput(made, room, at, extras);
  const { view, cluster: observed, kubernetes, certificates, now } = input;
  const { machines, cluster } = view.desired;
  const hosts = machines.map((machine) => machine.id);
  const joining = notJoined(view);
  // Problems of a machine that has not joined are only warnings, because the cluster works without it.
  const found = [...hosts.flatMap((host) => outOfSight(input, host)), ...statusFindings(input), ...failed].map(
    (one): Symptom =>
      one.severity === 'error' && one.host !== undefined && joining.includes(one.host)
        ? { ...one, severity: 'warning' }
        : one,
  );
  const ranked = rankByCause(found, hosts).map((one) => withDrift(withLoad(one, view), made.result));
  const findings = withOldFile(withGeneralRemedy(ranked, view, made.result), made.result);
  const isWell = isHealthy(view, observed, joining) && isAllReady(kubernetes, joining);
  return {
    cluster: cluster.name,
    at: at.toISOString(),
    healthy: isWell && !findings.some((f) => f.severity === 'error'),
    notJoined: joining,
    kubernetesVersion: view.desired.config.spec.kubernetesVersion,
    etcd: {
      clusterId: clusterIdOf(view, observed),
      topology: view.desired.config.spec.etcd.topology,
      phase: phaseOf(view),
      leader: observed.leader,
      quorum: observed.quorum,
      members: observed.members,
      asked: observed.asked,
    },
    ...(kubernetes === null ? {} : { kubernetes }),
    ...(view.desired.config.spec.backup === undefined ? {} : { backup: lastBackup(view, now) }),
    certificates,
    ...(view.desired.config.spec.pki.autoRenew === true ? { renewedUntil: renewedUntil(view) } : {}),
    ...(cluster.adoptedAt === undefined ? {} : { holds: holdsOf(view) }),
    findings,
  };
}

const STILL_READY =
  'its node is still shown as Ready, which is normal for almost a minute after a machine stops responding';

/** Returns the findings for a machine that is unreachable over SSH. They also say what etcd and the API report about the machine's member and node. */
function outOfSight(input: StatusInput, host: HostId): Symptom[] {
  const { view, kubernetes } = input;
  const { asked, members, quorumSeen } = input.cluster;
  const health = members.find((m) => m.host === host)?.health ?? null;
  const node = kubernetes?.nodes.find((n) => n.host === host) ?? null;
  const server = kubernetes?.servers.find((s) => s.host === host) ?? null;
  const found = unreached(view, host);
  // A changed host key may mean that a different machine now has this address. The `STILL_READY` remark is not used then, because it assumes a dead machine.
  const changed = found.some(({ code }) => code === 'host.key-changed');
  const remarks = [
    ...(health === 'healthy' ? ['its member answers and is healthy'] : []),
    ...(node?.ready === true ? [changed ? 'its node is Ready' : STILL_READY] : []),
    ...(asked && health === 'unknown' ? ['cannot tell whether its member is healthy'] : []),
    ...(node?.ready === true && server?.ready === null ? ['cannot tell whether its API server is ready'] : []),
  ];
  // A Ready node alone does not prove that the machine is alive, because the API's data may be outdated. Its etcd member or API server must answer.
  const well =
    (health === null ? server !== null : health === 'healthy') &&
    (node === null || node.ready === true) &&
    (server === null || server.ready !== null);
  return found.map((finding): Symptom => {
    // A changed host key is always an error.
    const severity = well && !changed ? 'warning' : 'error';
    const stopsEtcd = finding.code === 'host.unreachable' && health !== null && !quorumSeen && isEtcdWaiting(view);
    const isDown = finding.code === 'host.unreachable' && !well && view.desired.cluster.phase !== 'new';
    const back = isDown ? advise`${finding} ${bringBack(host)}.${ifGone(view, host)}` : {};
    const advice = isDestroyed(view, host) ? whenDestroyed(view) : stopsEtcd ? wayOut(view) : back;
    const message = [finding.message, ...remarks].join('; ');
    return { ...finding, message, severity, ...advice, ...(!well && { part: 'machine' }) };
  });
}

/** Whether a member answers that it has no leader. Otherwise the fault may lie between this computer and the machines. */
function isEtcdWaiting({ facts: { etcd } }: View): boolean {
  return etcd.is === 'known' && [...etcd.value.endpoints.values()].some(isLeaderless);
}

/** Whether every configured member is a healthy voter, and all of them belong to the vault's cluster. */
function isHealthy(view: View, { asked, members, clusterIds }: ObservedCluster, joining: readonly HostId[]): boolean {
  const { etcdClusterId } = view.desired.cluster;
  const [clusterId] = clusterIds;
  const one = clusterIds.length === 1 && (etcdClusterId === null || clusterId === etcdClusterId);
  const present = view.desired.members.filter(({ host }) => !joining.includes(host));
  return asked && one && present.every((m) => members.some((o) => o.host === m.host && o.healthy));
}

/** Whether all API servers and all configured nodes are ready. True for an etcd without Kubernetes. */
function isAllReady(kubernetes: KubernetesReport | null, joining: readonly HostId[]): boolean {
  if (kubernetes === null) return true;
  const { servers, nodes } = kubernetes;
  const configured = nodes.filter(({ host }) => host !== null);
  return [...servers, ...configured].every(({ host, ready }) => ready === true || joining.includes(host as HostId));
}

function clusterIdOf(view: View, { clusterIds }: ObservedCluster): string | null {
  const known = view.desired.cluster.etcdClusterId ?? clusterIds[0];
  return known ?? view.desired.members.map((m) => recordedClusterId(view, m.host)).find((id) => id !== null) ?? null;
}

function phaseOf(view: View): EtcdPhase | null {
  const { vault } = view.facts;
  if (vault.is === 'unknown' || vault.value.is === 'sealed') return null;
  // Without a vault the phase is unknown if any machine has, or may have, traces of a cluster.
  if (vault.value.is === 'absent') {
    const { running, data, unknown } = traces(view);
    if (running.length + data.length + unknown.length > 0) return null;
    if (view.desired.members.some((m) => recordOf(view, m.host) !== null)) return null;
  }
  return view.desired.cluster.phase;
}
