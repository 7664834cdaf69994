import { sortFindings } from '../../checks/finding.ts';
import { withGeneralRemedy } from '../../checks/status/general-remedy.ts';
import { notForwarding, outsideDns } from '../../checks/status/outside-dns.ts';
import { networkFindings } from '../../checks/status/pod-reach.ts';
import { joinWords } from '../../checks/text.ts';
import { patienceOf } from '../../config/patience.ts';
import { type Node, nodesOf } from '../../desired/nodes.ts';
import type { Ports } from '../../engine/types.ts';
import { gatherPodReach, type PodReach } from '../../facts/pod-reach.ts';
import type { View } from '../../facts/types.ts';
import { advise } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { readSome, type Subject } from '../run/run.ts';
import { type TestPod, withTestPods } from './pods.ts';

/** The results of one node. Null means that this part was not tested. */
export interface TestedNode {
  host: HostId;
  starts: boolean | null;
  /** Whether the DNS server that pods use could resolve `kubernetes.default`, and outside names if the node resolves them. */
  dns: boolean | null;
  /** Whether the CoreDNS pods on up to two other nodes have answered, also to packets of the full MTU. */
  otherNodes: boolean | null;
}

export interface PodTestReport {
  cluster: string;
  at: string;
  /** True only if each node was tested, and nothing has failed. */
  passed: boolean;
  nodes: readonly TestedNode[];
  findings: readonly Finding[];
}

interface Opened {
  subject: Subject;
  ports: Ports;
}

/**
 * The time that a started test pod has to reach the other pods. `asked` applies to `keelson test`. `afterRun` applies right
 * after keelson has changed nodes, and is longer because CoreDNS and the pod network may still be starting.
 */
const LIMIT_MS = { asked: 30_000, afterRun: 120_000 };
/** A kubelet that has lost the API several times waits up to a minute between its attempts to watch pods, while its node is Ready. */
const START_MS = 120_000;
/** How long to repeat a network test that gives only warnings. The time is short, because waiting does not help if a NetworkPolicy is the cause. */
const WARNING_MS = 10_000;
const PAUSE_MS = 1_000;

/**
 * Starts a test pod on each node, or only on the nodes in `hosts`. Tests whether each pod can resolve DNS names and reach pods on other nodes. Then deletes the
 * pods.
 */
export async function testPods(
  { subject, ports }: Opened,
  { hosts = [], signal }: { hosts?: readonly string[]; signal: AbortSignal },
): Promise<PodTestReport> {
  const nodes = nodesOf(subject.config);
  if (nodes.length === 0)
    throw new KeelsonError('usage', 'this cluster has only etcd, and no nodes for pods', {
      action: 'To check the health of etcd, run keelson status.',
    });
  const unknown = hosts.find((name) => !nodes.some(({ host }) => host === name));
  if (unknown !== undefined)
    throw new KeelsonError('host.unknown', `${unknown} is not a node of this cluster`, {
      action: `Name one of ${joinWords(nodes.map(({ host }) => host))}.`,
    });
  const chosen = nodes.map(({ host }) => host).filter((host) => hosts.length === 0 || hosts.includes(host));
  const view = await readFor(chosen, { subject, ports }, signal);
  const tested = view.desired.nodes.filter(({ host }) => chosen.includes(host));
  return testOn(view, tested, LIMIT_MS.asked, ports, signal);
}

/** Reads the cluster, and what the test needs from these nodes: the sandbox image, and the kubelet's DNS settings. */
function readFor(hosts: readonly HostId[], { subject, ports }: Opened, signal: AbortSignal): Promise<View> {
  const ofNodes = hosts.flatMap((on) => (['runtime', 'files'] as const).map((fact) => ({ on, fact })));
  return readSome(subject, ports, ['etcd', 'kube', ...ofNodes], signal);
}

