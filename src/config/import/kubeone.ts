import type { Role } from '../schema.ts';
import type { Draft } from './draft.ts';
import {
  ADDON,
  API,
  addresses,
  all,
  audit,
  boolean,
  CLOUD,
  CONTROLLERS,
  carry,
  carryValues,
  clusterName,
  DUAL_STACK,
  each,
  endpoint,
  everywhere,
  fields,
  flag,
  flags,
  hostName,
  IPVS,
  ifOn,
  jumpHost,
  labels,
  only,
  ownTaints,
  podNetwork,
  type Rule,
  SCHEDULER,
  subnet,
  type Table,
  to,
  turnsOn,
  unlessOff,
  unprotected,
  used,
  version,
  why,
  withoutKubeProxy,
} from './rules.ts';
import { at, defaultsOf, isEmpty, isOff, isOn, keyOf, type Setting } from './setting.ts';

// This reader takes a KubeOneCluster: https://github.com/kubermatic/kubeone/blob/main/pkg/apis/kubeone/v1beta2/types.go

const HOST: Table = {
  hostname: hostName,
  sshUsername: 'ssh.user',
  sshPort: 'ssh.port',
  sshPrivateKeyFile: 'ssh.identityFile',
  sshAgentSocket: only('env:SSH_AUTH_SOCK', 'is not used: ssh takes its agent from SSH_AUTH_SOCK or ssh_config'),
  sshHostPublicKey: why('is not used: keelson hosts trust records the host keys'),
  labels,
  taints: ownTaints,
  kubelet: fields('kubelet'),
  ipv6Addresses: DUAL_STACK,
};

function host(role: Role): Rule {
  return (entry, draft) => {
    const path = draft.host(role, entry);
    addresses(draft, path, at(entry, 'privateAddress'), at(entry, 'publicAddress'));
    const user =
      at(entry, 'bastionUser') ?? at(entry, 'sshUsername') ?? defaultsOf('KubeOne', { user: 'root' }).parts[0];
    carry(entry, { ...HOST, bastion: jumpHost(user, at(entry, 'bastionPort')) }, draft, path);
  };
}

/** The keys of Terraform's outputs, by those of a host in the KubeOne file. The first three have a list with one item for each machine. */
const OUTPUTS = {
  publicAddress: 'public_address',
  privateAddress: 'private_address',
  hostname: 'hostnames',
  sshUsername: 'ssh_user',
  sshPort: 'ssh_port',
  sshPrivateKeyFile: 'ssh_private_key_file',
  sshAgentSocket: 'ssh_agent_socket',
  bastion: 'bastion',
  bastionPort: 'bastion_port',
  bastionUser: 'bastion_user',
  labels: 'labels',
};

/** Imports a set of machines from Terraform's outputs. */
function outputHosts(role: Role): Rule {
  return (set, draft, base) => {
    const count = Math.max(...['public_address', 'private_address'].map((key) => at(set, key)?.parts.length ?? 0));
    for (let n = 0; n < count; n++) {
      const parts = Object.entries(OUTPUTS).flatMap(([key, name]) => {
        const given = at(set, name);
        const one = Array.isArray(given?.value) ? given.parts[n] : given;
        draft.use(one);
        return one === undefined ? [] : { ...one, path: [...one.path, key] };
      });
      host(role)({ ...set, parts }, draft, base);
      if (role === 'control-plane' && isOn(at(set, 'untaint')))
        draft.alsoWorker(['spec', 'hosts', draft.hosts.length - 1]);
    }
    carry(set, { untaint: used, cluster_name: clusterName }, draft);
  };
}

