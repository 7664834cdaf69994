import type { Path } from '../yaml/path.ts';
import type { Draft } from './draft.ts';
import {
  ADDON,
  addresses,
  carry,
  clusterName,
  DUAL_STACK,
  each,
  endpoint,
  fields,
  flags,
  hostName,
  jumpHost,
  labels,
  OF_SOME_NODES,
  only,
  podNetwork,
  type Rule,
  schedulable,
  subnet,
  type Table,
  to,
  turnsOn,
  used,
  version,
  why,
} from './rules.ts';
import { at, isOn, type Setting, settingOf, wordOf } from './setting.ts';

// Imports a k0sctl.yaml (https://github.com/k0sproject/k0sctl#configuration-file). The ClusterConfig of k0s may be embedded in it, or follow as another YAML
// document.

const SSH: Table = { user: 'ssh.user', port: 'ssh.port', keyPath: 'ssh.identityFile' };

const INSTALL_FLAGS: Table = {
  labels,
  taints: each(to('taints.+')),
  'enable-worker': used,
  'no-taints': used,
  'kubelet-extra-args': OF_SOME_NODES,
  profile: OF_SOME_NODES,
};

/** Returns the flags of `k0s install` as a mapping, so that a message can name a flag without its value. */
function installFlags(entry: Setting, draft: Draft): Setting {
  const list = at(entry, 'installFlags');
  const parts = (list?.parts ?? []).flatMap((item) => {
    const [, name, value = true] = /^--([\w-]+)(?:[= ]+["']?(.*?)["']?)?$/s.exec(String(item.value)) ?? [];
    if (name === undefined) return [];
    draft.use(item);
    return settingOf(value, item.file, () => item.line, [...item.path.slice(0, -1), name]);
  });
  return { ...entry, path: [], parts };
}

const host: Rule = (entry, draft) => {
  const [role, ssh] = [at(entry, 'role'), at(entry, 'ssh') ?? at(entry, 'openSSH')];
  if (isOn(at(entry, 'reset'))) return draft.leave(entry, 'is a machine that k0sctl removes');
  if (ssh === undefined) return draft.leave(entry, 'is a machine that is not reached by SSH');
  if (!['controller', 'controller+worker', 'single', 'worker'].includes(String(role?.value)))
    return draft.leave(entry, 'is a machine without a known role');
  const path: Path = draft.host(role?.value === 'worker' ? 'worker' : 'control-plane', entry);
  addresses(draft, path, at(entry, 'privateAddress'), at(ssh, 'address'));
  carry(ssh, { ...SSH, 'bastion.address': jumpHost(at(ssh, 'bastion.user'), at(ssh, 'bastion.port')) }, draft, path);
  carry(entry, { role: used, noTaints: used, reset: used, hostname: hostName }, draft, path);
  const given = installFlags(entry, draft);
  carry(given, INSTALL_FLAGS, draft, path);
  draft.leaveRest(given);
  const runsPods = role?.value === 'controller+worker' || isOn(at(given, 'enable-worker'));
  if (role?.value === 'single' || (runsPods && [at(entry, 'noTaints'), at(given, 'no-taints')].some(isOn)))
    schedulable(draft, path);
};

const FRAME: Table = { apiVersion: used, kind: used };
const BALANCER = why('is a load balancer of k0s; --virtual-ip makes keelson run one');

const K0S: Table = {
  'api.port': 'controlPlane.apiServerPort',
  'api.sans': each(to('controlPlane.apiServer.certSANs.+')),
  'api.extraArgs': flags('controlPlane.apiServer'),
  'controllerManager.extraArgs': flags('controlPlane.controllerManager'),
  'scheduler.extraArgs': flags('controlPlane.scheduler'),
  'storage.type': only('etcd', 'is not possible: keelson always runs etcd'),
  'storage.etcd.extraArgs': flags('etcd'),
  'storage.etcd.externalCluster': why('names an etcd that already runs; keelson creates its own'),
  'network.podCIDR': subnet('podSubnet'),
  'network.serviceCIDR': subnet('serviceSubnet'),
  'network.clusterDomain': 'network.dnsDomain',
  'network.dualStack': DUAL_STACK,
  'network.kubeProxy.disabled': turnsOn('network.withoutKubeProxy', true),
  'network.kubeProxy.mode': 'kubeProxy.mode',
  'network.kubeProxy.ipvs': fields('kubeProxy.ipvs'),
  'network.kubeProxy.iptables': fields('kubeProxy.iptables'),
  'network.kubeProxy.nodePortAddresses': 'kubeProxy.nodePortAddresses',
  'network.controlPlaneLoadBalancing': BALANCER,
  'network.nodeLocalLoadBalancing': BALANCER,
  'extensions.helm.charts': each(ADDON),
  workerProfiles: OF_SOME_NODES,
};

export function readK0sctl(documents: readonly Setting[], draft: Draft): void {
  const ofKind = (kind: RegExp) => documents.find((one) => kind.test(String(at(one, 'kind')?.value)));
  const cluster = ofKind(/^cluster$/i);
  const config = at(cluster, 'spec.k0s.config') ?? ofKind(/^ClusterConfig$/);
  carry(
    cluster,
    { ...FRAME, 'metadata.name': clusterName, 'spec.k0s.version': version, 'spec.hosts': each(host) },
    draft,
  );
  carry(config, { ...FRAME, 'metadata.name': used }, draft);
  const spec = at(config, 'spec');
  carry(spec, { ...K0S, 'api.externalAddress': endpoint(at(spec, 'api.port')) }, draft);
  const provider = at(spec, 'network.provider');
  podNetwork(draft, wordOf(provider?.value, 'kube-router').replace('custom', 'a pod network'), provider);
}
