import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { NodeShape, PodShape } from '../model/kube-shapes.ts';
import { readQuantity } from '../model/quantity.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listAll, listFacts } from '../ports/kube-list.ts';
import { nodeFact } from './kube.ts';

/** An amount of resources: CPU in cores, and memory in bytes. */
export interface Room {
  cpu: number;
  memory: number;
}

export interface NodeUse {
  name: string;
  /** The node's allocatable resources. */
  room: Room;
  /** The sum of the resource requests of the node's pods. */
  asked: Room;
  /** Whether ordinary pods can be scheduled on the node: it is not cordoned, and has no blocking taint, such as the control plane taint. */
  takesPods: boolean;
  pods: number;
  /** The number of CPUs. */
  cores: number;
  /** The trouble that the node's conditions report, such as `NotReady` or `KernelDeadlock`. */
  troubles: readonly string[];
}

/** The current use of the cluster: resource requests, missing quotas, Pod Security and DNS pods. */
export interface LiveUse {
  nodes: readonly NodeUse[];
  /**
   * Namespaces outside `kube-*` that have pods but no ResourceQuota. `charged` is an upper bound for the resource requests that a quota would count for these
   * pods.
   */
  unlimited: readonly { name: string; charged: Room }[];
  /** The Pod Security level that each namespace enforces. A namespace without the label has no entry. */
  podSecurity: ReadonlyMap<string, string>;
  dnsPods: number;
}

const ENFORCE = 'pod-security.kubernetes.io/enforce';
/** The default requests for a container that sets none, in a namespace with keelson's quota. */
const DEFAULT_REQUESTS = { cpu: '100m', memory: '128Mi' };

/** Reads the cluster's resource requests, missing quotas, Pod Security levels and DNS pods. Returns null when any list request fails. */
export async function gatherLiveUse(
  kube: KubeApi,
  call: KubeCall,
  network: readonly KubeManifest[] = [],
): Promise<LiveUse | null> {
  const list = async (apiVersion: string, kind: string): Promise<readonly KubeObject[] | null> => {
    const listed = await listAll(kube, call, { apiVersion, kind });
    return listed.is === 'ok' ? listed.objects : null;
  };
  const [nodes, pods, quotas, namespaces] = await Promise.all([
    list('v1', 'Node'),
    listFacts(kube, call, { apiVersion: 'v1', kind: 'Pod' }, {}, (pod) => [podUse(pod)]),
    list('v1', 'ResourceQuota'),
    list('v1', 'Namespace'),
  ]);
  if (nodes === null || pods.is !== 'ok' || quotas === null || namespaces === null) return null;
  const live = pods.objects.filter(({ ended }) => !ended);
  // The pod network's namespaces are not reported as lacking a quota, because a quota could keep the network's pod from starting on a node.
  const limited = new Set(
    [...quotas, ...network.map(({ object }) => object)].map(({ metadata }) => metadata.namespace),
  );
  const used = Map.groupBy(live, ({ namespace }) => namespace);
  const byNode = Map.groupBy(live, ({ node }) => node);
  return {
    nodes: nodes.map((node) => nodeUse(node, byNode.get(node.metadata.name) ?? [])),
    unlimited: [...used]
      .filter(([name]) => !limited.has(name) && !name.startsWith('kube-'))
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, own]) => ({ name, charged: total(own.map(({ charged }) => charged)) })),
    podSecurity: new Map(
      namespaces.flatMap(({ metadata: { name, labels } }) =>
        labels?.[ENFORCE] === undefined ? [] : [[name, labels[ENFORCE]]],
      ),
    ),
    dnsPods: live.filter(({ isDns }) => isDns).length,
  };
}

interface Requests {
  cpu?: string;
  memory?: string;
}

function podUse(object: KubeObject) {
  const { metadata } = object;
  const { spec, status } = object as PodShape;
  const { containers = [], initContainers = [], resources: ofPod, overhead = {} } = spec ?? {};
  const all = [...containers, ...initContainers].map(({ resources }) => ({
    ...DEFAULT_REQUESTS,
    ...resources?.requests,
  }));
  return {
    namespace: metadata.namespace ?? 'default',
    node: spec?.nodeName,
    ended: status?.phase === 'Succeeded' || status?.phase === 'Failed',
    isDns: metadata.namespace === 'kube-system' && metadata.labels?.['k8s-app'] === 'kube-dns',
    asked: total(containers.map(({ resources }) => resourcesOf(resources?.requests))),
    charged: total([...all, ofPod?.requests, overhead].map(resourcesOf)),
  };
}

function nodeUse(object: KubeObject, own: readonly ReturnType<typeof podUse>[]): NodeUse {
  const { spec = {}, status } = object as NodeShape;
  const { ready, pressures, troubles, cores } = nodeFact(object);
  return {
    name: object.metadata.name,
    room: resourcesOf(status?.allocatable),
    asked: total(own.map(({ asked }) => asked)),
    takesPods: spec.unschedulable !== true && !(spec.taints ?? []).some(({ effect }) => effect !== 'PreferNoSchedule'),
    pods: own.length,
    cores,
    troubles: [...(ready ? [] : ['NotReady']), ...pressures, ...troubles.map(({ type }) => type)],
  };
}

function resourcesOf({ cpu = '0', memory = '0' }: Requests = {}): Room {
  return { cpu: readQuantity(cpu), memory: readQuantity(memory) };
}

function total(rooms: readonly Room[]): Room {
  return rooms.reduce((all, { cpu, memory }) => ({ cpu: all.cpu + cpu, memory: all.memory + memory }), resourcesOf());
}
