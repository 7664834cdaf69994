import { LOCAL_PLACE } from '../config/fields/local-endpoint.ts';
import { networkDefaults } from '../config/fields/network.ts';
import { API_VERSION, defaults } from '../config/schema.ts';
import { DEFAULT_CRI_SOCKET } from '../desired/desire.ts';
import { paths } from '../desired/paths.ts';
import { flagsOn, parseHostPorts, type Seen, type StaticPod, seenIn } from '../facts/survey/cluster.ts';
import type { Survey } from '../facts/survey/types.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { OLDEST_MINOR } from '../model/kubernetes/minors.ts';
import { compareVersions, minorOf } from '../model/version.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { at, parsedFields } from '../render/fields.ts';
import { flagsOf, flagValue } from '../render/flags.ts';
import { manifestImage, manifestVersion } from '../render/manifest.ts';
import { ignoresKubeadm } from '../state/adoption/adopted.ts';
import { addedFlags } from '../state/adoption/adopted-kubelet.ts';
import { addedSettings } from '../state/adoption/kubeadm-drop-in.ts';
import { isLocalhost } from '../state/adoption/own-proxies.ts';
import { kubeletSettingsOf } from './kubelets.ts';
import { isBalanced } from './load-balancer.ts';
import { extraNames } from './names.ts';

/** The content of a cluster.yaml before its validation. Undefined values and empty sections are left out of the file. */
export interface Draft {
  apiVersion: string;
  kind: 'Cluster';
  metadata: { name: string };
  spec: Fields & { hosts: readonly (Fields & { name: string })[] };
}

export interface DraftOptions {
  name: string;
  /** `ssh` becomes `spec.ssh`. `sshOf` returns the `ssh` fields for one entry of `spec.hosts`. */
  ssh?: Fields;
  sshOf?: (host: Seen) => Fields | undefined;
}

const ETCD_CA_KEY = `${paths.etcdPkiDirectory}/ca.key`;
const KUBEADM_REPOSITORY = 'registry.k8s.io';

/**
 * Returns the machines that cluster.yaml will list. Two kinds of workers are left out: those that have not answered, and those that a controller creates and
 * deletes. Among the members of an external etcd, the one with the CA key is listed first, because `caKeyPlacement: first-host` keeps the key only on the first
 * member.
 */
export function listedIn(survey: Survey): readonly Seen[] {
  const members = seenIn(survey, 'etcd').toSorted((a, b) => Number(hasEtcdCaKey(b)) - Number(hasEtcdCaKey(a)));
  return [
    ...seenIn(survey, 'control-plane'),
    ...members,
    ...seenIn(survey, 'worker').filter((one) => controllerOf(one) === null),
  ];
}

function hasEtcdCaKey({ seen }: Seen): boolean {
  return seen.files.has(ETCD_CA_KEY);
}

/** Maps a Node's annotation or label to the controller that manages the Node's machine. */
const CONTROLLERS = {
  'cluster.x-k8s.io/machine': 'Cluster API',
  'machine-controller/owned-by': 'machine-controller',
  'cluster.k8s.io/machine': 'machine-controller',
  'karpenter.sh/nodepool': 'Karpenter',
};

/** Returns the name of the controller that manages this machine, such as `Cluster API`; null if there is none. */
export function controllerOf({ node }: Pick<Seen, 'node'>): string | null {
  const marks = { ...node?.metadata.labels, ...node?.metadata.annotations };
  return Object.entries(CONTROLLERS).find(([mark]) => mark in marks)?.[1] ?? null;
}

/** Returns the version of a control plane's API server, with a leading v; null if its image has none. */
export function serverVersion({ seen }: Seen): string | null {
  const version = manifestVersion(seen.manifests.get(paths.apiServerManifest) ?? '');
  return version === null ? null : `v${version}`;
}

export function kubeadmConfigIn({ api }: Survey): Fields {
  return (api.is === 'known' && parsedFields(api.value.kubeadmConfig ?? '')) || {};
}

/**
 * Describes the running cluster as a cluster.yaml, without the flags, volumes and patches of its static pods. The values come from the manifests and
 * certificates. kubeadm's ConfigMap is used only for values that are missing there.
 */
