import { isReady } from '../../etcd-cluster/facts/conditions.ts';
import { termsOfVolume } from '../../facts/pod-demands.ts';
import { digestOf } from '../../model/canonical-json.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { PodSpec } from '../../model/kube-shapes.ts';
import { selects } from '../../model/label-selector.ts';
import type { KubeEvicted, KubeEviction, KubePodRef, KubeRef, KubeRemoval, KubeRemoved } from '../../ports/kube-api.ts';
import { TEST_LABEL } from '../../render/test-pod.ts';
import { admits } from './admission.ts';
import type { KubeStore } from './kube-store.ts';
import { type BudgetSpec, crashesOn, desiredHealthyOf, runControllers } from './workloads.ts';

/** The time from when a pod is scheduled until it is ready. */
const START_MS = 2_000;
/** The time from a pod's deletion until its containers have stopped. This is shorter than the grace period. */
const END_MS = 3_000;

interface PodShape {
  spec?: {
    nodeName?: string;
    tolerations?: readonly object[];
    terminationGracePeriodSeconds?: number;
  };
  status?: { phase?: string; conditions?: readonly { type: string; status: string }[] };
}

interface NodeShape {
  spec?: { unschedulable?: boolean; taints?: readonly { key: string; effect: string }[] };
}

export interface PodsWorld {
  nowMs: number;
  /** Whether the node's kubelet is running and can reach the API server. */
  speaks: (node: string) => boolean;
}

/**
 * Updates all pods to the current time. Kubelets start and stop pods. The garbage collector removes the pods of deleted or out-of-service nodes. Controllers
 * create replacements, which are then scheduled.
 */
export function settlePods(store: KubeStore, world: PodsWorld): void {
  for (const pod of store.all('Pod')) settlePod(store, pod, world);
  runControllers(store, (pod) => place(store, pod, world.nowMs));
}

/** Updates the mirror pod of a static pod, as the kubelet does. A changed manifest replaces the pod. A pod with the image tag `broken` never runs. */
export function showStaticPod(store: KubeStore, node: string, name: string, manifest: string | undefined): void {
  const ref = { apiVersion: 'v1', kind: 'Pod', namespace: 'kube-system', name: `${name}-${node}` };
  const known = store.find(ref);
  const hash = manifest === undefined ? undefined : digestOf(manifest);
  if (known?.metadata.annotations?.[MIRROR] === hash) return;
  if (known !== undefined) drop(store, known);
  if (manifest === undefined || hash === undefined) return;
  const runs = !manifest.includes(':broken');
  const metadata = { name: ref.name, namespace: ref.namespace, annotations: { [MIRROR]: hash } };
  const status = { phase: runs ? 'Running' : 'Pending', conditions: runs ? READY : [] };
  store.put({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: node }, status }, 'kubelet');
}

const MIRROR = 'kubernetes.io/config.mirror';

function settlePod(store: KubeStore, pod: KubeObject, { nowMs, speaks }: PodsWorld): void {
  if (pod.metadata.annotations?.[MIRROR] !== undefined) return;
  const { nodeName } = shapeOf(pod).spec ?? {};
  if (nodeName === undefined) {
    place(store, pod, nowMs);
    return;
  }
  const node = store.find({ apiVersion: 'v1', kind: 'Node', name: nodeName });
  const { deletionTimestamp } = pod.metadata;
  const given = node !== undefined && isOutOfService(node) && !isReady(node);
  const ended = deletionTimestamp !== undefined && speaks(nodeName) && nowMs >= Date.parse(deletionTimestamp) + END_MS;
  if (node === undefined || given || ended || isTaintedAway(pod, node)) {
    drop(store, pod);
    return;
  }
  if (pod.metadata.labels?.[TEST_LABEL] !== undefined) {
    if (speaks(nodeName) && pod.status === undefined) store.put({ ...pod, status: STARTED }, 'kubelet');
    return;
  }
  const since = Number(pod.metadata.annotations?.[PLACED] ?? 0);
  const starts = shapeOf(pod).status?.phase === 'Pending' && speaks(nodeName) && nowMs >= since + START_MS;
  const isOwn = pod.metadata.annotations?.[PLACED] !== undefined && shapeOf(pod).status?.phase === 'Running';
  if (!starts && !(isOwn && speaks(nodeName))) return;
  const works = !crashesOn(store, pod, node);
  if (starts || works !== isReady(pod))
    store.put({ ...pod, status: { phase: 'Running', conditions: works ? READY : UNREADY } }, 'kubelet');
}

