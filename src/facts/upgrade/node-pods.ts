import { KeelsonError } from '../../model/errors.ts';
import type { KubeKind, KubeObject } from '../../model/kube-object.ts';
import type { PodShape, WorkloadStatus } from '../../model/kube-shapes.ts';
import type { KubeApi, KubeCall, KubeRef, KubeSelection } from '../../ports/kube-api.ts';
import { listFacts } from '../../ports/kube-list.ts';
import type { PlacedPod, PodBudget, PodOwner, PodWebhook } from './types.ts';
import { unread } from './unread.ts';
import { readWebhooks } from './webhooks.ts';
import { placedPod, podBudget } from './workloads.ts';

// A drain reads these facts while it runs. Each function rejects with `kube.unreachable` when the server refuses, so
// that a refusal never looks like an empty list.

const POD = { apiVersion: 'v1', kind: 'Pod' };

/** Returns the pods on a node that have not ended. */
export function readNodePods(kube: KubeApi, call: KubeCall, node: string): Promise<readonly PlacedPod[]> {
  return mustList(kube, call, POD, { fields: `spec.nodeName=${node}` }, placedPod);
}

export function readBudgets(kube: KubeApi, call: KubeCall, namespace: string): Promise<readonly PodBudget[]> {
  const kind = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' };
  return mustList(kube, call, kind, { namespace }, (object) => [podBudget(object)]);
}

export async function readPodWebhooks(kube: KubeApi, call: KubeCall): Promise<readonly PodWebhook[]> {
  const found = await readWebhooks(kube, call);
  if ('unread' in found) throw new KeelsonError('kube.unreachable', found.unread, { host: call.on });
  return found;
}

/** Returns the pods behind the Service of a webhook. */
export function readBackends(kube: KubeApi, call: KubeCall, { service }: PodWebhook): Promise<readonly PlacedPod[]> {
  return mustList(kube, call, POD, selection(service.namespace, service.selector ?? {}), placedPod);
}

export async function readNamespaceLabels(kube: KubeApi, call: KubeCall, name: string): Promise<PlacedPod['labels']> {
  return (await mustGet(kube, call, { apiVersion: 'v1', kind: 'Namespace', name }))?.metadata.labels ?? {};
}

/** Returns the number of volumes that are attached to a node. */
export async function readAttachments(kube: KubeApi, call: KubeCall, node: string): Promise<number> {
  const kind = { apiVersion: 'storage.k8s.io/v1', kind: 'VolumeAttachment' };
  const isThere = (object: KubeObject) => (Object(object.spec).nodeName === node ? [true] : []);
  return (await mustList(kube, call, kind, {}, isThere)).length;
}

/** A pod that has neither ended nor been deleted. */
export interface Replica {
  name: string;
  /** Says where the pod is and why it is not ready; null when it is ready. */
  problem: string | null;
}

export interface Replicas {
  /** The number of pods that the controller wants; null when the controller no longer exists, and infinite when it states no number. */
  wanted: number | null;
  pods: readonly Replica[];
  /** Why the API server refuses the controller's new pods, for example because of a quota or a webhook. Only a ReplicaSet reports this. */
  refusal?: string;
}

interface ControllerShape {
  /** Kubernetes operators state the number of pods in their own fields: CloudNativePG in `instances`, and Strimzi in `pods`. */
  spec?: {
    replicas?: unknown;
    instances?: unknown;
    pods?: { length?: unknown };
    selector?: { matchLabels?: Readonly<Record<string, string>> };
  };
  status?: WorkloadStatus;
}

/** Returns the pods of a controller. For a DaemonSet, only the pod on `node` counts. */
export async function readReplicas(kube: KubeApi, call: KubeCall, owner: PodOwner, node: string): Promise<Replicas> {
  const { apiVersion, kind, namespace, name, uid } = owner;
  const got = await mustGet(kube, call, { apiVersion, kind, namespace, name });
  const exists = got?.metadata.uid === uid && got.metadata.deletionTimestamp === undefined;
  const { spec = {}, status = {} } = (exists ? got : {}) as ControllerShape;
  const labels = apiVersion === 'apps/v1' ? spec.selector?.matchLabels : undefined;
  const isAgent = kind === 'DaemonSet';
  const chosen = {
    ...selection(namespace, labels ?? {}),
    ...(isAgent ? { fields: `spec.nodeName=${node}` } : {}),
  };
  const pods = await mustList(kube, call, POD, chosen, (pod) =>
    pod.metadata.ownerReferences?.some((one) => one.uid === uid) === true ? replica(pod) : [],
  );
  // If a DaemonSet has scheduled all its pods and none is on this node, it does not want a pod here.
  const lacksPods = (status.currentNumberScheduled ?? 0) < (status.desiredNumberScheduled ?? 0);
  if (isAgent || !exists) return { wanted: lacksPods ? 1 : null, pods };
  const stated = [spec.replicas, spec.instances, spec.pods?.length].find((count) => typeof count === 'number');
  const failure =
    apiVersion === 'apps/v1' ? status.conditions?.find(({ type }) => type === 'ReplicaFailure') : undefined;
  return {
    wanted: stated ?? Number.POSITIVE_INFINITY,
    pods,
    ...(failure?.message ? { refusal: failure.message } : {}),
  };
}

function replica(pod: KubeObject): Replica[] {
  const { name, deletionTimestamp } = pod.metadata;
  const { spec = {}, status = {} } = pod as PodShape;
  const { phase = 'Pending', conditions = [], initContainerStatuses = [], containerStatuses = [] } = status;
  if (deletionTimestamp !== undefined || phase === 'Succeeded' || phase === 'Failed') return [];
  if (conditions.some(({ type, status: is }) => type === 'Ready' && is === 'True')) return [{ name, problem: null }];
  if (spec.nodeName === undefined) {
    const { message } = conditions.find(({ type }) => type === 'PodScheduled') ?? {};
    return [{ name, problem: `${name} is not scheduled${message === undefined ? '' : ` (${message})`}` }];
  }
  const [reason] = [...initContainerStatuses, ...containerStatuses].flatMap(
    ({ state }) => state?.waiting?.reason ?? [],
  );
  return [{ name, problem: `${name} on ${spec.nodeName} is not ready (${reason ?? phase})` }];
}

function selection(namespace: string, labels: Readonly<Record<string, string>>): KubeSelection {
  const terms = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  return { namespace, ...(terms.length === 0 ? {} : { labels: terms.join(',') }) };
}

export async function mustList<T>(
  kube: KubeApi,
  call: KubeCall,
  kind: KubeKind,
  chosen: KubeSelection,
  factsOf: (object: KubeObject) => readonly T[],
): Promise<readonly T[]> {
  const listed = await listFacts(kube, call, kind, chosen, factsOf);
  if (listed.is === 'ok') return listed.objects;
  throw new KeelsonError('kube.unreachable', unread(call, `the ${kind.kind}s`, listed).unread, { host: call.on });
}

/** Returns an object; null when it does not exist. */
export async function mustGet(kube: KubeApi, call: KubeCall, ref: KubeRef): Promise<KubeObject | null> {
  const got = await kube.get(call, ref);
  if (got.is !== 'refused') return got.is === 'ok' ? got.object : null;
  throw new KeelsonError('kube.unreachable', unread(call, `the ${ref.kind} ${ref.name}`, got).unread, {
    host: call.on,
  });
}
