import pLimit from 'p-limit';
import { replacedAt } from '../desired/key-rotation.ts';
import type { Desired } from '../desired/types.ts';
import { asKeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { NodeShape, WorkloadShape } from '../model/kube-shapes.ts';
import { readQuantity } from '../model/quantity.ts';
import type { KubeApi, KubeCall, KubeRef } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { lastingIds, listTokens } from './bootstrap-tokens.ts';
import { readAddons } from './kube-addons.ts';
import { AT_A_TIME, askFor, digestsOf, foundIn } from './kube-applied.ts';
import { changedLimits, changesIn } from './kube-changes.ts';
import { DNS, dnsFact, readDnsLists } from './kube-dns.ts';
import { newestDaemonSet, readFormerNetwork } from './kube-former-network.ts';
import { readHooks } from './kube-hooks.ts';
import { readInstalled } from './kube-installed.ts';
import { readLocalhostUsers } from './kube-localhost.ts';
import { podsOn } from './kube-pods.ts';
import { readReleases } from './kube-releases.ts';
import { readRights } from './kube-rights.ts';
import {
  CLUSTER_INFO,
  FORMER_SERVER,
  joinAuthorities,
  KUBEADM_CONFIG,
  LAST_ROTATION,
  readTrust,
  SERVER_LINE,
} from './kube-trust.ts';
import { hasAllPods, workloadFact } from './kube-workloads.ts';
import { readSwitchedPolicies } from './switched-policies.ts';
import type {
  KubeClusterFact,
  KubeFacts,
  KubeLeaseFact,
  KubeNodeFact,
  KubePodFact,
  KubeProxyFact,
  KubeServerFact,
} from './types.ts';

export const PROXY_MAP: KubeRef = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kube-proxy' };
export const PROXY_DAEMON_SET: KubeRef = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  namespace: 'kube-system',
  name: 'kube-proxy',
};
/**
 * Annotation of kube-proxy's ConfigMap, of its DaemonSet, and of the DaemonSet's pod template. Its value is the digest of a configuration that keelson has
 * written.
 */
export const PROXY_CONFIG = 'keelson.dev/kube-proxy-config';
/** Annotation of CoreDNS and of kube-proxy. A user sets it to the digest of their kubeadm patches, to confirm that the object has them. */
export const PATCHED = 'keelson.dev/patched';