function readOutputs(outputs: Setting | undefined, port: Setting | undefined, draft: Draft): void {
  for (const output of outputs?.parts ?? []) carry(output, { sensitive: used, type: used }, draft);
  const table = {
    'kubeone_hosts.value.control_plane': outputHosts('control-plane'),
    'kubeone_static_workers.value': each(outputHosts('worker')),
    'kubeone_workers.value': CREATED,
    'kubeone_api.value.endpoint': endpoint(port),
    'kubeone_api.value.apiserver_alternative_names': each(to(`${API}.certSANs.+`)),
  };
  carry(outputs, table, draft);
}

const CREATED = unlessOff(why('has machines that a controller creates; keelson needs machines that exist'));

const auditLog: Rule = (feature, draft, base) => {
  const [older, size] = [at(feature, 'config.logMaxBackup'), at(feature, 'config.logMaxSize')];
  draft.use(older, size);
  const table = {
    enable: audit(older?.value ?? 3, size?.value ?? 100),
    'config.policyFilePath': unprotected('is an audit policy; name its file in spec.audit.policy'),
    'config.logPath': why('is not used: the audit log is in /var/log/kubernetes/audit'),
    'config.logMaxAge': flag(API, 'audit-log-maxage'),
  };
  for (const section of [feature, defaultsOf('KubeOne', { config: { logMaxAge: 30 } })])
    carry(section, table, draft, base);
};

const OIDC = {
  issuerUrl: 'issuer-url',
  clientId: 'client-id',
  usernameClaim: 'username-claim',
  usernamePrefix: 'username-prefix',
  groupsClaim: 'groups-claim',
  groupsPrefix: 'groups-prefix',
  requiredClaim: 'required-claim',
  signingAlgs: 'signing-algs',
  caFile: 'ca-file',
};

const login: Rule = (feature, draft) => {
  const table = Object.fromEntries(Object.entries(OIDC).map(([key, name]) => [key, flag(API, `oidc-${name}`)]));
  const defaults = { clientId: 'kubernetes', usernamePrefix: 'oidc:', groupsClaim: 'groups', groupsPrefix: 'oidc:' };
  draft.use(at(feature, 'enable'));
  for (const section of [at(feature, 'config'), defaultsOf('KubeOne', defaults)]) carry(section, table, draft);
};

/** Applies `rule` to a feature with `enable: true`. */
function feature(rule: Rule): Rule {
  return (setting, ...rest) => (isOn(at(setting, 'enable')) ? rule : used)(setting, ...rest);
}

