import { serviceAddresses } from '../../desired/service-addresses.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import { DNS } from '../../facts/kube-dns.ts';
import type { Installed, KubeInstalledFact } from '../../facts/kube-installed.ts';
import type { View } from '../../facts/types.ts';
import { parseVersion } from '../../model/version.ts';
import type { KubeRef } from '../../ports/kube-api.ts';
import { settingIn } from '../../render/cluster-configuration.ts';
import { ADMINS, bindsKubeletClient, JOIN_RBAC, KUBELET_CLIENT } from '../../render/kubeadm-rbac.ts';
import { isAdopted } from '../adoption/adopted.ts';
import { liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { factIfKnown } from '../fact.ts';

export interface LostObject {
  of: Installed;
  ref: KubeRef;
  /** Set if the Deployment exists, but has no replicas. */
  isScaledDown?: true;
}

/** Returns the objects of `kubeadm init` that a complete cluster has lost, and that `apply` puts back. */
export function lostObjects(view: View): readonly LostObject[] {
  return missingObjects(view).filter((lost) => isWanted(view, lost));
}

/** Returns the missing objects of `kubeadm init` that nobody else manages. Some may have been deleted on purpose. */
export function missingObjects(view: View): readonly LostObject[] {
  const cluster = liveCluster(view);
  const installed = cluster?.installed;
  if (installed === undefined || appliedInventory(view) === undefined) return [];
  const scaled: LostObject[] = cluster?.dns?.replicas === 0 ? [{ of: 'coredns', ref: DNS, isScaledDown: true }] : [];
  return [...installed.absent, ...scaled].filter(({ of }) => !isOfOthers(view, installed, of));
}

export function isForJoins({ ref }: LostObject): boolean {
  return JOIN_RBAC.some(({ metadata }) => metadata.name === ref.name);
}

export function isProxy({ of, ref }: LostObject): boolean {
  return of === 'kube-proxy' && ref.kind === 'DaemonSet';
}

/** Returns what it means to put back an object that may have been deleted on purpose; null if that is safe. */
export function effectOf(view: View, lost: LostObject): string | null {
  if (lost.ref.name === ADMINS)
    return 'admin.conf and kubeconfigs from keelson 0.3.0 or older get all their permissions back, also leaked copies';
  if (isForJoins(lost))
    return 'anonymous users may read cluster-info, and bootstrap tokens get node certificates, also after the join';
  return isProxy(lost) && !view.desired.podNetwork.isFlannel
    ? 'kube-proxy starts on every node, and writes its rules beside those of the pod network'
    : null;
}

function isWanted(view: View, lost: LostObject): boolean {
  if (lost.of === 'kube-proxy') return needsProxy(view) || !missingObjects(view).some(isProxy);
  // The owner of an adopted cluster may have removed objects on purpose, before the adoption or after it.
  if (isAdopted(view)) return lost.of === 'coredns' && liveCluster(view)?.installed?.hadDns === true;
  if (isForJoins(lost)) return someoneJoins(view);
  return lost.ref.name !== KUBELET_CLIENT || allBindKubeletClient(view);
}

/** Whether Services are known to need kube-proxy. Cilium and Calico can replace it, and flannel, Canal and Weave Net cannot. */
function needsProxy(view: View): boolean {
  const { config, podNetwork } = view.desired;
  if (podNetwork.isFlannel || config.spec.network.withoutKubeProxy === false) return true;
  return liveCluster(view)?.workloads.some(({ name }) => /^(?:kube-flannel|canal$|weave-net$)/.test(name)) === true;
}

function someoneJoins(view: View): boolean {
  return view.desired.nodes.some(({ host, name }) => {
    const node = factIfKnown(view.facts, host, 'node');
    return node !== undefined && (node?.kubeletConfigured !== true || liveNodeNamed(view, name) === undefined);
  });
}

function allBindKubeletClient({ facts: { kube } }: View): boolean {
  const servers = kube.is === 'known' ? [...kube.value.servers.values()] : [];
  const versions = servers.flatMap((one) => (one.is === 'ok' && parseVersion(one.version) ? [one.version] : []));
  return versions.length > 0 && versions.every(bindsKubeletClient);
}

export function nameOfObject({ kind, namespace, name }: KubeRef): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

function isOfOthers(view: View, { ofOthers }: KubeInstalledFact, of: Installed): boolean {
  if (of === 'kubeadm') return false;
  const { network, upgrade } = view.desired.config.spec;
  const field = of === 'coredns' ? 'dns' : 'proxy';
  if (ofOthers.includes(of) || settingIn(liveCluster(view)?.kubeadmConfig ?? '', [field, 'disabled']) === true)
    return true;
  return of === 'coredns' ? upgrade?.skipCoreDNS === true || asksOtherDns(view) : network.withoutKubeProxy === true;
}

/** Whether pods get another DNS server than CoreDNS. A link-local address is that of a cache, which asks CoreDNS. */
function asksOtherDns({ desired: { config } }: View): boolean {
  const { clusterDNS } = config.spec.kubelet;
  const isCoreDns = (one: unknown) => one === serviceAddresses(config).dns || String(one).startsWith('169.254.');
  return Array.isArray(clusterDNS) && clusterDNS.length > 0 && !clusterDNS.some(isCoreDns);
}