/** The objects that every `kubeadm init` creates in the cluster, in the order of its phases. While one of them is missing, init is not complete. */
const MADE_BY_INIT: readonly KubeRef[] = [
  KUBEADM_CONFIG,
  { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubelet-config' },
  CLUSTER_INFO,
  { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRoleBinding', name: 'kubeadm:cluster-admins' },
  DNS,
  PROXY_DAEMON_SET,
];

/** Components that elect a leader: only the instance that holds the lease of that name in kube-system is active. */
export const LEADERS = ['kube-controller-manager', 'kube-scheduler'] as const;

/**
 * Reads the state of each API server from that server itself. Reads the state of the cluster from the first ready server. `among` is the set of reachable
 * machines. A control plane that is being removed from the cluster is queried only if it is in that set. Rejects only when the signal is aborted.
 */
export async function readKube(
  desired: Desired,
  kube: KubeApi,
  signal: AbortSignal,
  among: { has: (host: HostId) => boolean } = new Set(),
): Promise<KubeFacts> {
  const going = desired.leaving.filter(({ host, replaced }) => !replaced && among.has(host));
  const controlPlanes = [...desired.nodes, ...going].filter((node) => node.role === 'control-plane');
  const servers = new Map<HostId, KubeServerFact>(
    await Promise.all(
      controlPlanes.map(
        async ({ host }): Promise<[HostId, KubeServerFact]> => [host, await readServer(kube, host, signal)],
      ),
    ),
  );
  for (const [through, server] of servers) {
    if (server.is !== 'ok' || !server.ready) continue;
    const cluster = await readCluster(desired, kube, { on: through, signal });
    if (cluster !== null) return { servers, cluster };
  }
  return { servers, cluster: null };
}

/** Returns `known` with the present state of the Nodes; null if the API server from which it was read does not list them. */
export async function readNodesAgain(known: KubeFacts, kube: KubeApi, signal: AbortSignal): Promise<KubeFacts | null> {
  const { cluster } = known;
  if (cluster === null) return null;
  try {
    const nodes = await listAll(kube, { on: cluster.through, signal }, { apiVersion: 'v1', kind: 'Node' });
    return nodes.is === 'ok' ? { ...known, cluster: { ...cluster, nodes: nodeFactsOf(nodes.objects) } } : null;
  } catch {
    signal.throwIfAborted();
    return null;
  }
}

export async function readServer(kube: KubeApi, on: HostId, signal: AbortSignal): Promise<KubeServerFact> {
  try {
    const call = { on, signal };
    const readiness = await kube.readyz(call);
    if (readiness.is === 'refused') return { is: 'failed', message: readiness.message };
    const version = readiness.ready ? await kube.version(call) : null;
    return {
      is: 'ok',
      ready: readiness.ready,
      failing: readiness.failing.map((check) => check.name),
      version: version?.is === 'ok' ? version.gitVersion : '',
    };
  } catch (error) {
    signal.throwIfAborted();
    const { code, message } = asKeelsonError(error);
    return { is: 'failed', code, message };
  }
}

/** Reads the state of the cluster through one API server. Returns null when that server no longer answers, although it was ready before. */
async function readCluster(desired: Desired, kube: KubeApi, call: KubeCall): Promise<KubeClusterFact | null> {
  try {
    const [nodes, tokens, made, proxy, leases, ofNetwork, rights, dnsLists, addons, hooks, releases] =
      await Promise.all([
        listAll(kube, call, { apiVersion: 'v1', kind: 'Node' }),
        listTokens(kube, call),
        Promise.all(MADE_BY_INIT.map(async (ref) => ({ ref, got: await kube.get(call, ref) }))),
        kube.get(call, PROXY_MAP),
        Promise.all(LEADERS.map(async (name) => ({ name, got: await kube.get(call, leaseRef(name)) }))),
        askFor(desired.network, kube, call),
        readRights(desired, kube, call),
        readDnsLists(kube, call),
        readAddons(desired, kube, call),
        readHooks(desired, kube, call),
        readReleases(desired.releases, kube, call),
      ]);
    if (nodes.is !== 'ok' || tokens.is !== 'ok' || rights === null) return null;
    if (proxy.is === 'refused' || [...made, ...leases].some(({ got }) => got.is === 'refused')) return null;
    const pods = await podsOfLeaving(desired, kube, call, nodes.objects);
    if (pods === null) return null;
    // Objects can be lost only after the bootstrap or the rebuild of a cluster is complete.
    const isComplete = desired.cluster.phase === 'handed-over' && desired.cluster.seed === null;
    const known = [...made, { ref: PROXY_MAP, got: proxy }];
    const installed = isComplete ? await readInstalled(kube, call, known, dnsLists) : null;
    const there = made.flatMap(({ got }) => (got.is === 'ok' ? [got.object] : []));
    const madeBy = (kind: string, name: string): KubeObject | null =>
      there.find((object) => object.kind === kind && object.metadata.name === name) ?? null;
    const [kubeadmConfig, kubeletConfig] = [
      madeBy('ConfigMap', 'kubeadm-config'),
      madeBy('ConfigMap', 'kubelet-config'),
    ];
    const network = foundIn(ofNetwork);
    const formerNetwork = isComplete ? await readFormerNetwork(desired, network, kube, call) : undefined;
    const changes = new Map([
      ...changesIn(ofNetwork),
      ...changedLimits(desired.rights, rights.rights),
      ...(addons?.changes ?? []),
    ]);
    const ofCharts = (ofNetwork: boolean): readonly KubeObject[] =>
      desired.releases.flatMap(({ id, isPodNetwork }) =>
        isPodNetwork === ofNetwork ? (releases.get(id)?.workloads ?? []) : [],
      );
    const ofPodNetwork = [...network.map(({ found }) => found), ...ofCharts(true)];
    const networkSince = newestDaemonSet(ofPodNetwork);
    const own = [...there, ...ofPodNetwork];
    // A key rotation restarts the workloads in `clients`. A Deployment of the pod network's chart is left out if some of its pods are not ready, because its
    // rollout could never finish. For example, Cilium's operator always lacks a pod in a one-node cluster.
    const isWeak = (one: KubeObject): boolean =>
      one.kind === 'Deployment' && ofCharts(true).includes(one) && !hasAllPods(one);
    const clients = [...own.filter((one) => !isWeak(one)), ...(addons?.clients ?? [])];
    const info = madeBy('ConfigMap', 'cluster-info');
    const joining = joinAuthorities(info);
    const joinServer = SERVER_LINE.exec((info && dataOf(info, 'kubeconfig')) ?? '')?.[2];
    const formerServer = info?.metadata.annotations?.[FORMER_SERVER];
    const marks = [info, kubeadmConfig].flatMap((map) => map?.metadata.annotations?.[LAST_ROTATION] ?? []);
    const lastRotation = marks.toSorted().at(-1);
    const isSettled = desired.keyRotation === undefined && (lastRotation ?? '') >= replacedAt(desired, 'kubernetes-ca');
    const trust = isSettled ? undefined : await readTrust(desired, kube, call, clients);
    if (trust === null) return null;
    const localhostUsers = desired.cluster.adoptedAt === undefined ? [] : await readLocalhostUsers(kube, call);
    const lastingTokens = lastingIds(tokens.objects);
    const patched = there.flatMap(({ metadata: { name, annotations } }) =>
      annotations?.[PATCHED] === undefined ? [] : [[name, annotations[PATCHED]] as const],
    );
    return {
      through: call.on,
      ...(patched.length === 0 ? {} : { patched: new Map(patched) }),
      ...(joining === null ? {} : { joinAuthorities: joining }),
      ...(joinServer === undefined ? {} : { joinServer }),
      ...(formerServer === undefined ? {} : { formerServer }),
      ...(formerNetwork === undefined ? {} : { formerNetwork }),
      ...(await readSwitchedPolicies(changes, kube, call)),
      ...(networkSince === undefined ? {} : { networkSince }),
      ...(localhostUsers.length === 0 ? {} : { localhostUsers }),
      ...(lastRotation === undefined ? {} : { lastRotation }),
      ...(trust === undefined ? {} : { trust }),
      nodes: nodeFactsOf(nodes.objects),
      pods,
      leases: new Map(leases.flatMap(({ name, got }) => (got.is === 'ok' ? [[name, leaseFact(got.object)]] : []))),
      lacking: made
        .filter(
          ({ got, ref }) =>
            got.is !== 'ok' && !(desired.config.spec.network.withoutKubeProxy === true && ref.name === 'kube-proxy'),
        )
        .map(({ ref }) => `${ref.kind} ${ref.namespace === undefined ? '' : `${ref.namespace}/`}${ref.name}`),
      ...(installed === null ? {} : { installed }),
      joinTokens: tokens.objects.flatMap(({ name, isKeelsons }) => (isKeelsons ? name : [])),
      ...(lastingTokens.length === 0 ? {} : { lastingTokens }),
      kubeadmConfig: kubeadmConfig === null ? null : dataOf(kubeadmConfig, 'ClusterConfiguration'),
      kubeletConfig: kubeletConfig === null ? null : dataOf(kubeletConfig, 'kubelet'),
      kubeProxy: proxy.is === 'ok' ? kubeProxyFact(proxy.object, madeBy('DaemonSet', 'kube-proxy')) : null,
      applied: digestsOf(network),
      ...(addons === null ? {} : { addons: addons.fact }),
      ...(changes.size === 0 ? {} : { changes }),
      ...(hooks.size === 0 ? {} : { hooks }),
      ...(releases.size === 0 ? {} : { releases }),
      ...rights,
      workloads: [
        ...own.flatMap(workloadFact),
        ...(addons?.workloads ?? []),
        ...ofCharts(false)
          .flatMap(workloadFact)
          .map((one) => ({ ...one, addon: true as const })),
      ],
      dns: dnsFact(madeBy('Deployment', 'coredns'), dnsLists),
    };
  } catch {
    call.signal.throwIfAborted();
    return null;
  }
}

/** A cache of parsed Node lists. The key is a list's first Node. The value is the latest such list, with the facts parsed from it. */
const parsed = new WeakMap<KubeObject, { nodes: readonly KubeObject[]; facts: KubeClusterFact['nodes'] }>();

/** Returns the facts of the Nodes by name. Steps that run at the same time share one reading of the Nodes, which is parsed only once. */
function nodeFactsOf(nodes: readonly KubeObject[]): KubeClusterFact['nodes'] {
  const [first] = nodes;
  if (first === undefined) return new Map();
  const known = parsed.get(first);
  if (known?.nodes.length === nodes.length && known.nodes.every((node, n) => node === nodes[n])) return known.facts;
  const facts = new Map(nodes.map((node) => [node.metadata.name, nodeFact(node)]));
  parsed.set(first, { nodes, facts });
  return facts;
}

async function podsOfLeaving(
  desired: Desired,
  kube: KubeApi,
  call: KubeCall,
  nodes: readonly KubeObject[],
): Promise<ReadonlyMap<string, readonly KubePodFact[]> | null> {
  const leaving = nodes.filter((node) =>
    desired.leaving.some(
      (old) => old.host === node.metadata.name && (!old.replaced || old.machineId === nodeFact(node).machineId),
    ),
  );
  const pods = await pLimit(AT_A_TIME).map(
    leaving,
    async ({ metadata: { name } }) => [name, await podsOn(kube, call, name)] as const,
  );
  const known = pods.flatMap(([name, found]) => (found === null ? [] : [[name, found] as const]));
  return known.length === leaving.length ? new Map(known) : null;
}

function leaseRef(name: string): KubeRef {
  return { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', namespace: 'kube-system', name };
}

interface LeaseShape {
  spec?: { holderIdentity?: string; renewTime?: string; leaseDurationSeconds?: number };
}

function leaseFact(object: KubeObject): KubeLeaseFact {
  const { holderIdentity = '', renewTime = null, leaseDurationSeconds = 15 } = (object as LeaseShape).spec ?? {};
  return { holder: holderIdentity, renewedAt: renewTime, seconds: leaseDurationSeconds };
}

function dataOf(object: KubeObject, key: string): string | null {
  const data = object.data as Readonly<Record<string, unknown>> | undefined;
  const value = data?.[key];
  return typeof value === 'string' ? value : null;
}

/** Returns the state of kube-proxy; null when there is no kube-proxy, or when kubeadm has not created it. */
export function kubeProxyFact(map: KubeObject, daemonSet: KubeObject | null): KubeProxyFact | null {
  const config = dataOf(map, 'config.conf');
  if (config === null || daemonSet === null) return null;
  const { metadata, spec } = daemonSet as KubeObject & WorkloadShape;
  const image = spec?.template?.spec?.containers?.find(({ name }) => name === 'kube-proxy')?.image;
  const server = /^ *server: *["']?([^"'\s]+)/m.exec(dataOf(map, 'kubeconfig.conf') ?? '')?.[1];
  return {
    config,
    ...(server === undefined ? {} : { server }),
    changed: map.metadata.annotations?.[PROXY_CONFIG] ?? '',
    rolled: spec?.template?.metadata?.annotations?.[PROXY_CONFIG] ?? '',
    runs: metadata.annotations?.[PROXY_CONFIG] ?? '',
    ...(image === undefined ? {} : { image }),
  };
}

/** Whether the node's kubelet has stopped reporting. After almost a minute without a report, the controller manager sets `Ready` to `Unknown`. */
export function isSilentNode(object: KubeObject): boolean {
  const { conditions = [] } = (object as NodeShape).status ?? {};
  return !conditions.some(({ type, status }) => type === 'Ready' && status !== 'Unknown');
}

/** The conditions under which the kubelet evicts pods. */
const PRESSURES: ReadonlySet<string> = new Set(['MemoryPressure', 'DiskPressure', 'PIDPressure']);
/** Matches the names of conditions that are true when all is well, such as `NetworkingReady`. */
const GOOD = /(?<!Not)(?:Ready|Healthy|Available)$/;

/** Whether a condition from a program other than the kubelet reports trouble. By convention a condition names a problem, and is true while the node has it. */
function isTrouble({ type, status }: { type: string; status: string }): boolean {
  return type !== 'Ready' && !PRESSURES.has(type) && status === (GOOD.test(type) ? 'False' : 'True');
}

export function nodeFact(object: KubeObject): KubeNodeFact {
  // The API server has validated the object: a field can be absent, but not malformed.
  const { spec = {}, status = {} } = object as NodeShape;
  const ready = status.conditions?.find((condition) => condition.type === 'Ready');
  const address = status.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  return {
    uid: object.metadata.uid ?? '',
    ready: ready?.status === 'True',
    ...(ready?.lastTransitionTime && ready.status !== 'True' ? { notReadySince: ready.lastTransitionTime } : {}),
    silent: isSilentNode(object),
    why: ready?.message ?? 'the kubelet has not reported yet',
    pressures: (status.conditions ?? [])
      .filter((condition) => PRESSURES.has(condition.type) && condition.status === 'True')
      .map(({ type, message }) => message ?? type),
    troubles: (status.conditions ?? []).filter(isTrouble).map(({ type, message = '' }) => ({ type, message })),
    cores: readQuantity(status.capacity?.cpu ?? '0'),
    ...(status.capacity && { capacity: status.capacity }),
    ...(status.allocatable && { allocatable: status.allocatable }),
    resourceVersion: object.metadata.resourceVersion ?? '',
    labels: object.metadata.labels ?? {},
    annotations: object.metadata.annotations ?? {},
    taints: (spec.taints ?? []).map(({ key, value = '', effect }) => ({ key, value, effect })),
    unschedulable: spec.unschedulable === true,
    podCidr: spec.podCIDR ?? '',
    kubeletVersion: status.nodeInfo?.kubeletVersion ?? '',
    machineId: status.nodeInfo?.machineID ?? '',
    ...(status.nodeInfo?.bootID === undefined ? {} : { bootId: status.nodeInfo.bootID }),
    ...(address === undefined ? {} : { address }),
  };
}
