import { parse, YAMLParseError } from 'yaml';
import type { Node } from '../desired/nodes.ts';
import { paths } from '../desired/paths.ts';
import { FLANNEL_PLUGINS } from '../desired/pod-network.ts';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { parseIp } from '../model/ip.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape } from '../model/kube-shapes.ts';
import { hasMark } from '../model/mark.ts';
import { memoize } from '../model/memoize.ts';
import { runRead } from '../ports/answer.ts';
import { dnsProblem, podReach } from '../ports/commands/node/service-reach.ts';
import type { ReadHost } from '../ports/host.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { DNS } from './kube-dns.ts';
import { type Forwarder, forwardersOf, forwardsToNode } from './outside-dns.ts';
import { keyValues } from './probe.ts';
import type { FilesFact, KubeNodeFact, View } from './types.ts';

/** The network test results for one node. They come from a test pod, or from the machine, which uses the same routes and Service rules as its pods. */
export interface PodReach {
  /** The kubelet's `resolvConf`, if that file is missing. No pod starts without it. */
  missingResolver: string | null;
  /** The DNS address that pods get, and the problem with it, if any. Null if DNS was not tested. */
  dns: { address: string; problem: string | null } | null;
  /** For each other node that was tested, whether its CoreDNS pod has answered. The key is the node's name. */
  peers: ReadonlyMap<string, boolean>;
  /** The DNS servers that resolve no outside name. Absent unless the node's own name servers were asked, and have answered. */
  notForwarding?: readonly Forwarder[];
  /** The CNI plug-ins and containerd's shim, if the machine lacks them. No pod starts without them. */
  missingPlugins?: readonly string[];
  /** The MTU of the pod network on this node; absent if no other node was tested. */
  mtu?: number;
  /** The size of the largest packet that has reached another node, by the node's name. Set only if it is below the MTU. */
  narrow?: ReadonlyMap<string, number>;
  /** The running pods whose host ports have no rule. Tested only from the machine. */
  lostHostPorts?: readonly { namespace: string; pod: string; ports: readonly string[] }[];
  /** Why the API server cannot reach the kubelet. Absent if it can, or if this was not tested. */
  kubeletProblem?: string;
  /**
   * Set if kube-system has a NetworkPolicy. A failed test may then be harmless: the policy may block queries to CoreDNS from the machine itself, but allow
   * queries from pods.
   */
  mayBeFiltered?: true;
}

/** Each node queries pods on this many other nodes. Two are enough to tell whether the fault is on this node or on the other one. */
const PEERS = 2;

/**
 * The maximum number of kubelets for which keelson tests whether the API server can reach them. A larger cluster is only sampled, because each kubelet needs
 * its own request.
 */
const KUBELETS = 50;

/**
 * Tests whether each Ready node reaches the cluster's DNS and pods on other nodes, in one round trip for each node. Also tests whether the API server reaches
 * the kubelets. A node that cannot be tested is left out.
 * If `pods` gives the uids of test pods, only their nodes are tested, from inside these pods, and no kubelet is called.
 */