const READY = [{ type: 'Ready', status: 'True' }];
const STARTED = {
  phase: 'Running',
  conditions: READY,
  podIP: '10.244.0.250',
  containerStatuses: [{ state: { running: {} } }],
};
const UNREADY = [{ type: 'Ready', status: 'False' }];
/** An annotation that only the simulation uses: the time at which the pod was scheduled. */
const PLACED = 'sim/placed';

function place(store: KubeStore, pod: KubeObject, nowMs: number): void {
  if (pod.metadata.deletionTimestamp !== undefined) {
    drop(store, pod);
    return;
  }
  const podsOn = (name: string) => store.all('Pod').filter((p) => shapeOf(p).spec?.nodeName === name);
  // Any toleration stands for one of all taints.
  const { tolerations = [] } = shapeOf(pod).spec ?? {};
  const [node] = store
    .all('Node')
    .filter((n) => isReady(n) && (tolerations.length > 0 || !isUnschedulable(n)))
    .filter((n) => admits(n, pod, () => podsOn(n.metadata.name)) && hasVolumes(store, n, pod))
    .map(({ metadata }) => metadata.name)
    .sort((a, b) => podsOn(a).length - podsOn(b).length || (a < b ? -1 : 1));
  if (node === undefined) return;
  const annotations = { ...pod.metadata.annotations, [PLACED]: String(nowMs) };
  store.put(
    { ...pod, metadata: { ...pod.metadata, annotations }, spec: { ...shapeOf(pod).spec, nodeName: node } },
    'scheduler',
  );
}

/** Whether the node affinity of the pod's bound volumes allows the node. The simulation knows only terms about labels. */
function hasVolumes(store: KubeStore, node: KubeObject, pod: KubeObject): boolean {
  const { namespace = 'default' } = pod.metadata;
  const { volumes = [] } = (pod.spec ?? {}) as PodSpec;
  return volumes.every(({ persistentVolumeClaim }) => {
    const name = String(Object(persistentVolumeClaim).claimName);
    const claim = store.find({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name });
    const volume = store.find({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      name: Object(claim?.spec).volumeName ?? '',
    });
    const labels = { 'kubernetes.io/hostname': node.metadata.name, ...node.metadata.labels };
    return (
      termsOfVolume(volume ?? null)?.some(({ matchExpressions = [] }) => selects({ matchExpressions }, labels)) !==
      false
    );
  });
}

/** Deletes a pod as the API server does. A scheduled pod is only marked for deletion, and disappears after its kubelet has stopped it. */
export function removePod(store: KubeStore, ref: KubeRef, options: KubeRemoval, nowMs: number): KubeRemoved {
  const pod = store.find(ref);
  if (pod === undefined) return { is: 'absent' };
  const { uid } = options;
  if (uid !== undefined && uid !== pod.metadata.uid)
    return { is: 'conflict', message: `the UID in the precondition (${uid}) is not that of the object` };
  const { nodeName, terminationGracePeriodSeconds } = shapeOf(pod).spec ?? {};
  if (nodeName === undefined || terminationGracePeriodSeconds === 0) return store.remove(ref, options);
  if (pod.metadata.deletionTimestamp === undefined) {
    const deletionTimestamp = new Date(nowMs).toISOString();
    store.put({ ...pod, metadata: { ...pod.metadata, deletionTimestamp } }, 'the server');
  }
  return { is: 'ok', pending: true };
}

