import pLimit from 'p-limit';
import type { KubeObject } from '../model/kube-object.ts';
import type { PodSpec, Requester } from '../model/kube-shapes.ts';
import { readQuantity } from '../model/quantity.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { textAt } from '../render/fields.ts';
import { AT_A_TIME } from './kube-applied.ts';
import { podFact } from './kube-pods.ts';
import { claimsOf, type Demands, demandsOf, termsOfVolume } from './pod-demands.ts';
import type { KubePodFact, View } from './types.ts';
import { mustGet, mustList } from './upgrade/node-pods.ts';

/** The resources whose allocatable amount depends on the kubelet's settings. */
export const RESOURCES = ['cpu', 'memory', 'ephemeral-storage', 'pods'] as const;
export type Resource = (typeof RESOURCES)[number];

/** A pod, with what it requires of its node. */
export interface RunningPod extends KubePodFact, Demands {
  requests: ReadonlyMap<Resource, number>;
  sysctls: readonly string[];
}

/** Adds the pods of these nodes to the view. Returns the same view if they have none. Rejects only when the signal is aborted. */
export async function withRunningPods(
  view: View,
  nodes: readonly string[],
  api: KubeApi,
  signal: AbortSignal,
): Promise<View> {
  const { kube } = view.facts;
  if (kube.is !== 'known' || kube.value.cluster === null) return view;
  const { cluster } = kube.value;
  const read = await pLimit(AT_A_TIME).map(nodes, async (node) => {
    const pods = await readRunningPods(api, { on: cluster.through, signal }, node).catch(() => null);
    signal.throwIfAborted();
    return [node, pods] as const;
  });
  if (read.every(([, pods]) => pods?.length === 0)) return view;
  const value = { ...kube.value, cluster: { ...cluster, running: new Map(read) } };
  return { ...view, facts: { ...view.facts, kube: { ...kube, value } } };
}

/** Returns the pods of a node that have neither ended nor been deleted. */
export async function readRunningPods(kube: KubeApi, call: KubeCall, node: string): Promise<readonly RunningPod[]> {
  const [kind, selection] = [{ apiVersion: 'v1', kind: 'Pod' }, { fields: `spec.nodeName=${node}` }];
  const found = await mustList(kube, call, kind, selection, (object) => {
    const pod = runningPod(object);
    return !pod.ended && pod.endsBy === null ? [{ pod, claims: claimsOf(object) }] : [];
  });
  return pLimit(AT_A_TIME).map(found, async ({ pod, claims }) => {
    const terms = await Promise.all(claims.map((claim) => termsOfClaim(kube, call, pod.namespace, claim)));
    return { ...pod, volumeTerms: terms.filter((one) => one !== undefined) };
  });
}

async function termsOfClaim(kube: KubeApi, call: KubeCall, namespace: string, name: string) {
  const claim = await mustGet(kube, call, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name });
  const bound = textAt(claim, ['spec', 'volumeName']);
  if (bound === undefined) return undefined;
  const volume = await mustGet(kube, call, { apiVersion: 'v1', kind: 'PersistentVolume', name: bound });
  return termsOfVolume(volume);
}

export function runningPod(object: KubeObject): RunningPod {
  const spec = (object.spec ?? {}) as PodSpec;
  return {
    ...podFact(object),
    ...demandsOf(object),
    requests: new Map(RESOURCES.map((name) => [name, name === 'pods' ? 1 : requestOf(spec, name)])),
    sysctls: spec.securityContext?.sysctls?.map(({ name }) => name) ?? [],
  };
}

/** See https://kubernetes.io/docs/concepts/workloads/pods/sidecar-containers/#resource-sharing-within-containers */
function requestOf(spec: PodSpec, name: Resource): number {
  const of = ({ resources }: Requester): number => readQuantity(resources?.requests?.[name] ?? '0');
  let [sidecars, peak] = [0, 0];
  for (const container of spec.initContainers ?? []) {
    peak = Math.max(peak, sidecars + of(container));
    if (container.restartPolicy === 'Always') sidecars += of(container);
  }
  const running = (spec.containers ?? []).reduce((sum, container) => sum + of(container), sidecars);
  return Math.max(of(spec), running, peak) + readQuantity(spec.overhead?.[name] ?? '0');
}
