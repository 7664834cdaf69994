import { API_SERVER_PORT, controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import type { Node } from '../../desired/nodes.ts';
import { LEADERS } from '../../facts/kube.ts';
import type { KubeClusterFact, KubeLeaseFact, KubeNodeFact, NodeFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import { factIfKnown } from '../../state/fact.ts';
import { isNodeGone } from '../../state/nodes/known-machine.ts';
import { readinessOf } from '../common/api-servers.ts';
import { observeEndpoint } from './load-balancer.ts';
import type { ApiServerReport, KubernetesReport, LeaseReport, NodeReport } from './types.ts';

const NEVER_JOINED = 'it has not joined';
const NODE_DELETED = 'somebody has deleted its Node';
/** The possible reasons why the cluster lacks a node that cluster.yaml lists. */
export const MISSING: readonly (string | null)[] = [NEVER_JOINED, NODE_DELETED];
export const CONTROL_PLANE_LABEL = 'node-role.kubernetes.io/control-plane';

/**
 * Returns the state of Kubernetes; null for an etcd without Kubernetes. Each API server reports its own state, and one of them reports the state of the
 * cluster.
 */
export function observeKubernetes(view: View): KubernetesReport | null {
  const { nodes, config } = view.desired;
  if (nodes.length === 0) return null;
  const kube = view.facts.kube.is === 'known' ? view.facts.kube : null;
  const cluster = kube?.value.cluster ?? null;
  return {
    endpoint: controlPlaneEndpoint(config),
    reached: observeEndpoint(view),
    made: cluster !== null ? true : madeByMachines(view),
    servers: controlPlanesOf(view).map((node) => observeServer(view, node)),
    asked: cluster !== null,
    nodes: [
      ...nodes.map((node) => observeNode(view, node, cluster)),
      ...[...(cluster?.nodes ?? [])]
        .filter(([name]) => !nodes.some((node) => node.name === name))
        .map(([name, node]) => stranger(name, node)),
    ],
    leases:
      cluster === null ? [] : LEADERS.map((name) => observeLease(view, name, cluster, Date.parse(kube?.at ?? ''))),
    workloads: cluster?.workloads ?? [],
  };
}

function controlPlanesOf({ desired }: View): readonly Node[] {
  return desired.nodes.filter((node) => node.role === 'control-plane');
}

/** Returns the files that kubeadm has left on the machine. null when they are unknown. */
export function nodeStateOf({ facts }: View, host: HostId): NodeFact | null {
  return factIfKnown(facts, host, 'node') ?? null;
}

/** Whether the cluster has been created, according to the files on its control planes. Used when no API server answers. null when this is unknown. */
function madeByMachines(view: View): boolean | null {
  const states = controlPlanesOf(view).map(({ host }) => nodeStateOf(view, host));
  if (
    states.some((state) => state !== null && (state.manifests.has('kube-apiserver') || state.kubeconfigs.has('admin')))
  )
    return true;
  return states.every((state) => state !== null) ? false : null;
}

function observeServer(view: View, { host, address }: Node): ApiServerReport {
  const port = view.desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  const fact = view.facts.kube.is === 'known' ? view.facts.kube.value.servers.get(host) : undefined;
  const isSeen = view.facts.hosts.get(host)?.machine.is === 'known';
  return { host, address: `${urlHost(address)}:${port}`, ...readinessOf(fact, isSeen) };
}

function observeNode(view: View, { name, host, role }: Node, cluster: KubeClusterFact | null): NodeReport {
  const node = cluster?.nodes.get(name);
  if (node === undefined) {
    const problem = cluster === null ? null : isNodeGone(view, host) ? NODE_DELETED : NEVER_JOINED;
    const nothing = { kubeletVersion: null, taints: [], unschedulable: false };
    return { name, host, role, ready: cluster === null ? null : false, problem, ...nothing };
  }
  return { name, host, role, ...stateOf(node) };
}

function stranger(name: string, node: KubeNodeFact): NodeReport {
  const role = Object.hasOwn(node.labels, CONTROL_PLANE_LABEL) ? 'control-plane' : 'worker';
  return { name, host: null, role, ...stateOf(node) };
}

function stateOf({ ready, why, kubeletVersion, taints, unschedulable }: KubeNodeFact) {
  const version = kubeletVersion === '' ? null : kubeletVersion;
  return { ready, problem: ready ? null : why, kubeletVersion: version, taints, unschedulable };
}

/** A leader election lease that was not renewed for this many lease durations has no leader. A healthy leader renews its lease every two seconds. */
const TIMES = 3;

function observeLease(view: View, name: string, { leases }: KubeClusterFact, readAt: number): LeaseReport {
  const lease = leases.get(name);
  if (lease === undefined || lease.holder === '') return { name, holder: null, renewedAt: null, held: false };
  const { holder, renewedAt } = lease;
  return { name, holder, renewedAt, held: isFresh(view, lease, readAt) };
}

/** Whether the lease was renewed within `times` its duration. */
export function isFresh(
  view: View,
  { holder, renewedAt, seconds }: KubeLeaseFact,
  readAt: number,
  times = TIMES,
): boolean {
  if (renewedAt === null) return false;
  const age = readAt + clockSkewOf(view, holder) - Date.parse(renewedAt);
  return age < times * seconds * 1000;
}

/** Returns the clock skew of the machine that holds a lease. The times in the lease come from that machine's clock. */
function clockSkewOf({ facts }: View, holder: string): number {
  const machines = [...facts.hosts.values()].flatMap(({ machine }) => (machine.is === 'known' ? [machine.value] : []));
  return machines.find(({ hostname }) => hostname === holderHost(holder))?.clockSkewMs ?? 0;
}

/** Returns the host name in a lease's holder identity: `cp-0` for `cp-0_3f0c7c2e-...`. */
export function holderHost(holder: string): string {
  const at = holder.lastIndexOf('_');
  return at < 0 ? holder : holder.slice(0, at);
}