/** Evicts a pod like the `policy/v1` Eviction API. test/control-plane compares its answers with a real API server's. */
export function evictPod(
  store: KubeStore,
  { namespace, name }: KubePodRef,
  { uid }: KubeEviction,
  nowMs: number,
): KubeEvicted {
  const ref = { apiVersion: 'v1', kind: 'Pod', namespace, name };
  const pod = store.find(ref);
  if (pod === undefined) return { is: 'absent' };
  const held = pod.metadata.deletionTimestamp === undefined ? forbidden(store, pod) : null;
  if (held !== null && (uid === undefined || uid === pod.metadata.uid)) return held;
  const removed = removePod(store, ref, uid === undefined ? {} : { uid }, nowMs);
  return removed.is === 'ok' ? { is: 'ok' } : removed.is === 'unknown-kind' ? { is: 'absent' } : removed;
}

function forbidden(store: KubeStore, pod: KubeObject): KubeEvicted | null {
  if (shapeOf(pod).status?.phase !== 'Running') return null;
  const budgets = store
    .all('PodDisruptionBudget')
    .filter((budget) => budget.metadata.namespace === pod.metadata.namespace && covers(budget, pod));
  const [budget, ...more] = budgets;
  if (budget === undefined) return null;
  if (more.length > 0)
    return {
      is: 'refused',
      status: 500,
      reason: 'InternalError',
      message: 'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
    };
  const spec = budget.spec as BudgetSpec;
  if (!isReady(pod) && spec.unhealthyPodEvictionPolicy === 'AlwaysAllow') return null;
  const { namespace } = pod.metadata;
  const covered = store
    .all('Pod')
    .filter((p) => p.metadata.namespace === namespace && p.metadata.deletionTimestamp === undefined)
    .filter((p) => covers(budget, p));
  const healthy = covered.filter(isReady).length;
  const expected = Math.max(covered.length, Object(budget.status).expectedPods ?? 0);
  const minAvailable = desiredHealthyOf(spec, expected);
  const spare = healthy - minAvailable;
  // A pod that is not ready may be evicted as long as the ready pods satisfy a budget that needs some.
  if (spare > 0 || (!isReady(pod) && spare >= 0 && minAvailable > 0)) return null;
  const message = `Cannot evict pod as it would violate the pod's disruption budget. The disruption budget ${budget.metadata.name} needs ${minAvailable} healthy pods and has ${healthy} currently`;
  return { is: 'blocked', message };
}

function covers(budget: KubeObject, { metadata }: KubeObject): boolean {
  const { selector } = budget.spec as BudgetSpec;
  return selector !== undefined && selects(selector, metadata.labels ?? {});
}

function drop(store: KubeStore, { metadata: { name, namespace = 'default' } }: KubeObject): void {
  store.remove({ apiVersion: 'v1', kind: 'Pod', namespace, name });
}

function shapeOf(pod: KubeObject): PodShape {
  return pod as PodShape;
}

/** Whether a user's `NoExecute` taint deletes the pod. No budget prevents that. */
function isTaintedAway(pod: KubeObject, node: KubeObject): boolean {
  const { taints = [] } = (node as NodeShape).spec ?? {};
  const evicts = taints.some(({ key, effect }) => effect === 'NoExecute' && !key.startsWith('node.kubernetes.io/'));
  return evicts && (shapeOf(pod).spec?.tolerations ?? []).length === 0;
}

function isOutOfService(node: KubeObject): boolean {
  const { taints = [] } = (node as NodeShape).spec ?? {};
  return taints.some(({ key }) => key === 'node.kubernetes.io/out-of-service');
}

/** Whether the node is cordoned or tainted, so that no new pod is scheduled on it. */
function isUnschedulable(node: KubeObject): boolean {
  const { unschedulable = false, taints = [] } = (node as NodeShape).spec ?? {};
  return unschedulable || taints.some(({ effect }) => effect !== 'PreferNoSchedule');
}