export async function gatherPodReach(
  view: View,
  { hosts, kube }: { hosts: ReadonlyMap<HostId, ReadHost>; kube: KubeApi },
  signal: AbortSignal,
  pods?: ReadonlyMap<HostId, string>,
): Promise<ReadonlyMap<HostId, PodReach>> {
  const cluster = view.facts.kube.is === 'known' ? view.facts.kube.value.cluster : null;
  if (cluster === null) return new Map();
  const selection = { namespace: 'kube-system', labels: 'k8s-app=kube-dns' };
  const call = { on: cluster.through, signal };
  const listed = await listAll(kube, call, { apiVersion: 'v1', kind: 'Pod' }, selection).catch(untested);
  const servers = dnsServersIn(listed?.is === 'ok' ? listed.objects : [], cluster.nodes);
  const stride = Math.ceil(view.desired.nodes.length / KUBELETS);
  const tested = view.desired.nodes.map(async (node, n): Promise<[HostId, PodReach][]> => {
    const host = hosts.get(node.host);
    if (host === undefined || cluster.nodes.get(node.name)?.ready !== true || pods?.has(node.host) === false) return [];
    const [reach, kubeletProblem] = await Promise.all([
      testOn(view, node, { host, servers, pod: pods?.get(node.host) }, signal).catch(untested),
      pods === undefined && n % stride === 0 ? kubeletProblemOf(kube, call, node.name).catch(untested) : null,
    ]);
    return reach === null ? [] : [[node.host, { ...reach, ...(kubeletProblem === null ? {} : { kubeletProblem }) }]];
  });
  const found = await withoutMeant((await Promise.all(tested)).flat(), kube, call);
  const fails = ({ dns, peers, notForwarding }: PodReach) =>
    dns?.problem || [...peers.values()].includes(false) || notForwarding?.length;
  if (!found.some(([, reach]) => fails(reach))) return new Map(found);
  const kind = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' };
  const policies = await kube.list(call, kind, { namespace: 'kube-system', limit: 1 }).catch(untested);
  const isFiltered = policies?.is === 'ok' && policies.objects.length > 0;
  return new Map(found.map(([host, reach]) => [host, isFiltered ? { ...reach, mayBeFiltered: true } : reach]));
}

/** Leaves out that CoreDNS resolves no outside name, unless its Corefile asks it to use the nodes' name servers. */
async function withoutMeant(found: [HostId, PodReach][], kube: KubeApi, call: KubeCall): Promise<[HostId, PodReach][]> {
  const isCoreDns = ({ workload }: Forwarder): boolean => workload === 'deployment/coredns';
  if (!found.some(([, { notForwarding }]) => notForwarding?.some(isCoreDns))) return found;
  const got = await kube.get(call, { ...DNS, apiVersion: 'v1', kind: 'ConfigMap' }).catch(untested);
  if (got?.is === 'ok' && forwardsToNode(Object(got.object?.data).Corefile ?? '')) return found;
  return found.map(([host, reach]) => [
    host,
    { ...reach, ...(reach.notForwarding?.some(isCoreDns) && { notForwarding: [] }) },
  ]);
}

async function kubeletProblemOf(kube: KubeApi, call: KubeCall, node: string): Promise<string | null> {
  try {
    const answer = await kube.kubeletHealth(call, node);
    // Only this error means that the API server cannot reach the kubelet. Other refusals concern the API server itself.
    return answer.is === 'refused' && answer.message.includes(UNREACHED) ? answer.message.replace(UNREACHED, '') : null;
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'kube.timeout') return TIMED_OUT;
    throw error;
  }
}

export const TIMED_OUT = 'no answer in time';

/** The error message of the API server's proxy, from k8s.io/apimachinery/pkg/util/proxy. */
const UNREACHED = 'error trying to reach service: ';

/** Ignores the error of a machine or an API server that does not answer, because other findings report it. */
function untested(error: unknown): null {
  if (error instanceof KeelsonError || error instanceof YAMLParseError) return null;
  throw error;
}

interface DnsPod extends Forwarder {
  hasOwnNameServers: boolean;
}

/** Returns the ready CoreDNS pods on Ready nodes. */
function dnsServersIn(pods: readonly KubeObject[], nodes: ReadonlyMap<string, KubeNodeFact>): readonly DnsPod[] {
  return pods.flatMap((pod): DnsPod[] => {
    const { spec: { nodeName: node = '', dnsConfig } = {}, status: { podIP = '', conditions = [] } = {} } =
      pod as PodShape;
    const isReady = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
    const serves = isReady && pod.metadata.deletionTimestamp === undefined && nodes.get(node)?.ready === true;
    if (!serves || parseIp(podIP) === null) return [];
    const hasOwnNameServers = dnsConfig?.nameservers !== undefined;
    return [{ address: podIP, node, workload: 'deployment/coredns', hasOwnNameServers }];
  });
}

