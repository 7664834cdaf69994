import type { KubeObject } from '../model/kube-object.ts';
import type { NodeSelectorTerm, PodSpec, Toleration } from '../model/kube-shapes.ts';
import { at, textAt } from '../render/fields.ts';

/** The labels that a pod requires of its node, and the taints that it tolerates. */
export interface Demands {
  nodeSelector: Readonly<Record<string, string>>;
  /** The terms of its required node affinity, of which one must match. */
  terms: readonly NodeSelectorTerm[] | undefined;
  /** The terms of each bound volume that has a node affinity. */
  volumeTerms?: readonly (readonly NodeSelectorTerm[])[];
  tolerations: readonly Toleration[];
}

export function demandsOf({ spec }: KubeObject): Demands {
  const { nodeSelector = {}, affinity, tolerations = [] } = (spec ?? {}) as PodSpec;
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return { nodeSelector, terms, tolerations };
}

export function claimsOf({ spec }: KubeObject): readonly string[] {
  const { volumes = [] } = (spec ?? {}) as PodSpec;
  return volumes.flatMap((volume) => textAt(volume, ['persistentVolumeClaim', 'claimName']) ?? []);
}

export function termsOfVolume(volume: KubeObject | null): Demands['terms'] {
  return at(volume, ['spec', 'nodeAffinity', 'required', 'nodeSelectorTerms']) as Demands['terms'];
}