const CILIUM: Table = {
  kubeProxyReplacement: (setting, ...rest) =>
    (isOn(setting) || setting.value === 'strict' ? withoutKubeProxy : used)(setting, ...rest),
  enableHubble: all(
    ...['hubble.enabled', 'hubble.relay.enabled', 'hubble.ui.enabled'].map((field) => to(field, boolean)),
  ),
  enableL2Announcements: turnsOn('l2announcements.enabled', true),
  enableLocalRedirectPolicy: turnsOn('localRedirectPolicies.enabled', true),
};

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
  'controlPlane.hosts': each(host('control-plane')),
  'staticWorkers.hosts': each(host('worker')),
  dynamicWorkers: CREATED,
  'apiEndpoint.alternativeNames': each(to('controlPlane.apiServer.certSANs.+')),
  'clusterNetwork.podSubnet': subnet('podSubnet'),
  'clusterNetwork.serviceSubnet': subnet('serviceSubnet'),
  'clusterNetwork.serviceDomainName': 'network.dnsDomain',
  'clusterNetwork.nodePortRange': flag('controlPlane.apiServer', 'service-node-port-range'),
  'clusterNetwork.nodeCIDRMaskSizeIPv4': flag(CONTROLLERS, 'node-cidr-mask-size'),
  'clusterNetwork.ipFamily': (setting, ...rest) => (setting.value === 'IPv4' ? used : DUAL_STACK)(setting, ...rest),
  'clusterNetwork.podSubnetIPv6': DUAL_STACK,
  'clusterNetwork.serviceSubnetIPv6': DUAL_STACK,
  'clusterNetwork.kubeProxy.skipInstallation': ifOn(withoutKubeProxy),
  'clusterNetwork.kubeProxy.ipvs': IPVS,
  'clusterNetwork.kubeProxy.iptables': (setting, ...rest) =>
    (isEmpty(setting) ? used : fields('kubeProxy.iptables'))(setting, ...rest),
  'controlPlaneComponents.apiServer.flags': flags(API),
  'controlPlaneComponents.controllerManager.flags': flags(CONTROLLERS),
  'controlPlaneComponents.scheduler.flags': flags(SCHEDULER),
  'controlPlaneComponents.apiServer.featureGates': flag(API, 'feature-gates'),
  'controlPlaneComponents.controllerManager.featureGates': flag(CONTROLLERS, 'feature-gates'),
  'controlPlaneComponents.scheduler.featureGates': flag(SCHEDULER, 'feature-gates'),
  'tlsCipherSuites.apiServer': flag(API, 'tls-cipher-suites'),
  'tlsCipherSuites.etcd': flag('etcd', 'cipher-suites'),
  'tlsCipherSuites.kubelet': 'kubelet.tlsCipherSuites',
  'certificateAuthority.certificateValidityPeriod': 'pki.leafValidity',
  'certificateAuthority.caCertificateValidityPeriod': 'pki.caValidity',
  'registryConfiguration.overwriteRegistry': 'controlPlane.imageRepository',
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
  'features.staticAuditLog': feature(auditLog),
  'features.openidConnect': feature(login),
  'features.alwaysPullImages': feature((setting, ...rest) =>
    flag(API, 'enable-admission-plugins')({ ...setting, value: 'AlwaysPullImages', parts: [] }, ...rest),
  ),
  addons: unlessOff(ADDON),
  helmReleases: unlessOff(ADDON),
  cloudProvider: (setting, ...rest) =>
    (setting.parts.every((one) => keyOf(one) === 'none' || isOff(one) || one.value === '') ? used : CLOUD)(
      setting,
      ...rest,
    ),
};

/** Reads a KubeOne file. Terraform's outputs may follow it as a further document. */
export function readKubeOne([cluster, ...others]: readonly Setting[], draft: Draft): void {
  const port = at(cluster, 'apiEndpoint.port');
  carry(cluster, { ...CLUSTER, 'apiEndpoint.host': endpoint(port) }, draft);
  readOutputs(others.at(-1), port, draft);
  const defaults = defaultsOf('KubeOne', {
    features: {
      ...(at(cluster, 'features.metricsServer') === undefined && { metricsServer: { enable: true } }),
      ...(at(cluster, 'features.nodeLocalDNS') === undefined && { nodeLocalDNS: { deploy: true } }),
    },
    loggingConfig:
      at(cluster, 'loggingConfig.containerLogMaxSize') === undefined ? { containerLogMaxSize: '100Mi' } : {},
    cni: { canal: {} },
    profiling: false,
    serverTLSBootstrap: true,
    ...(at(cluster, 'tlsCipherSuites') === undefined && { tlsCipherSuites: 'default' }),
  });
  carry(
    defaults,
    {
      ...CLUSTER,
      profiling: everywhere('profiling'),
      serverTLSBootstrap: 'pki.signKubelets',
      tlsCipherSuites: unprotected('limits the TLS ciphers; spec.hardening does that too'),
    },
    draft,
  );
  const [cni] = [at(cluster, 'clusterNetwork.cni'), at(defaults, 'cni')].flatMap((one) => one?.parts ?? []);
  const name = cni === undefined ? '' : keyOf(cni);
  podNetwork(draft, name.replace('external', 'a pod network'), cni);
  if (name === 'cilium') carryValues(name, cni, CILIUM, draft);
  // An encrypted Weave Net is more than a pod network that is missing.
  carry(
    cni,
    { encrypted: ifOn(unprotected('encrypts the traffic of pods; Cilium can do that with WireGuard')) },
    draft,
  );
}
