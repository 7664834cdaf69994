import { podTrust } from '../../desired/company-ca.ts';
import { replacedAt, rotates } from '../../desired/key-rotation.ts';
import type { KubeTrustFact } from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import type { KubeRef } from '../../ports/kube-api.ts';
import { liveCluster } from '../cluster-view.ts';
import { historyOf, namesOf } from '../history.ts';
import { markOn } from './key-files.ts';

/** The changes that the cluster's objects still need in the current pass of a key rotation. */
export interface TrustLacks {
  /** Whether the ca.crt that pods get is wrong in any namespace. It must contain exactly the CAs for the current pass of the key rotation. */
  pods: boolean;
  /** Whether the CA bundle for extension API servers lacks a CA (`few`), or still has a dropped one (`many`). API servers only ever add CAs to that bundle. */
  extensions: 'few' | 'many' | null;
  /** The workloads of kubeadm and of the pod network whose pods have to restart. */
  workloads: readonly KubeRef[];
  /** The Secrets whose tokens no longer work. */
  tokens: readonly KubeRef[];
}

const NOTHING: TrustLacks = { pods: false, extensions: null, workloads: [], tokens: [] };

/**
 * Returns the changes that the cluster's objects still need in a key rotation. Returns null when the objects have not been read, as in the plan for the
 * rotation's first pass.
 */
export function trustLacks(view: View): TrustLacks | null {
  const { desired } = view;
  const { keyRotation } = desired;
  if (keyRotation === undefined) return NOTHING;
  const trust = liveCluster(view)?.trust;
  if (trust === undefined) return null;
  return {
    pods: rotates(desired, 'kubernetes-ca') && trust.ofPods.some((cas) => cas !== podTrust(desired)),
    extensions: extensionsLack(view, trust),
    workloads: trust.workloads
      .filter(({ restartedFor }) => !restartedFor.startsWith(restartMark(view) ?? ''))
      .map(({ ref }) => ref),
    tokens: keyRotation.pass === 'drop' ? trust.oldTokens : [],
  };
}

/**
 * Returns the annotation value that marks a workload's pods as restarted for this rotation; null if no restart is needed. The pods restart once, to trust both
 * CAs. If the old CA was stolen, they restart a second time to stop trusting it, because the thief could impersonate an API server.
 */
export function restartMark({ desired }: View): string | null {
  const { keyRotation } = desired;
  if (keyRotation === undefined || keyRotation.back === true || !rotates(desired, 'kubernetes-ca')) return null;
  const { begunAt, pass, cross } = keyRotation;
  return pass === 'drop' && cross === undefined ? `${begunAt} alone` : begunAt;
}

/** Returns the annotation that marks a workload's pods as restarted since the service account signing key changed; null in passes without such a restart. */
export function tokenMark({ desired }: View): string | null {
  const { keyRotation } = desired;
  if (keyRotation?.pass !== 'issue' || !rotates(desired, 'service-account')) return null;
  return `${keyRotation.begunAt} ${keyRotation.back === true ? 'back' : 'tokens'}`;
}

/**
 * Returns the workloads of the pod network and of add-ons that may still use a token from the previous signing key. kube-proxy and CoreDNS are left out,
 * because they reload their tokens.
 */
export function tokenHolders(view: View): readonly KubeRef[] {
  const mark = tokenMark(view);
  const isOfKubeadm = ({ namespace, name }: KubeRef): boolean =>
    namespace === 'kube-system' && ['kube-proxy', 'coredns'].includes(name);
  return (liveCluster(view)?.trust?.workloads ?? []).flatMap(({ ref, restartedFor }) =>
    mark === null || restartedFor === mark || isOfKubeadm(ref) ? [] : [ref],
  );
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
 * Whether cluster-info gives outdated CAs to joining machines. Restoring a backup from before a rotation puts the old CA back there. The ConfigMap of a cluster
 * that has always had the same CA is left alone.
 */
export function isClusterInfoOld(view: View): boolean {
  const { desired } = view;
  const present = liveCluster(view)?.joinAuthorities;
  if (present === undefined || present === desired.clusterKeys.get('kubernetes-ca')) return false;
  return lastRotationOf(view) !== null || desired.keyRotation !== undefined;
}

/**
 * Returns the start time of the last finished rotation of Kubernetes' keys; null if there was none. The vault's history records this time, but older versions
 * of keelson kept no history. So the time is also read from the CAs' common names, which contain a timestamp, and from the rotation marker files on the control
 * planes.
 */
export function lastRotationOf(view: View): string | null {
  const { desired } = view;
  const times = [
    ...historyOf(view).rotations.flatMap(({ begunAt, to }) => (namesOf(to).includes('etcd-ca') ? [] : [begunAt])),
    ...[...desired.controlPlanes.keys()].flatMap((on) => markOn(view, on)?.begunAt ?? []),
    replacedAt(desired, 'kubernetes-ca'),
    replacedAt(desired, 'front-proxy-ca'),
  ];
  return (
    times
      .filter((time) => time !== '' && time !== desired.keyRotation?.begunAt)
      .toSorted()
      .at(-1) ?? null
  );
}
