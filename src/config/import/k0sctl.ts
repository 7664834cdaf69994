import type { Path } from '../yaml/path.ts';
import { k0sCalico } from './calico.ts';
import type { Draft } from './draft.ts';
import {
  ADDON,
  API,
  addresses,
  CONTROLLERS,
  carry,
  carryValues,
  clusterName,
  commandLine,
  each,
  endpoint,
  everywhere,
  fields,
  flag,
  flags,
  gates,
  hostName,
  ifOn,
  jumpHost,
  keepTaint,
  kubeletFlag,
  labels,
  localBalancer,
  OF_IPVS,
  only,
  podNetwork,
  proxyMode,
  type Rule,
  SCHEDULER,
  subnets,
  type Table,
  taints,
  to,
  unlessOff,
  used,
  version,
  why,
  withoutKubeProxy,
} from './rules.ts';
import { at, defaultsOf, isOn, itemsOf, keyOf, type Setting, textOf, wordOf } from './setting.ts';

// Imports a k0sctl.yaml (https://github.com/k0sproject/k0sctl#configuration-file). The ClusterConfig of k0s may be embedded in it, or follow as another YAML
// document.

const SSH: Table = { user: 'ssh.user', port: 'ssh.port', keyPath: 'ssh.identityFile' };

const INSTALL_FLAGS: Table = {
  labels,
  taints,
  'enable-worker': used,
  single: used,
  'no-taints': used,
  'kubelet-extra-args': (setting, draft, host) => {
    for (const one of commandLine(setting, draft)) kubeletFlag(one, draft, host);
  },
};

/** Imports a machine, and returns its flags of `k0s install`. `profiles` are the worker profiles: named parts of KubeletConfiguration. */
function host(entry: Setting, profiles: readonly Setting[], draft: Draft): readonly Setting[] {
  const [role, ssh] = [at(entry, 'role'), at(entry, 'ssh') ?? at(entry, 'openSSH')];
  const skipped = isOn(at(entry, 'reset'))
    ? 'that k0sctl removes'
    : ssh === undefined
      ? 'that is not reached by SSH'
      : ['controller', 'controller+worker', 'single', 'worker'].includes(textOf(role))
        ? null
        : 'without a known role';
  if (skipped !== null) {
    draft.leave(entry, `is a machine ${skipped}`);
    return [];
  }
  const path: Path = draft.host(role?.value === 'worker' ? 'worker' : 'control-plane', entry);
  addresses(draft, path, at(entry, 'privateAddress'), at(ssh, 'address'));
  carry(ssh, { ...SSH, 'bastion.address': jumpHost(at(ssh, 'bastion.user'), at(ssh, 'bastion.port')) }, draft, path);
  carry(entry, { role: used, noTaints: used, reset: used, hostname: hostName }, draft, path);
  const given = commandLine(at(entry, 'installFlags'), draft);
  const named = (name: string) => given.findLast((one) => keyOf(one) === name);
  const isSingle = role?.value === 'single' || isOn(named('single'));
  const runsPods = isSingle || role?.value === 'controller+worker' || isOn(named('enable-worker'));
  if (role?.value === 'controller' && !runsPods)
    draft.notes.add('Controllers become nodes too, with a taint that keeps ordinary pods away.');
  if (role?.value !== 'worker' && runsPods) {
    draft.alsoWorker(path);
    if (!isSingle && ![at(entry, 'noTaints'), named('no-taints')].some(isOn)) keepTaint(draft, path);
  }
  // A controller without a kubelet ignores the flags of a worker.
  if (role?.value === 'controller' && !runsPods) return given;
  for (const one of given) carry({ ...entry, parts: [one] }, INSTALL_FLAGS, draft, path);
  const profile = profiles.find((one) => textOf(at(one, 'name')) === wordOf(named('profile')?.value, 'default'));
  if (profile !== undefined) draft.use(named('profile'));
  carry(profile, { name: used, values: fields('kubelet') }, draft, path);
  return given;
}

/** The components that a feature gate of k0s can name, with the rule that gives each the gate. */
const GATED: Readonly<Record<string, Rule>> = {
  'kube-apiserver': flag(API, 'feature-gates'),
  'kube-controller-manager': flag(CONTROLLERS, 'feature-gates'),
  'kube-scheduler': flag(SCHEDULER, 'feature-gates'),
  kubelet: gates('kubelet.featureGates'),
  'kube-proxy': gates('kubeProxy.featureGates'),
};

const featureGate: Rule = (gate, draft, base) => {
  const components = at(gate, 'components')?.parts.map(textOf) ?? [];
  const value = `${textOf(at(gate, 'name'))}=${isOn(at(gate, 'enabled'))}`;
  const hasProxy = draft.proposalAt(['spec', 'network', 'withoutKubeProxy']) === undefined;
  for (const [name, rule] of Object.entries(GATED))
    if ((components.length === 0 || components.includes(name)) && (hasProxy || name !== 'kube-proxy'))
      rule({ ...gate, value, parts: [] }, draft, base);
};

