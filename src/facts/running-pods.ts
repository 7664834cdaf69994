import pLimit from 'p-limit';
import type { KubeObject } from '../model/kube-object.ts';
import type { NodeSelectorTerm, PodSpec, Requester, Toleration } from '../model/kube-shapes.ts';
import { readQuantity } from '../model/quantity.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { AT_A_TIME } from './kube-applied.ts';
import { podFact } from './kube-pods.ts';
import type { KubePodFact, View } from './types.ts';
import { mustList } from './upgrade/node-pods.ts';

type Texts = Readonly<Record<string, string>>;

/** The resources whose allocatable amount depends on the kubelet's settings. */
export const RESOURCES = ['cpu', 'memory', 'ephemeral-storage', 'pods'] as const;
export type Resource = (typeof RESOURCES)[number];

/** A pod, with what it requires of its node. */
export interface RunningPod extends KubePodFact {
  nodeSelector: Texts;
  /** The terms of its required node affinity, of which one must match. */
  terms: readonly NodeSelectorTerm[] | undefined;
  tolerations: readonly Toleration[];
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
export function readRunningPods(kube: KubeApi, call: KubeCall, node: string): Promise<readonly RunningPod[]> {
  return mustList(kube, call, { apiVersion: 'v1', kind: 'Pod' }, { fields: `spec.nodeName=${node}` }, (object) =>
    [runningPod(object)].filter(({ ended, endsBy }) => !ended && endsBy === null),
  );
}

export function runningPod(object: KubeObject): RunningPod {
  const spec = (object.spec ?? {}) as PodSpec;
  return {
    ...podFact(object),
    nodeSelector: spec.nodeSelector ?? {},
    terms: spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms,
    tolerations: spec.tolerations ?? [],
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
