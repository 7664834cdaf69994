import { ciliumNeedsProxy } from '../../../config/fields/cni-api-address.ts';
import { identityOf } from '../../../config/fields/kube-manifests.ts';
import { componentManifests } from '../../../desired/components.ts';
import { API_SERVER_PORT, KUBEADM_IMAGES, kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';
import { serviceAddresses } from '../../../desired/service-addresses.ts';
import { ownManifests } from '../../../desired/setting-mistakes.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, finding, refusal } from '../../../model/finding.ts';
import { settingIn } from '../../../render/cluster-configuration.ts';
import { type FieldPath, sameValue } from '../../../render/fields.ts';
import { manifestCommand } from '../../../render/manifest.ts';
import { hasOtherRuntime, isAdopted } from '../../../state/adoption/adopted.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { lastApplied, possiblyApplied } from '../../../state/last-applied.ts';
import { networkChange } from '../../../state/network/network-change.ts';
import { isMarked } from '../../../state/owner.ts';
import { withRunningSettings } from '../../../state/running-settings.ts';
import { computedByKubeadm } from '../../../steps/kubernetes/kubelet/kubelet-config.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses changed node settings that no step can apply to an existing cluster. Otherwise keelson would ignore them silently. */
export const settingChanges: PlanRefusal = (view) => {
  if (view.desired.nodes.length === 0) return [];
  return [
    ...ofKubeadm(view),
    ...ofKubelets(view),
    ...apiServerPort(view),
    ...balancerKind(view),
    ...recorded(view),
    ...ofKubeadmsOwn(view),
    ...kubeProxyGone(view),
    ...replacementKept(view),
  ];
};

/** Compares cluster.yaml with the ClusterConfiguration that kubeadm stores in the cluster. */
function ofKubeadm(view: View): Finding[] {
  const { desired, facts } = view;
  const text = facts.kube.is === 'known' ? (facts.kube.value.cluster?.kubeadmConfig ?? null) : null;
  if (text === null) return [];
  const { imageRepository = KUBEADM_IMAGES, etcd } = kubeadmClusterOf(desired.config);
  // etcd's SANs are not compared for an adopted cluster, because its certificates may have SANs that were never in the kubeadm-config ConfigMap.
  const names = etcd.is === 'local' && desired.cluster.adoptedAt === undefined ? etcd : null;
  const fields: readonly { path: FieldPath; wanted: unknown; none: unknown; where: string }[] = [
    { path: ['imageRepository'], wanted: imageRepository, none: KUBEADM_IMAGES, where: 'controlPlane.imageRepository' },
    ...(names === null
      ? []
      : (['serverCertSANs', 'peerCertSANs'] as const).map((name) => ({
          path: ['etcd', 'local', name],
          wanted: names[name],
          none: [],
          where: `etcd.${name}`,
        }))),
  ];
  return fields.flatMap(({ path, wanted, none, where }) => {
    const told = settingIn(withRunningSettings(view, text), path) ?? none;
    return sameValue(told, wanted) ? [] : [changed(where, told, wanted)];
  });
}

function ofKubelets(view: View): Finding[] {
  const { desired, facts } = view;
  const wanted = desired.config.spec.runtime.cgroupDriver;
  if (wanted === undefined) return [];
  const stored = liveCluster(view)?.kubeletConfig ?? null;
  // A restore often finds no API server. The nodes of a finished cluster have copies of the ConfigMap.
  const nodes = lastApplied(view) === null ? [] : desired.nodes;
  const texts =
    stored === null
      ? nodes.flatMap(({ host }) => factIfKnown(facts, host, 'files')?.text.get(paths.nodeKubeletConfig) ?? [])
      : [stored];
  const told = texts.flatMap((text) => settingIn(text, ['cgroupDriver']) ?? []);
  return told.length === 0 || told.includes(wanted) ? [] : [changed('runtime.cgroupDriver', told[0], wanted)];
}

/** Refuses to change the port of the API servers, because the port is in kubeconfigs on all machines. */
function apiServerPort({ desired, facts }: View): Finding[] {
  const wanted = desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  for (const host of desired.controlPlanes.keys()) {
    const text = factIfKnown(facts, host, 'files')?.text.get(componentManifests['kube-apiserver']);
    const flag = manifestCommand(text ?? '').findLast((argument) => argument.startsWith('--secure-port='));
    const told = Number(flag?.slice('--secure-port='.length) ?? wanted);
    if (told !== wanted) return [changed('controlPlane.apiServerPort', told, wanted)];
  }
  return [];
}

const balancers = [
  { kind: 'haproxy-keepalived', path: paths.haproxyConfig },
  { kind: 'haproxy-keepalived', path: paths.keepalivedConfig },
  { kind: 'kube-vip', path: paths.kubeVipManifest },
];

/** Refuses to change the kind of load balancer: the old load balancer would keep running and hold the virtual IP, and keelson would no longer maintain it. The change to a local one removes the old one at its end. */
function balancerKind({ desired, facts }: View): Finding[] {
  if (desired.localBalancer !== null) return [];
  const wanted = desired.loadBalancer?.kind ?? 'external';
  for (const host of desired.controlPlanes.keys()) {
    const files = factIfKnown(facts, host, 'files');
    if (files === undefined) continue;
    const other = balancers.find(({ kind, path }) => kind !== wanted && isMarked(files, path));
    if (other === undefined) continue;
    const action =
      'Restore the old value. Or first change to loadBalancer: { kind: local }, which removes the old load balancer: the guide load-balancers.md shows how.';
    return [{ ...changed('controlPlane.loadBalancer.kind', other.kind, wanted), action }];
  }
  return [];
}

/** Compares cluster.yaml with the last applied settings in the vault. This covers settings that cannot be read from any machine. */
function recorded(view: View): Finding[] {
  const told = lastApplied(view);
  if (told === null) return [];
  const found: Finding[] = [];
  // keelson neither removes a pod network that the user manages, nor leaves the cluster without one.
  const cni = networkChange(view);
  if (cni !== null && [cni.from, cni.to].includes('none')) found.push(changed('network.cni.kind', cni.from, cni.to));
  // The CRI socket may change in one case: the owner of an adopted cluster has moved all nodes to containerd. That move unblocks operations such as upgrades.
  const hasMoved =
    isAdopted(view) &&
    !told.criSocket.includes('containerd') &&
    view.desired.criSocket.includes('containerd') &&
    !view.desired.machines.some(({ id }) => hasOtherRuntime(view, id));
  if (told.criSocket !== view.desired.criSocket && !hasMoved)
    found.push(changed('runtime.criSocket', told.criSocket, view.desired.criSocket));
  return found;
}

/**
 * Refuses the removal of `clusterDNS` or `resolvConf` from `spec.kubelet`. kubeadm computes their defaults, and keelson cannot restore those. So the kubelets
 * would keep the removed value.
 */
function ofKubeadmsOwn(view: View): Finding[] {
  const text = view.facts.kube.is === 'known' ? (view.facts.kube.value.cluster?.kubeletConfig ?? '') : '';
  const [before, perhaps] = [lastApplied(view)?.kubelet ?? {}, possiblyApplied(view).kubelet];
  return [...computedByKubeadm].flatMap((name) => {
    const value = perhaps[name];
    if (value === undefined || view.desired.config.spec.kubelet[name] !== undefined) return [];
    const isTold = before[name] !== undefined || sameValue(settingIn(text, [name]), value);
    const computed = name === 'clusterDNS' ? [serviceAddresses(view.desired.config).dns] : undefined;
    if (!isTold || (sameValue(value, computed) && sameValue(before[name] ?? value, computed))) return [];
    const message = `cluster.yaml no longer sets spec.kubelet.${name}, but the kubelets would keep ${worded(before[name] ?? value)}, because keelson cannot restore kubeadm’s default`;
    const action =
      computed === undefined
        ? 'Put the field back into cluster.yaml, and set it to the resolv.conf file that the kubelets should read.'
        : `Put the field back into cluster.yaml. Set it to [${computed.join()}], the address of the Service kube-dns, and run keelson apply. After that, you can remove the field.`;
    return [finding('change.setting', 'error', message, { action })];
  });
}

function changed(where: string, told: unknown, wanted: unknown): Finding {
  const message = `this cluster was made with ${worded(told)} for spec.${where}; cluster.yaml says ${worded(wanted)}`;
  return refusal('change.setting', message);
}

function worded(value: unknown): string {
  if (Array.isArray(value) && value.length === 0) return 'nothing';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Refuses `withoutKubeProxy` while kube-proxy runs. The user has to delete kube-proxy, because only the user knows whether the pod network can replace it. */
function kubeProxyGone({ desired, facts }: View): Finding[] {
  const running = facts.kube.is === 'known' ? (facts.kube.value.cluster?.kubeProxy ?? null) : null;
  if (desired.config.spec.network.withoutKubeProxy !== true || running === null) return [];
  const message = 'spec.network.withoutKubeProxy is set, but this cluster has a kube-proxy';
  const action =
    'If your pod network forwards connections to Services itself, run kubectl -n kube-system delete daemonset,configmap kube-proxy. Otherwise remove the field.';
  return [finding('change.setting', 'error', message, { action })];
}

/**
 * Refuses an edit after which Cilium no longer replaces the missing kube-proxy. The vault has no record of the files of the last apply, so the cluster's objects
 * show whether the mistake is new.
 */
function replacementKept(view: View): Finding[] {
  const { config, files } = view.desired;
  if (config.spec.network.withoutKubeProxy !== true) return [];
  const wanted = ownManifests(config, files);
  const where = ciliumNeedsProxy(wanted);
  if (where === null) return [];
  const { changes, releases } = liveCluster(view) ?? {};
  const ofCharts = [...(releases?.values() ?? [])].flatMap(({ preview }) => preview?.changes ?? []);
  const live = new Map([...(changes?.values() ?? []), ...ofCharts].map((one) => [identityOf(one.sent), one.live]));
  const running = wanted.map((one) => ({ ...one, object: live.get(identityOf(one.object)) ?? one.object }));
  if (ciliumNeedsProxy(running) !== null) return [];
  const message = `the Cilium of ${where} would stop replacing kube-proxy, and spec.network.withoutKubeProxy is set: no Service would work`;
  const action =
    'Keep kubeProxyReplacement: true in the values of Cilium’s chart, or install kube-proxy first and remove withoutKubeProxy.';
  return [finding('change.setting', 'error', message, { action })];
}