const FRAME: Table = { apiVersion: used, kind: used };

const K0S: Table = {
  'api.port': 'controlPlane.apiServerPort',
  'api.sans': each(to('controlPlane.apiServer.certSANs.+')),
  'api.extraArgs': flags(API),
  'controllerManager.extraArgs': flags(CONTROLLERS),
  'scheduler.extraArgs': flags(SCHEDULER),
  'storage.type': only('etcd', 'is not possible: keelson always runs etcd'),
  'storage.etcd.extraArgs': flags('etcd'),
  'storage.etcd.externalCluster': why('names an etcd that already runs; keelson creates its own'),
  'network.clusterDomain': 'network.dnsDomain',
  'network.kubeProxy.disabled': ifOn(withoutKubeProxy),
  'network.kubeProxy.mode': proxyMode,
  'network.kubeProxy.ipvs': OF_IPVS,
  'network.kubeProxy.iptables': fields('kubeProxy.iptables'),
  'network.kubeProxy.nftables': fields('kubeProxy.nftables'),
  'network.kubeProxy.metricsBindAddress': 'kubeProxy.metricsBindAddress',
  'network.kubeProxy.nodePortAddresses': 'kubeProxy.nodePortAddresses',
  'network.controlPlaneLoadBalancing': unlessOff(why('is a virtual IP of k0s; --virtual-ip makes keelson run one')),
  'extensions.helm.charts': each(ADDON),
  featureGates: each(featureGate),
};

function readSubnets(network: Setting | undefined, draft: Draft): void {
  const dual = at(network, 'dualStack');
  const isDual = isOn(at(dual, 'enabled'));
  draft.use(isDual ? at(dual, 'enabled') : dual);
  const defaults = defaultsOf('k0s', { podCIDR: '10.244.0.0/16', serviceCIDR: '10.96.0.0/12' });
  for (const [key, field] of Object.entries({ podCIDR: 'podSubnet', serviceCIDR: 'serviceSubnet' })) {
    const section = isDual && at(network, key) === undefined ? defaults : network;
    carry(section, { [key]: subnets(field, isDual ? at(dual, `IPv6${key}`) : undefined) }, draft);
  }
}

export function readK0sctl(documents: readonly Setting[], draft: Draft): void {
  const ofKind = (kind: RegExp) => documents.find((one) => kind.test(String(at(one, 'kind')?.value)));
  const cluster = ofKind(/^cluster$/i);
  const config = at(cluster, 'spec.k0s.config') ?? ofKind(/^ClusterConfig$/);
  const spec = at(config, 'spec');
  carry(
    cluster,
    {
      ...FRAME,
      'metadata.name': clusterName,
      'spec.k0s.version': version,
      'spec.options.drain.timeout': 'timeouts.drain',
    },
    draft,
  );
  const profiles = at(spec, 'workerProfiles')?.parts ?? [];
  const given = (at(cluster, 'spec.hosts')?.parts ?? []).flatMap((entry) => host(entry, profiles, draft));
  const disabled = given.filter((one) => keyOf(one) === 'disable-components').flatMap(itemsOf);
  for (const component of disabled) {
    const rule =
      component.value === 'kube-proxy' ? withoutKubeProxy : only('metrics-server', 'switches off a component of k0s');
    rule(component, draft, ['spec']);
  }
  for (const one of given) if (keyOf(one) !== 'disable-components') draft.leaveRest(one);
  carry(config, { ...FRAME, 'metadata.name': used }, draft);
  carry(spec, { ...K0S, 'api.externalAddress': endpoint(at(spec, 'api.port')) }, draft);
  // A section without `enabled: true` has no effect in k0s.
  const onEachNode = at(spec, 'network.nodeLocalLoadBalancing');
  if (onEachNode !== undefined) (isOn(at(onEachNode, 'enabled')) ? localBalancer : used)(onEachNode, draft, ['spec']);
  readSubnets(at(spec, 'network'), draft);
  const defaults = defaultsOf('k0s', { provider: 'kuberouter', 'metrics-server': 'metrics-server', profiling: false });
  if (!disabled.some(({ value }) => value === 'metrics-server'))
    carry(defaults, { 'metrics-server': 'addons.+' }, draft);
  carry(defaults, { profiling: everywhere('profiling') }, draft);
  const provider = at(spec, 'network.provider') ?? at(defaults, 'provider');
  podNetwork(draft, textOf(provider).replace('custom', 'a pod network'), provider);
  const calico = at(spec, 'network.calico');
  if (provider?.value === 'calico') carryValues('calico', calico, k0sCalico(calico), draft);
}