export function draftOf(survey: Survey, { name, ssh, sshOf }: DraftOptions): Draft {
  const listed = listedIn(survey);
  const [first] = listed;
  if (first === undefined) throw new Error('the survey has no control plane');
  const kubeadm = kubeadmConfigIn(survey);
  const flag = (pod: StaticPod, flagName: string) => flagValue(flagsOn(first.seen, pod), flagName);
  const kubelets = kubeletSettingsOf(listed, (survey.api.is === 'known' && survey.api.value.kubeletConfig) || '');
  const algorithm = tryParseCertificate(
    first.seen.certificates.get(`${paths.pkiDirectory}/apiserver.crt`) ?? '',
  )?.algorithm;
  const [member] = listed.filter(({ role }) => role === 'etcd');
  const endpoint = endpointOf(survey, first);
  // The kubelets of Kubespray's control planes need the SAN 127.0.0.1, whatever the endpoint is later.
  const needsLoopback = endpoint === LOCAL_PLACE && listed.some(({ seen }) => isLocalhost(seen.servers.get('kubelet')));
  const versions = listed.flatMap((one) => serverVersion(one) ?? []).toSorted(compareVersions);
  const spec = {
    // If an upgrade has stopped halfway, the API servers have different versions. The newest is chosen, so that the first apply finishes the upgrade.
    kubernetesVersion: versions.at(-1),
    allowUntestedVersion: minorOf(versions.at(-1) ?? '') < OLDEST_MINOR ? 'the adopted cluster runs it' : undefined,
    ssh,
    software: softwareOf(listed, versions.at(-1)),
    kubelet: kubelets.common,
    etcd: etcdOf(listed, member ?? first),
    controlPlane: {
      ...(endpoint === LOCAL_PLACE
        ? { loadBalancer: { kind: 'local' } }
        : { endpoint, loadBalancer: isBalanced(endpoint, survey) ? { kind: 'external' } : undefined }),
      apiServerPort: unless(
        Number(flag('kube-apiserver', 'secure-port') ?? defaults.ports.apiServer),
        defaults.ports.apiServer,
      ),
      imageRepository: unless(
        imageOf(first.seen.manifests.get(paths.apiServerManifest)).repository,
        KUBEADM_REPOSITORY,
      ),
      featureGates: kubeadm.featureGates,
      apiServer: { certSANs: extraNames(listed, 'apiserver.crt', needsLoopback ? [] : [endpoint]) },
    },
    network: {
      podSubnet: flag('kube-controller-manager', 'cluster-cidr') ?? at(kubeadm, ['networking', 'podSubnet']) ?? 'none',
      serviceSubnet: unless(flag('kube-apiserver', 'service-cluster-ip-range'), networkDefaults.serviceSubnet),
      dnsDomain: unless(at(parsedFields(first.seen.kubeletConfig?.text ?? ''), ['clusterDomain']), 'cluster.local'),
      cni: { kind: 'none' },
      withoutKubeProxy: survey.api.is === 'known' && !hasKubeProxy(survey.api.value.system) ? true : undefined,
    },
    runtime: { criSocket: unless(criSocketOf(first), DEFAULT_CRI_SOCKET) },
    pki: {
      algorithm: algorithm === 'ecdsa-p256' ? undefined : 'rsa-2048',
      leafValidity: unless(kubeadm.certificateValidityPeriod, '8760h0m0s'),
      caValidity: unless(kubeadm.caCertificateValidityPeriod, '87600h0m0s'),
      caKeyPlacement: member !== undefined && hasEtcdCaKey(member) ? 'first-host' : undefined,
    },
    cloudProvider: { external: listed.every((one) => one.role === 'etcd' || hasCloudProvider(one)) || undefined },
    hosts: listed.map((one) => ({
      name: one.id,
      address: one.address,
      secondaryAddress: flagValue(flagsOf(one.seen.kubelet?.argv ?? []), 'node-ip')?.split(',')[1],
      roles: [one.role],
      taints: one.role === 'control-plane' && isUntainted(one) ? [] : undefined,
      kubelet: kubelets.own.get(one.id),
      ssh: sshOf?.(one),
    })),
  };
  return { apiVersion: API_VERSION, kind: 'Cluster', metadata: { name }, spec };
}

/**
 * Returns `packages` if all machines have the cluster's version from the public repository. A mirror needs its URL and key, and other binaries need a bundle,
 * so the user chooses these.
 */
