import { parse } from 'yaml';
import { componentManifests, staticPodComponents } from '../../../src/desired/components.ts';
import { kubeadmClusterOf, withExistingEtcd } from '../../../src/desired/kubeadm-cluster.ts';
import { type Node, nodesOf } from '../../../src/desired/nodes.ts';
import { PROXY_CONFIG, PROXY_DAEMON_SET, PROXY_MAP } from '../../../src/facts/kube.ts';
import { hostId } from '../../../src/model/ids.ts';
import { withSettings } from '../../../src/render/cluster-configuration.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { KubeStore } from '../../../src/testing/sim/kube-store.ts';
import { KUBELET_CONFIG } from '../../../src/testing/sim/kubelet.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { present } from './versions.ts';

/** Returns the settings of cluster.yaml that have not reached every machine and component. */
export function settingsNotApplied(sim: SimCluster): string[] {
  const { config } = sim.options;
  const store = present(sim);
  if (store === undefined) return ['there is no cluster'];
  const found: string[] = nodesOf(config).flatMap((node) => differencesOf(store, node));
  const kept = dataOf(store, 'kubeadm-config', 'ClusterConfiguration');
  if (
    withSettings(kept, withExistingEtcd(kubeadmClusterOf(config, { drains: sim.vault.inventory?.drains === true }))) !==
    kept
  )
    found.push('kubeadm’s ConfigMap is another');
  for (const { name, roles } of config.spec.hosts) {
    const machine = sim.machines.get(hostId(name));
    if (machine === undefined || roles.includes('etcd')) continue;
    const text = machine.files.get(KUBELET_CONFIG)?.content ?? '';
    const own = parse(text) as Record<string, unknown>;
    for (const [field, value] of Object.entries(config.spec.kubelet))
      if (own[field] !== value) found.push(`the kubelet of ${name} is not told ${field}`);
    for (const field of ['maxPods', 'imageGCHighThresholdPercent'])
      if (own[field] !== undefined && config.spec.kubelet[field] === undefined)
        found.push(`the kubelet of ${name} still has ${field}`);
    if (unitOf(machine, 'kubelet.service').readAtStart.get(KUBELET_CONFIG) !== text)
      found.push(`the kubelet of ${name} has not read its configuration`);
    if (!machine.files.has('/etc/kubernetes/kubelet.conf')) found.push(`${name} has no kubelet.conf`);
    if (!roles.includes('control-plane')) continue;
    for (const component of staticPodComponents) {
      const manifest = machine.files.get(componentManifests[component])?.content ?? '';
      const settings = {
        'kube-apiserver': config.spec.controlPlane?.apiServer,
        'kube-controller-manager': config.spec.controlPlane?.controllerManager,
        'kube-scheduler': config.spec.controlPlane?.scheduler,
      }[component];
      if (manifest === '') found.push(`${name} has no ${component}`);
      if (component !== 'kube-apiserver' && !manifest.includes('--leader-elect=true'))
        found.push(`${component} on ${name} is not as kubeadm makes it`);
      for (const argument of settings?.extraArgs ?? [])
        if (!manifest.includes(`--${argument.name}=${argument.value}`))
          found.push(`${component} on ${name} has no ${argument.name}`);
    }
    for (const file of ['admin', 'controller-manager', 'scheduler'])
      if (!machine.files.has(`/etc/kubernetes/${file}.conf`)) found.push(`${name} has no ${file}.conf`);
  }
  const proxy = parse(dataOf(store, 'kube-proxy', 'config.conf')) as Record<string, unknown>;
  for (const [field, value] of Object.entries(config.spec.kubeProxy))
    if (proxy[field] !== value) found.push(`kube-proxy is not told ${field}`);
  const { spec } = (store.find(PROXY_DAEMON_SET) ?? {}) as {
    spec?: { template?: { metadata?: { annotations?: Record<string, string> } } };
  };
  const written = store.find(PROXY_MAP)?.metadata.annotations?.[PROXY_CONFIG];
  if (spec?.template?.metadata?.annotations?.[PROXY_CONFIG] !== written) found.push('kube-proxy was not started again');
  return found;
}

/** Compares a node's labels and taints with cluster.yaml. Only Kubernetes gives nodes other taints here, and these are left out. */
function differencesOf(store: KubeStore, { name, labels, taints }: Node): string[] {
  const object = store.find({ apiVersion: 'v1', kind: 'Node', name });
  const { spec } = (object ?? {}) as { spec?: { taints?: readonly { key: string }[] } };
  const given = ['tier', 'topology.kubernetes.io/zone'].filter(
    (label) => object?.metadata.labels?.[label] !== undefined,
  );
  const has = [
    ...given,
    ...(spec?.taints ?? []).map(({ key }) => key).filter((key) => !key.startsWith('node.kubernetes.io/')),
  ]
    .sort()
    .join();
  const wanted = [...labels.keys(), ...taints.map(({ key }) => key)].sort().join();
  return has === wanted ? [] : [`the node ${name} has ${has}, not ${wanted}`];
}

function dataOf(store: KubeStore, name: string, key: string): string {
  const found = store.find({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name });
  return (found?.data as Readonly<Record<string, string>> | undefined)?.[key] ?? '';
}
