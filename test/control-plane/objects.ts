import type { KubeKind, KubeMetadata, KubeObject } from '../../src/model/kube-object.ts';
import type { LabelSelector } from '../../src/model/label-selector.ts';

// Builders for small Kubernetes objects. A workload's pods have the label `app: NAME`.

type Fields = Readonly<Record<string, unknown>>;

export const POD: KubeKind = { apiVersion: 'v1', kind: 'Pod' };
export const NODE: KubeKind = { apiVersion: 'v1', kind: 'Node' };
export const BUDGET: KubeKind = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' };

export const READY = { conditions: [{ type: 'Ready', status: 'True' }] };
/** The status of a running pod that fails its readiness probe. */
export const UNREADY = { conditions: [{ type: 'Ready', status: 'False' }] };
/** A patch for a pod template. KWOK starts its pods, but they do not become ready. */
export const NEVER_READY = { metadata: { annotations: { 'test/ready': 'False' } } };

export interface Budget extends KubeObject {
  spec: { selector?: LabelSelector };
  status: { observedGeneration?: number; currentHealthy: number; disruptedPods?: object };
}

export interface Pod extends KubeObject {
  spec: { nodeName?: string };
  status: { phase: string; conditions?: readonly { type: string; status: string }[] };
}

/** Whether a Service would send requests to the pod. */
export function serves({ metadata, status }: Pod): boolean {
  const isReady = status.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
  return isReady && metadata.deletionTimestamp === undefined;
}

export function node(name: string, labels: KubeMetadata['labels'] = {}): KubeObject {
  const annotations = { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' };
  return { ...NODE, metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels }, annotations } };
}

function template(app: string, spec: Fields) {
  return { metadata: { labels: { app } }, spec: { containers: [{ name: 'c', image: 'none' }], ...spec } };
}

/** Returns a pod without a controller. */
export function pod(name: string, spec: Fields = {}): KubeObject {
  const made = template(name, spec);
  return { ...POD, ...made, metadata: { name, ...made.metadata } };
}

function workload(kind: string, name: string, own: Fields, podSpec: Fields): KubeObject {
  const spec = { selector: { matchLabels: { app: name } }, template: template(name, podSpec), ...own };
  return { apiVersion: 'apps/v1', kind, metadata: { name }, spec };
}

export function deployment(name: string, replicas: number, podSpec: Fields = {}): KubeObject {
  return workload('Deployment', name, { replicas }, podSpec);
}

export function replicaSet(name: string, replicas: number, podSpec: Fields = {}): KubeObject {
  return workload('ReplicaSet', name, { replicas }, podSpec);
}

export function statefulSet(name: string, replicas: number): KubeObject {
  return workload('StatefulSet', name, { replicas }, {});
}

export function daemonSet(name: string): KubeObject {
  return workload('DaemonSet', name, {}, {});
}

export function job(name: string): KubeObject {
  const spec = { template: template(name, { restartPolicy: 'Never' }) };
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec };
}

/** Returns a budget for the pods of `app`, such as `budget('web', { maxUnavailable: 1 })`. */
export function budget(app: string, spec: Fields, name = app): KubeObject {
  return { ...BUDGET, metadata: { name }, spec: { selector: { matchLabels: { app } }, ...spec } };
}

/** Returns a volume from `source`, and the claim of the same name that is bound to it. */
export function volume(namespace: string, name: string, source: Fields): KubeObject[] {
  const volumeName = `${namespace}-${name}`;
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const size = { storage: '1Gi' };
  const spec = { ...common, capacity: size, claimRef: { namespace, name }, ...source };
  const claim = { ...common, resources: { requests: size }, volumeName };
  return [
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: volumeName }, spec },
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: claim },
  ];
}

/** Returns a StatefulSet with one pod for each node. A local volume pins each pod to its node. */
export function pinnedStatefulSet(namespace: string, name: string, nodes: readonly string[]): KubeObject[] {
  const volumes = nodes.flatMap((host, n) => {
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [host] }];
    const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
    return volume(namespace, `data-${name}-${n}`, { local: { path: '/data' }, nodeAffinity });
  });
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const own = { replicas: nodes.length, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec }] };
  return [...volumes, workload('StatefulSet', name, own, {})];
}
