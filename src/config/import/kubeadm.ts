import type { Role } from '../schema.ts';
import type { Draft } from './draft.ts';
import {
  carry,
  clusterName,
  each,
  fields,
  flags,
  flagsIn,
  hostName,
  ifOn,
  imageRepository,
  kubeletFlag,
  OF_IPVS,
  only,
  ownTaints,
  podNetwork,
  proxyMode,
  type Rule,
  subnet,
  type Table,
  to,
  used,
  version,
  volumes,
  why,
  withoutKubeProxy,
} from './rules.ts';
import { at, defaultsOf, isOn, keyOf, type Setting } from './setting.ts';

// Imports a kubeadm configuration, v1beta3 or v1beta4: https://kubernetes.io/docs/reference/config-api/kubeadm-config.v1beta4/

const OWN_KEYS = why('is not needed: keelson makes new tokens, keys and certificates');

const GUARDED = why('cannot be set: each kubelet refuses anonymous requests, and asks the API server about all others');

function component(name: string): Table {
  return {
    [`${name}.extraArgs`]: flags(`controlPlane.${name}`),
    // kubeadm mounts a volume writable by default, and keelson read-only.
    [`${name}.extraVolumes`]: volumes(`controlPlane.${name}`, (volume) => isOn(at(volume, 'readOnly'))),
  };
}

const CLUSTER: Table = {
  clusterName,
  kubernetesVersion: version,
  controlPlaneEndpoint: 'controlPlane.endpoint',
  imageRepository,
  featureGates: fields('controlPlane.featureGates'),
  'networking.podSubnet': subnet('podSubnet'),
  'networking.serviceSubnet': subnet('serviceSubnet'),
  'networking.dnsDomain': 'network.dnsDomain',
  'apiServer.certSANs': each(to('controlPlane.apiServer.certSANs.+')),
  ...component('apiServer'),
  ...component('controllerManager'),
  ...component('scheduler'),
  'etcd.local.dataDir': 'etcd.dataDir',
  'etcd.local.imageRepository': 'etcd.imageRepository',
  'etcd.local.imageTag': 'etcd.imageTag',
  'etcd.local.serverCertSANs': each(to('etcd.serverCertSANs.+')),
  'etcd.local.peerCertSANs': each(to('etcd.peerCertSANs.+')),
  'etcd.local.extraArgs': flags('etcd'),
  'etcd.external': why('names an etcd that already runs; keelson creates its own, on the machines of --host'),
  'proxy.disabled': ifOn(withoutKubeProxy),
  certificatesDir: only('/etc/kubernetes/pki', 'is always /etc/kubernetes/pki'),
  certificateValidityPeriod: 'pki.leafValidity',
  caCertificateValidityPeriod: 'pki.caValidity',
  encryptionAlgorithm: to('pki.algorithm', (value) => String(value).toLowerCase()),
};

const ANY_NODE: Table = {
  'nodeRegistration.criSocket': 'runtime.criSocket',
  'nodeRegistration.ignorePreflightErrors': each(to('kubeadm.ignorePreflightErrors.+')),
  'localAPIEndpoint.bindPort': 'controlPlane.apiServerPort',
  'controlPlane.localAPIEndpoint.bindPort': 'controlPlane.apiServerPort',
  skipPhases: each((phase, ...rest) =>
    (phase.value === 'addon/kube-proxy' ? withoutKubeProxy : why('cannot be skipped'))(phase, ...rest),
  ),
  patches: why('is a directory on a machine; copy it to this computer, and name it in spec.kubeadm.patches'),
  bootstrapTokens: OWN_KEYS,
  certificateKey: OWN_KEYS,
  'controlPlane.certificateKey': OWN_KEYS,
  discovery: OWN_KEYS,
};

const HOST: Table = {
  'nodeRegistration.name': hostName,
  'nodeRegistration.taints': ownTaints,
  'nodeRegistration.kubeletExtraArgs': (setting, draft, host) => {
    for (const one of flagsIn(setting, draft)) kubeletFlag(one, draft, host);
  },
};

function argumentOf(item: Setting): { name: unknown; value: Setting | undefined } {
  const name = at(item, 'name');
  return name === undefined ? { name: keyOf(item), value: item } : { name: name.value, value: at(item, 'value') };
}

/** Imports the machine that an InitConfiguration or a JoinConfiguration describes as a host, if the document has the machine's address. */
const node: Rule = (document, draft) => {
  carry(document, ANY_NODE, draft);
  const isInit = at(document, 'kind')?.value === 'InitConfiguration';
  const role: Role = isInit || at(document, 'controlPlane') !== undefined ? 'control-plane' : 'worker';
  const nodeIp = at(document, 'nodeRegistration.kubeletExtraArgs')?.parts.find(
    (one) => argumentOf(one).name === 'node-ip',
  );
  const address = [
    at(isInit ? document : at(document, 'controlPlane'), 'localAPIEndpoint.advertiseAddress'),
    nodeIp && argumentOf(nodeIp).value,
    // `kubeadm config print` writes 1.2.3.4 as a placeholder.
  ].find((one) => one !== undefined && !['0.0.0.0', '::', '1.2.3.4'].includes(String(one.value)));
  if (address === undefined) {
    const reason = 'is of a machine whose address is not in the file; give it with --control-plane or --worker';
    return draft.leaveRest(document, reason);
  }
  const host = draft.host(role, document);
  to('address')(address, draft, host);
  carry(document, HOST, draft, host);
};

/** Returns a rule that copies a component's configuration to `spec.<field>`. Settings listed in `own` follow their own rules instead. */
function configuration(field: string, own: Table): Rule {
  return (document, draft, base) => {
    carry(document, own, draft);
    for (const part of document.parts)
      if (!['apiVersion', 'kind', ...Object.keys(own)].includes(keyOf(part)))
        fields(`${field}.${keyOf(part)}`)(part, draft, base);
  };
}

const KINDS: Readonly<Record<string, Rule>> = {
  ClusterConfiguration: (document, draft) => carry(document, CLUSTER, draft),
  InitConfiguration: node,
  JoinConfiguration: node,
  KubeletConfiguration: configuration('kubelet', {
    cgroupDriver: 'runtime.cgroupDriver',
    containerRuntimeEndpoint: 'runtime.criSocket',
    clusterDomain: 'network.dnsDomain',
    authentication: GUARDED,
    authorization: GUARDED,
    clusterDNS: why('is an address of the old cluster; kubeadm derives the new one from the Service subnet'),
  }),
  KubeProxyConfiguration: configuration('kubeProxy', {
    clusterCIDR: subnet('podSubnet'),
    mode: proxyMode,
    ipvs: OF_IPVS,
  }),
};

export function readKubeadm(documents: readonly Setting[], draft: Draft): void {
  for (const document of documents) {
    const rule = new Map(Object.entries(KINDS)).get(String(at(document, 'kind')?.value));
    if (rule === undefined) continue;
    carry(document, { apiVersion: used, kind: used }, draft);
    rule(document, draft, ['spec']);
  }
  podNetwork(draft, 'a pod network');
  // kubeadm gives nodes no podCIDR without a subnet. The networks of --pod-network need one.
  if (draft.podNetwork === undefined && draft.proposalAt(['spec', 'network', 'podSubnet']) === undefined)
    carry(defaultsOf('kubeadm', { podSubnet: 'none' }), { podSubnet: 'network.podSubnet' }, draft);
}
