import { rotates } from '../desired/key-rotation.ts';
import { paths } from '../desired/paths.ts';
import type { KubeTrustFact } from '../facts/kube-trust.ts';
import type { View } from '../facts/types.ts';
import { isMap, parseJson } from '../model/fields.ts';
import { publicHalvesIn } from '../model/trusted.ts';
import type { KubeRef } from '../ports/kube-api.ts';
import { clusterOf } from './cluster-view.ts';

/** What the cluster's objects lack in the present pass of a rotation of Kubernetes' keys. */
export interface TrustLacks {
  /** Whether some namespace gives its pods other CAs. */
  pods: boolean;
  /** Whether extension API servers lack a CA (`few`), or trust one that was dropped (`many`). API servers only ever add CAs there. */
  extensions: 'few' | 'many' | null;
  /** The workloads of kubeadm and of the pod network whose pods have to restart. */
  workloads: readonly KubeRef[];
  /** The Secrets whose tokens no longer work. */
  tokens: readonly KubeRef[];
}

const NOTHING: TrustLacks = { pods: false, extensions: null, workloads: [], tokens: [] };

/** Returns what the objects lack; null when they have not been read, as in the plan of the first pass. */
export function trustLacks(view: View): TrustLacks | null {
  const { desired } = view;
  const { keyRotation, clusterKeys } = desired;
  if (keyRotation === undefined) return NOTHING;
  const trust = clusterOf(view)?.trust;
  if (trust === undefined) return null;
  const wanted = restartMark(view);
  return {
    pods: rotates(desired, 'kubernetes-ca') && trust.ofPods.some((cas) => cas !== clusterKeys.get('kubernetes-ca')),
    extensions: extensionsLack(view, trust),
    workloads: trust.workloads
      .filter(({ restartedFor }) => wanted !== null && restartedFor !== wanted)
      .map(({ ref }) => ref),
    tokens: keyRotation.pass === 'drop' ? trust.oldTokens : [],
  };
}

/**
 * Returns the annotation that says that a workload's pods have restarted for this rotation; null when they need not. They restart once, to trust both CAs. After
 * a theft they restart again, so that they do not believe a false API server.
 */
export function restartMark({ desired }: View): string | null {
  const { keyRotation } = desired;
  if (keyRotation === undefined || keyRotation.back === true || !rotates(desired, 'kubernetes-ca')) return null;
  const { begunAt, pass, cross } = keyRotation;
  return pass === 'drop' && cross === undefined ? `${begunAt} alone` : begunAt;
}

function extensionsLack({ desired }: View, { ofExtensions }: KubeTrustFact): TrustLacks['extensions'] {
  if (ofExtensions === null) return null;
  for (const name of ['kubernetes-ca', 'front-proxy-ca'] as const) {
    const other = desired.keyRotation?.others.get(name);
    if (other === undefined) continue;
    if (desired.keyRotation?.pass === 'drop' && ofExtensions.includes(other)) return 'many';
    if (publicHalvesIn(desired.clusterKeys.get(name) ?? '').some((ca) => !ofExtensions.includes(ca))) return 'few';
  }
  return null;
}

/**
 * Whether cluster-info gives other CAs to machines that join. A backup from before a rotation brings the former CA back there, too. The ConfigMap of a cluster
 * that has always had the same CA is left alone.
 */
export function isClusterInfoOld(view: View): boolean {
  const { desired } = view;
  const present = clusterOf(view)?.joinAuthorities;
  if (present === undefined || present === desired.clusterKeys.get('kubernetes-ca')) return false;
  return lastRotationOf(view) !== null || desired.keyRotation !== undefined;
}

/** Returns when the last rotation began that has reached the control planes; null if there was none. */
export function lastRotationOf({ desired, facts }: View): string | null {
  const times = [...desired.controlPlanes.keys()].flatMap((on) => {
    const files = facts.hosts.get(on)?.files;
    const mark = parseJson(files?.is === 'known' ? (files.value.text.get(paths.keyRotation) ?? '') : '');
    return isMap(mark) && typeof mark.begunAt === 'string' ? [mark.begunAt] : [];
  });
  return times.toSorted().at(-1) ?? null;
}
