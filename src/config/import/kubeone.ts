import type { Role } from '../schema.ts';
import type { Draft } from './draft.ts';
import {
  ADDON,
  addresses,
  CLOUD,
  carry,
  clusterName,
  DUAL_STACK,
  each,
  endpoint,
  fields,
  flag,
  flags,
  hostName,
  ifOn,
  jumpHost,
  LOGIN,
  labels,
  OF_SOME_NODES,
  only,
  podNetwork,
  type Rule,
  subnet,
  type Table,
  to,
  turnsOn,
  used,
  version,
  why,
} from './rules.ts';
import { at, isEmpty, keyOf, type Setting } from './setting.ts';

// This reader takes a KubeOneCluster: https://github.com/kubermatic/kubeone/blob/main/pkg/apis/kubeone/v1beta2/types.go

const HOST: Table = {
  hostname: hostName,
  sshUsername: 'ssh.user',
  sshPort: 'ssh.port',
  sshPrivateKeyFile: 'ssh.identityFile',
  sshAgentSocket: only('env:SSH_AUTH_SOCK', 'is not used: ssh takes its agent from SSH_AUTH_SOCK or ssh_config'),
  sshHostPublicKey: why('is not used: keelson hosts trust records the host keys'),
  labels,
  taints: 'taints',
  kubelet: OF_SOME_NODES,
  ipv6Addresses: DUAL_STACK,
};

function hosts(role: Role): Rule {
  return each((entry, draft) => {
    const host = draft.host(role, entry);
    addresses(draft, host, at(entry, 'privateAddress'), at(entry, 'publicAddress'));
    carry(entry, { ...HOST, bastion: jumpHost(at(entry, 'bastionUser'), at(entry, 'bastionPort')) }, draft, host);
  });
}

function proxyMode(mode: string): Rule {
  return (setting, draft, base) => {
    draft.propose({ path: ['spec', 'kubeProxy', 'mode'], value: mode });
    (isEmpty(setting) ? used : fields(`kubeProxy.${mode}`))(setting, draft, base);
  };
}

const mirrors = each((registry, draft, base) => {
  const write = to('registries.+', (urls) => ({ name: keyOf(registry), mirrors: urls }));
  carry(
    registry,
    { mirrors: write, auth: why('is an account; add user to spec.registries, then run keelson login') },
    draft,
    base,
  );
});

const CLUSTER: Table = {
  apiVersion: used,
  kind: used,
  name: clusterName,
  'versions.kubernetes': version,
  'controlPlane.hosts': hosts('control-plane'),
  'staticWorkers.hosts': hosts('worker'),
  dynamicWorkers: why('has machines that a controller creates; keelson needs machines that exist'),
  'apiEndpoint.alternativeNames': each(to('controlPlane.apiServer.certSANs.+')),
  'clusterNetwork.podSubnet': subnet('podSubnet'),
  'clusterNetwork.serviceSubnet': subnet('serviceSubnet'),
  'clusterNetwork.serviceDomainName': 'network.dnsDomain',
  'clusterNetwork.nodePortRange': flag('controlPlane.apiServer', 'service-node-port-range'),
  'clusterNetwork.ipFamily': (setting, ...rest) => (setting.value === 'IPv4' ? used : DUAL_STACK)(setting, ...rest),
  'clusterNetwork.podSubnetIPv6': DUAL_STACK,
  'clusterNetwork.serviceSubnetIPv6': DUAL_STACK,
  'clusterNetwork.kubeProxy.skipInstallation': turnsOn('network.withoutKubeProxy', true),
  'clusterNetwork.kubeProxy.ipvs': proxyMode('ipvs'),
  'clusterNetwork.kubeProxy.iptables': proxyMode('iptables'),
  'controlPlaneComponents.apiServer.flags': flags('controlPlane.apiServer'),
  'controlPlaneComponents.controllerManager.flags': flags('controlPlane.controllerManager'),
  'controlPlaneComponents.scheduler.flags': flags('controlPlane.scheduler'),
  kubeletConfig: fields('kubelet'),
  'loggingConfig.containerLogMaxSize': 'kubelet.containerLogMaxSize',
  'loggingConfig.containerLogMaxFiles': 'kubelet.containerLogMaxFiles',
  'containerRuntime.containerd.registries': mirrors,
  'proxy.https': 'proxy.url',
  'proxy.http': 'proxy.url',
  'proxy.noProxy': each(to('proxy.except.+')),
  'features.encryptionProviders.enable': turnsOn('encryption.resources', ['secrets']),
  'features.metricsServer.enable': turnsOn('addons.+', 'metrics-server'),
  'features.nodeLocalDNS.deploy': turnsOn('addons.+', 'node-local-dns'),
  'features.staticAuditLog.enable': ifOn(why('turns on the audit log; write spec.audit, which needs a size')),
  'features.openidConnect': LOGIN,
  addons: ADDON,
  helmReleases: ADDON,
  cloudProvider: (setting, ...rest) =>
    (setting.parts.every((one) => keyOf(one) === 'none') ? used : CLOUD)(setting, ...rest),
};

export function readKubeOne([cluster]: readonly Setting[], draft: Draft): void {
  carry(cluster, { ...CLUSTER, 'apiEndpoint.host': endpoint(at(cluster, 'apiEndpoint.port')) }, draft);
  const [cni] = at(cluster, 'clusterNetwork.cni')?.parts ?? [];
  podNetwork(draft, cni === undefined ? 'canal' : keyOf(cni).replace('external', 'a pod network'), cni);
}
