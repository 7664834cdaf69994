import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { KubeObject } from '../model/kube-object.ts';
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
  /** The number of processors. */
  cores: number;
  /** The trouble that the node's conditions report, such as `NotReady` or `KernelDeadlock`. */
  troubles: readonly string[];
}

/** The current use of the cluster: resource requests, missing quotas, administrators and DNS pods. */
export interface LiveUse {
  nodes: readonly NodeUse[];
  /** User namespaces that have pods but no ResourceQuota. */
  unlimited: readonly string[];
  /** The subjects that are bound to `cluster-admin`, as `User NAME (binding)`. The default groups and keelson's own binding are left out. */
  admins: readonly string[];
  dnsPods: number;
}

const RBAC = 'rbac.authorization.k8s.io/v1';
/** The administrator groups that every kubeadm cluster has. */
const USUAL = new Set(['system:masters', 'kubeadm:cluster-admins']);
/** The binding that keelson creates for administrators. */
const OWN_BINDING = 'keelson:admins';

/** Reads how the cluster is used. Returns null when any of the list requests fails. */
export async function gatherLiveUse(
  kube: KubeApi,
  call: KubeCall,
  network: readonly KubeManifest[] = [],
): Promise<LiveUse | null> {
  const list = async (apiVersion: string, kind: string): Promise<readonly KubeObject[] | null> => {
    const listed = await listAll(kube, call, { apiVersion, kind });
    return listed.is === 'ok' ? listed.objects : null;
  };
  const [nodes, pods, quotas, bindings] = await Promise.all([
    list('v1', 'Node'),
    listFacts(kube, call, { apiVersion: 'v1', kind: 'Pod' }, {}, (pod) => [podUse(pod)]),
    list('v1', 'ResourceQuota'),
    list(RBAC, 'ClusterRoleBinding'),
  ]);
  if (nodes === null || pods.is !== 'ok' || quotas === null || bindings === null) return null;
  const live = pods.objects.filter(({ ended }) => !ended);
  // The pod network's namespaces are not reported as lacking a quota, because a quota could keep the network's pod from starting on a node.
  const limited = new Set(
    [...quotas, ...network.map(({ object }) => object)].map(({ metadata }) => metadata.namespace),
  );
  const used = new Set(live.map(({ namespace }) => namespace));
  const byNode = Map.groupBy(live, ({ node }) => node);
  return {
    nodes: nodes.map((node) => nodeUse(node, byNode.get(node.metadata.name) ?? [])),
    unlimited: [...used].filter((name) => !limited.has(name) && !name.startsWith('kube-')).sort(),
    admins: bindings.flatMap(adminsIn),
    dnsPods: live.filter(({ isDns }) => isDns).length,
  };
}

interface PodShape {
  spec?: {
    nodeName?: string;
    containers?: readonly { resources?: { requests?: { cpu?: string; memory?: string } } }[];
  };
  status?: { phase?: string };
}

function podUse(object: KubeObject) {
  const { metadata } = object;
  const { spec, status } = object as PodShape;
  const asks = (spec?.containers ?? []).map(({ resources }) => resources?.requests ?? {});
  return {
    namespace: metadata.namespace ?? 'default',
    node: spec?.nodeName,
    ended: status?.phase === 'Succeeded' || status?.phase === 'Failed',
    isDns: metadata.namespace === 'kube-system' && metadata.labels?.['k8s-app'] === 'kube-dns',
    asked: {
      cpu: sum(asks.map(({ cpu }) => readQuantity(cpu ?? '0'))),
      memory: sum(asks.map(({ memory }) => readQuantity(memory ?? '0'))),
    },
  };
}

interface NodeShape {
  spec?: { unschedulable?: boolean; taints?: readonly { effect: string }[] };
  status?: { allocatable?: { cpu?: string; memory?: string } };
}

function nodeUse(object: KubeObject, own: readonly ReturnType<typeof podUse>[]): NodeUse {
  const { spec = {}, status } = object as NodeShape;
  const { ready, pressures, troubles, cores } = nodeFact(object);
  return {
    name: object.metadata.name,
    room: {
      cpu: readQuantity(status?.allocatable?.cpu ?? '0'),
      memory: readQuantity(status?.allocatable?.memory ?? '0'),
    },
    asked: { cpu: sum(own.map(({ asked }) => asked.cpu)), memory: sum(own.map(({ asked }) => asked.memory)) },
    takesPods: spec.unschedulable !== true && !(spec.taints ?? []).some(({ effect }) => effect !== 'PreferNoSchedule'),
    pods: own.length,
    cores,
    troubles: [...(ready ? [] : ['NotReady']), ...pressures, ...troubles.map(({ type }) => type)],
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, one) => all + one, 0);
}

interface BindingShape {
  roleRef?: { name?: string };
  subjects?: readonly { kind: string; name: string }[];
}

function adminsIn(object: KubeObject): readonly string[] {
  const { roleRef, subjects = [] } = object as KubeObject & BindingShape;
  const { name } = object.metadata;
  if (roleRef?.name !== 'cluster-admin' || name === OWN_BINDING) return [];
  return subjects.filter((one) => !USUAL.has(one.name)).map((one) => `${one.kind} ${one.name} (${name})`);
}