/** Tests the Ready nodes among the machines that a run has changed. Rejects if a pod fails there. `note` receives all other results. */
export async function testAfterRun(
  { subject, ports }: Opened,
  { changed, note }: { changed: readonly HostId[]; note: (text: string) => void },
  signal: AbortSignal,
): Promise<void> {
  async function findProblems(): Promise<readonly Finding[]> {
    const view = await readFor(changed, { subject, ports }, signal);
    const nodes = view.desired.nodes.filter(
      ({ host, name }) => changed.includes(host) && liveNodeNamed(view, name)?.ready,
    );
    if (nodes.length === 0) return [];
    const names = nodes.map(({ host }) => host);
    note(`Starting a test pod on ${joinWords(names, 3)}.`);
    const { passed, findings } = await testOn(view, nodes, LIMIT_MS.afterRun, ports, signal);
    if (passed) note('The pod test has passed.');
    return findings;
  }

  const findings = await findProblems().catch((error: unknown) => {
    // All steps of the run have already finished. So if the pod test cannot run, or the user interrupts it, the result is only a warning and the run does not
    // fail.
    if (!(error instanceof KeelsonError) && !signal.aborted) throw error;
    return [finding('node.untested', 'warning', signal.aborted ? 'it was interrupted' : (error as Error).message)];
  });
  const [first] = findings;
  if (first === undefined) return;
  if (first.severity !== 'error') return note(`The pod test has not passed: ${first.message}. Run keelson test.`);
  throw new KeelsonError(first.code, `all steps are done, but ${first.message}`, {
    ...(first.host && { host: first.host }),
    ...advise`${first}\nThen run keelson test.`,
    output: findings.map(({ message }) => message).join('\n'),
  });
}

async function testOn(
  view: View,
  nodes: readonly Node[],
  limitMs: number,
  ports: Ports,
  signal: AbortSignal,
): Promise<PodTestReport> {
  const on = liveCluster(view)?.through;
  if (on === undefined)
    throw new KeelsonError('status.no-api-server', 'no API server answers, so no test pod can be started');
  const { starts } = patienceOf(view.desired.config);
  return withTestPods({ view, nodes, call: { on, signal }, withinMs: START_MS * starts }, ports, async (pods) => {
    const reach = await reachFrom(pods, view, limitMs * starts, ports, signal);
    const hosts = nodes.map(({ host }) => host);
    const findings = [
      ...networkFindings(view, reach),
      ...outsideDns(view, reach),
      ...[...pods].flatMap((pod) => podFindings(...pod, reach)),
    ];
    return {
      cluster: view.desired.cluster.name,
      at: ports.clock.now().toISOString(),
      passed: findings.length === 0,
      nodes: hosts.map((host) => testedNode(view, host, pods.get(host), reach)),
      findings: withGeneralRemedy(sortFindings(findings, hosts), view),
    };
  });
}

/** Tests from each started test pod whether DNS and the other nodes answer. Repeats the failed tests until all succeed or the time is up. */
async function reachFrom(
  pods: ReadonlyMap<HostId, TestPod>,
  view: View,
  withinMs: number,
  { machines, kube, clock }: Ports,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, PodReach>> {
  const hosts = new Map([...machines].map(([id, machine]) => [id, machine.read]));
  const open = new Map([...pods].flatMap(([host, pod]) => (pod.is === 'started' ? [[host, pod.uid] as const] : [])));
  const reach = new Map<HostId, PodReach>();
  for (const began = clock.monotonicMs(); ; await clock.sleep(PAUSE_MS, signal)) {
    const fresh = await gatherPodReach(view, { hosts, kube }, signal, open);
    for (const [host, found] of fresh) reach.set(host, found);
    for (const host of fresh.keys()) {
      const { dns, otherNodes } = testedNode(view, host, pods.get(host), reach);
      if (dns !== false && otherNodes !== false) open.delete(host);
    }
    const hasError = networkFindings(view, reach).some(({ severity }) => severity === 'error');
    if (open.size === 0 || clock.monotonicMs() - began >= (hasError ? withinMs : WARNING_MS)) return reach;
  }
}

function podFindings(host: HostId, pod: TestPod, reach: ReadonlyMap<HostId, PodReach>): Finding[] {
  if (pod.is === 'failed')
    return [finding('node.no-pod', 'error', `no new pod starts on ${host}: ${pod.why}`, { host })];
  if (reach.has(host)) return [];
  const why = pod.is === 'started' ? 'keelson cannot enter the network namespace of the test pod' : pod.why;
  return [finding('node.untested', 'warning', `pods on ${host} were not tested: ${why}`, { host })];
}

function testedNode(
  view: View,
  host: HostId,
  pod: TestPod | undefined,
  all: ReadonlyMap<HostId, PodReach>,
): TestedNode {
  const reach = all.get(host);
  const answers = [...(reach?.peers.values() ?? [])];
  return {
    host,
    starts: pod === undefined || pod.is === 'untested' ? null : pod.is === 'started',
    dns: reach?.dns ? reach.dns.problem === null && notForwarding(view, all, host).length === 0 : null,
    otherNodes: answers.length === 0 ? null : !answers.includes(false) && !reach?.narrow?.size,
  };
}
