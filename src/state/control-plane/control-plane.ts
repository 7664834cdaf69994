import { staticPodComponents } from '../../desired/components.ts';
import type { NodeFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { kubeadmBegan, wasEverComplete } from '../cluster-complete.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { factIfKnown, factOf } from '../fact.ts';
import { isKnownMachine } from '../nodes/known-machine.ts';
import { trustsOurs } from '../nodes/node-remains.ts';

export const CONTROL_PLANE_LABEL = 'node-role.kubernetes.io/control-plane';

/**
 * Whether kubeadm has finished making the machine a control plane. The result can be true although one of kubeadm's files is missing: that file must have been
 * deleted after kubeadm finished. While no API server answers, the result is based only on the machine's files.
 */
export function isControlPlane(view: View, on: HostId): boolean {
  if (!wasEverComplete(view)) return hasOutlivedEtcd(view, on);
  const state = factOf(view, on, 'node');
  if (state === null || !state.kubeletConfigured || state.kubeadmPids.length > 0) return false;
  const begun = staticPodComponents.some((name) => state.manifests.has(name));
  const cluster = liveCluster(view);
  if (cluster === null) {
    const alone = view.desired.controlPlanes.size === 1 && state.kubeconfigs.has('admin');
    return begun || alone || isKnownMachine(view, on);
  }
  return isMarked(view, on) && !isBootstrapping(state) && (begun || state.kubeconfigs.has('kubelet'));
}

/**
 * Whether a join has ended before the kubelet got its certificate. The bootstrap token is gone by then, so the join must be repeated. Without this check, a
 * rejoining control plane would look complete, because its old Node has the control plane label.
 */
export function isBootstrapping({ kubeconfigs, kubeletCertificate, kubeadmPids }: NodeFact): boolean {
  return kubeconfigs.has('bootstrap-kubelet') && !kubeletCertificate && kubeadmPids.length === 0;
}

/** Whether the control plane has survived the loss of its external etcd, which a restore now rebuilds. Its API server may still list the lost members. */
export function hasOutlivedEtcd(view: View, on: HostId): boolean {
  const { cluster, config } = view.desired;
  if (cluster.seed === null || config.spec.etcd.topology !== 'external') return false;
  const state = factOf(view, on, 'node');
  if (state === null || !state.kubeletCertificate || state.kubeadmPids.length > 0) return false;
  return staticPodComponents.every((name) => state.manifests.has(name)) && trustsOurs(view, on);
}

/**
 * Whether the node has, or once had, the control plane label, which kubeadm sets in one of its last phases. A machine that was part of the last finished apply
 * counts as labelled, even if somebody has removed the label since.
 */
export function isMarked(view: View, on: HostId): boolean {
  return hasMark(view, on) || isKnownMachine(view, on);
}

/** Whether somebody has removed the node's control plane label, or has deleted the whole Node. */
export function lostMark(view: View, on: HostId): boolean {
  return !hasMark(view, on) && isKnownMachine(view, on);
}

function hasMark(view: View, on: HostId): boolean {
  return liveNodeNamed(view, desiredNode(view, on).name)?.labels[CONTROL_PLANE_LABEL] !== undefined;
}

/**
 * Whether a control plane has been wiped, for example by a manual `kubeadm reset`. Such a machine has no etcd data, and no configured kubelet that could start
 * an etcd member.
 */
export function wasCleared(view: View, host: HostId): boolean {
  const { node, etcdData } = view.facts.hosts.get(host) ?? {};
  if (!view.desired.controlPlanes.has(host) || node?.is !== 'known' || etcdData?.is !== 'known') return false;
  const { is, kept = [], restored = [] } = etcdData.value;
  return isBare(node.value) && is !== 'data' && kept.length + restored.length === 0;
}

/**
 * Whether the cluster has lost all its control planes, while its external etcd still has all data. A new `kubeadm init` then continues the same cluster. A
 * control plane that cluster.yaml no longer lists counts as lost only if its machine was replaced. Otherwise it may just be unreachable, and still serve
 * requests.
 */
export function lacksControlPlanes(view: View): boolean {
  return hasNoServer(view) && formerServers(view).length === 0;
}

/**
 * Whether a cluster with an external etcd was created earlier, but has only new control planes now. No control plane in cluster.yaml has ever run an API
 * server.
 */
export function hasNoServer(view: View): boolean {
  const { config, controlPlanes } = view.desired;
  if (config.spec.etcd.topology !== 'external' || !wasEverComplete(view) || liveCluster(view) !== null) return false;
  return [...controlPlanes.keys()].every((host) => {
    const node = factIfKnown(view.facts, host, 'node');
    // kubeadm configures the kubelet last. So a machine with an interrupted `kubeadm init` still counts as new, and the init is continued.
    return node !== undefined && node?.kubeletConfigured !== true;
  });
}

/** Returns the control planes that cluster.yaml no longer lists, and whose machines were neither replaced nor reset. */
export function formerServers({ desired, facts }: View): readonly HostId[] {
  const isReset = (host: HostId): boolean => {
    const node = factIfKnown(facts, host, 'node');
    return node !== undefined && isBare(node);
  };
  return desired.leaving.flatMap(({ host, role, replaced }) =>
    role === 'control-plane' && !replaced && !isReset(host) ? [host] : [],
  );
}

function isBare(node: NodeFact | null): boolean {
  return node === null || !(node.kubeletConfigured || kubeadmBegan(node));
}
