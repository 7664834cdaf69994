import type { KubeObject } from '../../model/kube-object.ts';
import { minorOf } from '../../model/version.ts';
import { args, type Command, type HandlerWorld, ok, said, seconds, type Work } from './handler.ts';
import type { KubeStore } from './kube-store.ts';
import { clusterConfigurationIn, kubeletConfigurationIn } from './kubeadm-phases.ts';
import { KUBECONFIG, KUBELET_CONFIG } from './kubelet.ts';
import type { SimMachine } from './machine.ts';

const ADMIN = '/etc/kubernetes/admin.conf';

/** Runs `kubeadm upgrade apply` or `kubeadm upgrade node` without the phase `control-plane`. */
export function* runKubeadmUpgrade(m: SimMachine, c: Command, world: HandlerWorld): Work {
  const [folder = '', verb = '', ...more] = args(c);
  const [first = ''] = more;
  const isProxy = first === 'phase';
  const version = isProxy ? (more.at(-1) ?? '') : first;
  const kubeadm = m.program('kubeadm', folder);
  if (kubeadm === null) return said(127, 'sh: kubeadm: not found');
  yield 500;
  const text = m.files.get(verb === 'apply' ? ADMIN : KUBECONFIG)?.content;
  const server = /^ *server: https:\/\/(\S+)/m.exec(text ?? '')?.[1] ?? '';
  const store = text === undefined ? null : world.kube.reach(m, server);
  if (store === null)
    return said(1, `error: failed to get the config map: dial tcp ${server}: connect: connection refused`);
  if (verb === 'apply') {
    // Only the preflight phase checks versions, and it does not run when just the kube-proxy phase is requested.
    const refused = isProxy ? null : refusedUpgrade(store, kubeadm.version, version, world);
    if (refused !== null)
      return said(
        1,
        `[upgrade/version] FATAL: the --version argument is invalid due to these errors:\n\n\t- ${refused}\n`,
      );
    yield 1_000;
    if (!isProxy) {
      upload(store, version);
      upgradeDns(store, m, more);
    }
    // kubeadm upgrades add-ons only when all API servers have the same version.
    else if (world.kube.serverVersions().size === 1) upgradeProxy(store, version);
    yield 1_000;
    if (isProxy) return ok('[upgrade] SUCCESS!\n');
  }
  const kubelet = kubeletConfigurationIn(store);
  if (clusterConfigurationIn(store) === null || kubelet === undefined)
    return said(1, 'error: failed to get the config map kubelet-config');
  yield 1_000;
  if (m.files.get(KUBELET_CONFIG)?.content !== kubelet) m.putFile(KUBELET_CONFIG, kubelet, '644', seconds(world));
  yield 500;
  return ok('[upgrade] SUCCESS!\n');
}

/** Returns the first reason why kubeadm refuses the upgrade, or null. Source: EnforceVersionPolicies in cmd/kubeadm/app/phases/upgrade/policy.go. */
function refusedUpgrade(store: KubeStore, kubeadm: string, to: string, world: HandlerWorld): string | null {
  const [wanted, own] = [minorOf(to), minorOf(kubeadm)];
  const cluster = Math.min(...[...world.kube.serverVersions()].map(minorOf));
  if (wanted > cluster + 1)
    return `Specified version to upgrade to "${to}" is too high; kubeadm can upgrade only 1 minor version at a time`;
  if (wanted < cluster - 1)
    return `Specified version to downgrade to "${to}" is too low; kubeadm can downgrade only 1 minor version at a time`;
  if (wanted !== own) return `Kubeadm version ${kubeadm} can only be used to upgrade to Kubernetes version 1.${own}`;
  const kubelets = store.all('Node').map(kubeletVersionOf);
  const tooOld = kubelets.filter((version) => wanted > minorOf(version) + 3);
  return tooOld.length === 0
    ? null
    : `There are kubelets in this cluster that are too old that have these versions [${tooOld.join(' ')}]`;
}

function kubeletVersionOf({ status }: KubeObject): string {
  return (status as { nodeInfo?: { kubeletVersion?: string } } | undefined)?.nodeInfo?.kubeletVersion ?? '';
}

/** Writes the new version to the `kubeadm-config` ConfigMap, where the other nodes read it. */
function upload(store: KubeStore, version: string): void {
  const map = store.find({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubeadm-config' });
  if (map === undefined) return;
  const { ClusterConfiguration = '', ...others } = map.data as Readonly<Record<string, string>>;
  const text = ClusterConfiguration.replace(/^kubernetesVersion: .*$/m, `kubernetesVersion: ${version}`);
  store.put({ ...map, data: { ...others, ClusterConfiguration: text } }, 'kubeadm');
}

/**
 * Upgrades kube-proxy as kubeadm does: replaces the whole DaemonSet, and keeps the ConfigMap's data but drops its annotations.
 */
function upgradeProxy(store: KubeStore, version: string): void {
  const place = { namespace: 'kube-system', name: 'kube-proxy' };
  const pods = store.find({ apiVersion: 'apps/v1', kind: 'DaemonSet', ...place });
  const map = store.find({ apiVersion: 'v1', kind: 'ConfigMap', ...place });
  if (pods === undefined || map === undefined) return;
  const containers = [{ name: 'kube-proxy', image: `registry.k8s.io/kube-proxy:${version}` }];
  store.put({ ...pods, spec: { template: { spec: { containers } } } }, 'kubeadm');
  const { annotations: _annotations, ...metadata } = map.metadata;
  store.put({ ...map, metadata }, 'kubeadm');
}

/** Upgrades CoreDNS as kubeadm does: replaces the whole Deployment except its replicas, with the `add` operations of a JSON patch. */
function upgradeDns(store: KubeStore, m: SimMachine, flags: readonly string[]): void {
  const place = { namespace: 'kube-system', name: 'coredns' };
  const old = store.find({ apiVersion: 'apps/v1', kind: 'Deployment', ...place });
  if (old === undefined) return;
  const { replicas } = old.spec as { replicas?: number };
  const template = { metadata: {}, spec: { containers: [{ name: 'coredns' }] } };
  const made = { ...old, metadata: { ...place, annotations: {} }, spec: { replicas, template } };
  const folder = flags.find((flag) => flag.startsWith('--patches='))?.slice('--patches='.length);
  const patch = folder === undefined ? undefined : m.files.get(`${folder}/corednsdeployment+json.json`);
  for (const { path, value } of JSON.parse(patch?.content ?? '[]') as { path: string; value: unknown }[]) {
    const names = path.split('/').slice(1);
    const parent = names.slice(0, -1).reduce((inner: object, name) => Reflect.get(inner, name), made);
    Reflect.set(parent, names.at(-1) ?? '', value);
  }
  store.put(made, 'kubeadm');
}
