import type { KubeObject } from '../../model/kube-object.ts';
import type { PodShape, PodSpec } from '../../model/kube-shapes.ts';
import type { LabelSelector } from '../../model/label-selector.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listFacts } from '../../ports/kube-list.ts';
import { textAt } from '../../render/fields.ts';
import { podFact } from '../kube-pods.ts';
import { claimsOf, demandsOf, termsOfVolume } from '../pod-demands.ts';
import type { PlacedPod, PodBudget, Workloads } from './types.ts';
import { type Unread, unread } from './unread.ts';
import { readWebhooks } from './webhooks.ts';

/** Reads the pods that have not ended, and the disruption budgets and webhooks that can block a drain. */
export async function readWorkloads(kube: KubeApi, call: KubeCall): Promise<Workloads | Unread> {
  const list = <T>(apiVersion: string, kind: string, factsOf: (object: KubeObject) => readonly T[]) =>
    listFacts(kube, call, { apiVersion, kind }, {}, factsOf);
  const [pods, budgets, namespaces, webhooks] = await Promise.all([
    list('v1', 'Pod', (object) =>
      placedPod(object).map((pod) => ({ pod, demands: demandsOf(object), claims: claimsOf(object) })),
    ),
    list('policy/v1', 'PodDisruptionBudget', (object) => [podBudget(object)]),
    list('v1', 'Namespace', ({ metadata }) => [[metadata.name, metadata.labels ?? {}] as const]),
    readWebhooks(kube, call),
  ]);
  if (pods.is !== 'ok') return unread(call, 'the pods', pods);
  if (budgets.is !== 'ok') return unread(call, 'the PodDisruptionBudgets', budgets);
  if (namespaces.is !== 'ok') return unread(call, 'the namespaces', namespaces);
  if ('unread' in webhooks) return webhooks;
  const hasClaims = pods.objects.some(({ claims }) => claims.length > 0);
  const volumes = hasClaims ? await list('v1', 'PersistentVolume', boundTerms) : ({ is: 'ok', objects: [] } as const);
  if (volumes.is !== 'ok') return unread(call, 'the PersistentVolumes', volumes);
  const terms = new Map(volumes.objects);
  const placed = pods.objects.map(({ pod, demands, claims }) => {
    const volumeTerms = claims
      .map((claim) => terms.get(`${pod.namespace}/${claim}`))
      .filter((one) => one !== undefined);
    return { ...pod, demands: { ...demands, volumeTerms } };
  });
  return { pods: placed, budgets: budgets.objects, webhooks, namespaces: new Map(namespaces.objects) };
}

/** Returns the node affinity of a PersistentVolume, with the name of its claim. */
function boundTerms(volume: KubeObject) {
  const claim = ['namespace', 'name'].map((field) => textAt(volume, ['spec', 'claimRef', field])).join('/');
  return textAt(volume, ['status', 'phase']) === 'Released' ? [] : [[claim, termsOfVolume(volume)] as const];
}

/** Returns the pod's facts as a list with one entry. The list is empty if the pod has ended, or is not scheduled yet. */
export function placedPod(object: KubeObject): PlacedPod[] {
  const { spec = {}, status = {} } = object as PodShape;
  const fact = podFact(object);
  if (spec.nodeName === undefined || fact.ended) return [];
  const ready = status.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
  const hasEmptyDir = spec.volumes?.some(({ emptyDir }) => emptyDir !== undefined) === true;
  const { labels = {} } = object.metadata;
  const runs = status.phase === 'Running';
  const controller = object.metadata.ownerReferences?.find((owner) => owner.controller === true);
  const pod: PlacedPod = { ...fact, node: spec.nodeName, labels, runs, ready, hasEmptyDir };
  if (controller !== undefined) {
    const { apiVersion, kind, name, uid } = controller;
    pod.owner = { apiVersion, kind, namespace: fact.namespace, name, uid };
  }
  if (mayBePinned(spec)) pod.mayBePinned = true;
  if ((spec.restartPolicy ?? 'Always') !== 'Always') pod.completes = true;
  return [pod];
}

/** Whether the pod may be tied to its node. A PVC's volume may exist only there. Host ports, anti-affinity and spread constraints may rule out other nodes. */
function mayBePinned(spec: PodSpec): boolean {
  const { volumes = [], containers = [], affinity, topologySpreadConstraints: spreads = [] } = spec;
  return (
    volumes.some(({ persistentVolumeClaim }) => persistentVolumeClaim !== undefined) ||
    containers.some(({ ports = [] }) => ports.some(({ hostPort }) => hostPort !== undefined)) ||
    (affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []).length > 0 ||
    spreads.some((one) => one.topologyKey === 'kubernetes.io/hostname' && one.whenUnsatisfiable === 'DoNotSchedule')
  );
}

type BudgetShape = KubeObject & {
  spec?: { selector?: LabelSelector; unhealthyPodEvictionPolicy?: string };
  status?: { disruptionsAllowed?: number; expectedPods?: number; desiredHealthy?: number };
};

export function podBudget(object: KubeObject): PodBudget {
  const { metadata, spec = {}, status = {} } = object as BudgetShape;
  return {
    namespace: metadata.namespace ?? 'default',
    name: metadata.name,
    selector: spec.selector ?? null,
    disruptionsAllowed: status.disruptionsAllowed ?? 0,
    expectedPods: status.expectedPods ?? 0,
    desiredHealthy: status.desiredHealthy ?? 0,
    letsUnreadyGo: spec.unhealthyPodEvictionPolicy === 'AlwaysAllow',
    ...(metadata.ownerReferences?.some(({ controller }) => controller === true) === true ? { isManaged: true } : {}),
  };
}