function softwareOf(listed: readonly Seen[], version: string | undefined): Fields {
  const isPackaged = (one: Seen): boolean =>
    one.seen.hasPublicSource === true &&
    criSocketOf(one).includes('containerd') &&
    ['kubelet', 'kubeadm'].every((name) => {
      const tool = one.seen.tools.get(name);
      return tool?.path === `/usr/bin/${name}` && `v${tool.version}` === version;
    });
  if (listed.every(isPackaged)) return { source: 'packages' };
  const isForeign = listed.some(
    ({ role, seen }) =>
      role !== 'etcd' &&
      (ignoresKubeadm(seen.kubelet) ||
        addedFlags(seen.packagedDropIn).length > 0 ||
        addedSettings(seen.packagedDropIn) !== ''),
  );
  return { source: 'preinstalled', convertKubelets: isForeign || undefined };
}

function unless<T>(value: T, usual: T): T | undefined {
  return value === usual ? undefined : value;
}

function hasCloudProvider({ seen }: Seen): boolean {
  return flagValue(flagsOf(seen.kubelet?.argv ?? []), 'cloud-provider') === 'external';
}

function hasKubeProxy(system: readonly Fields[]): boolean {
  return system.some((object) => object.kind === 'DaemonSet' && at(object, ['metadata', 'name']) === 'kube-proxy');
}

function isUntainted({ node }: Seen): boolean {
  const taints = at(node, ['spec', 'taints']);
  const has =
    Array.isArray(taints) &&
    taints.some((taint) => isMap(taint) && taint.key === 'node-role.kubernetes.io/control-plane');
  return node !== undefined && !has;
}

/**
 * Returns kubeadm's `controlPlaneEndpoint`. If kubeadm's configuration could not be read from the API, falls back to the server in admin.conf. The fallback is
 * undefined if the cluster has a single control plane, and admin.conf points at that machine's own address.
 */
function endpointOf(survey: Survey, { address, seen }: Seen): string | undefined {
  const config = kubeadmConfigIn(survey);
  if (config.kind !== undefined)
    return typeof config.controlPlaneEndpoint === 'string' ? config.controlPlaneEndpoint || undefined : undefined;
  const server = seen.servers.get('admin');
  const isAlone = seenIn(survey, 'control-plane').length === 1;
  return isAlone && parseHostPorts(server)[0]?.address === address
    ? undefined
    : server?.replace(/^https:\/\/|\/$/g, '');
}

export function criSocketOf({ seen, node }: Seen): string {
  const socket =
    flagValue(flagsOf(seen.kubelet?.argv ?? []), 'container-runtime-endpoint') ||
    parsedFields(seen.kubeletConfig?.text ?? '')?.containerRuntimeEndpoint ||
    node?.metadata.annotations?.['kubeadm.alpha.kubernetes.io/cri-socket'];
  // /var/run is a link to /run.
  return typeof socket === 'string'
    ? socket.replace(/^(?:unix:\/\/)?(?:\/var(?=\/run\/))?/, 'unix://')
    : DEFAULT_CRI_SOCKET;
}

export function imageOf(manifest = ''): { repository: string | undefined; tag: string | undefined } {
  const [, repository, tag] = /^(.+)\/[^/:]+:([^/:]+)$/.exec(manifestImage(manifest) ?? '') ?? [];
  return { repository, tag };
}

function etcdOf(listed: readonly Seen[], member: Seen): Fields {
  const flags = flagsOn(member.seen, 'etcd');
  const port = (name: string, usual: number) => unless(parseHostPorts(flagValue(flags, name))[0]?.port ?? usual, usual);
  const members = listed.filter(({ role }) => role === member.role);
  return {
    topology: member.role === 'etcd' ? 'external' : 'stacked',
    ports: {
      client: port('advertise-client-urls', defaults.ports.client),
      peer: port('initial-advertise-peer-urls', defaults.ports.peer),
      metrics: port('listen-metrics-urls', defaults.ports.metrics),
    },
    dataDir: unless(flagValue(flags, 'data-dir'), '/var/lib/etcd'),
    serverCertSANs: extraNames(members, 'etcd/server.crt'),
    peerCertSANs: extraNames(members, 'etcd/peer.crt'),
    allowEvenMembers: members.length % 2 === 0 ? 'the adopted cluster has as many' : undefined,
  };
}