/** Returns the path of containerd's shim, if keelson has installed containerd from a bundle. */
function shimsOf({ software }: View['desired'], files: FilesFact | false): readonly string[] {
  if (software.source !== 'bundle' || !files || !hasMark(files.text.get(paths.containerdUnit))) return [];
  return software.bundle.manifest.files.flatMap(({ name, install }) =>
    name.startsWith('containerd-shim') ? install : [],
  );
}

const settingsOf = memoize((text) => (parse(text) ?? {}) as { clusterDNS?: readonly string[]; resolvConf?: string });

async function testOn(
  view: View,
  node: Node,
  { host, servers, pod }: { host: ReadHost; servers: readonly DnsPod[]; pod: string | undefined },
  signal: AbortSignal,
): Promise<PodReach | null> {
  const { desired, facts } = view;
  const files = facts.hosts.get(node.host)?.files;
  const config = files?.is === 'known' ? files.value.text.get(paths.nodeKubeletConfig) : undefined;
  if (config === undefined) return null;
  const { clusterDNS = [], resolvConf = '' } = settingsOf(config);
  // DNS is not tested from the machine when CoreDNS has no ready pods, because `keelson status` reports that in another finding.
  const isAsked = servers.length > 0 || pod !== undefined;
  const address = clusterDNS.find((one) => isAsked && parseIp(one) !== null);
  const others = servers.filter((one) => one.node !== node.name);
  const peers = [...new Map(others.map((one) => [one.node, one.address]))].slice(0, PEERS);
  // Each node tests its own CoreDNS pods. A test pod may be the only one, so it also tests those on other nodes.
  const near = servers.filter(
    (one) => one.node === node.name || (pod !== undefined && peers.some(([peer]) => peer === one.node)),
  );
  const forwarders = forwardersOf(
    view,
    node.name,
    address,
    near.filter((one) => !one.hasOwnNameServers),
  );
  const name = `kubernetes.default.svc.${desired.config.spec.network.dnsDomain}`;
  const plugins = [
    ...(desired.podNetwork.isFlannel ? FLANNEL_PLUGINS : []),
    ...shimsOf(desired, files?.is === 'known' && files.value),
  ];
  const needs = { name, dns: address, peers: peers.map(([, ip]) => ip), resolvConf, plugins, pod };
  const command = podReach({ ...needs, forwarders: forwarders.map((one) => one.address) });
  const said = keyValues((await runRead(host, command, signal)).stdout);
  const outside = said.get('outside');
  const fields = (key: string): string[][] => (said.get(key) ?? []).map((line) => line.split('|'));
  const answers = new Map(fields('answer') as [string, string][]);
  const sizes = peers.flatMap(([peer, ip]) => {
    const [, mtu, largest] =
      fields('mtu')
        .find(([to]) => to === ip)
        ?.map(Number) ?? [];
    return mtu && largest ? [{ peer, mtu, largest }] : [];
  });
  return {
    missingResolver: said.has('resolver') ? resolvConf : null,
    dns: address === undefined ? null : { address, problem: dnsProblem(answers.get(address) ?? '') },
    peers: new Map(peers.map(([peer, ip]) => [peer, (answers.get(ip) ?? '') !== ''])),
    ...(outside && { notForwarding: forwarders.filter((one) => outside.includes(one.address)) }),
    missingPlugins: said.get('plugin') ?? [],
    ...(sizes[0] && { mtu: sizes[0].mtu }),
    narrow: new Map(sizes.flatMap(({ peer, mtu, largest }) => (largest < mtu ? [[peer, largest] as const] : []))),
    lostHostPorts: fields('hostPort').map(([namespace = '', pod = '', ports = '']) => ({
      namespace,
      pod,
      ports: ports.split(','),
    })),
  };
}
