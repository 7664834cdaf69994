import { entriesOf, flagsSetBy, withEntries } from '../config/extra-args.ts';
import { parseEndpoint } from '../config/fields/address.ts';
import { goDurationSeconds } from '../config/fields/duration.ts';
import { NO_POD_SUBNET } from '../config/fields/grammar.ts';
import { LOCAL_PLACE } from '../config/fields/local-endpoint.ts';
import type { ControlPlaneComponentName } from '../config/fields/reserved-arguments.ts';
import { ownKubeletFields } from '../config/node-layers.ts';
import { patienceOf } from '../config/patience.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { urlHost } from '../model/ip.ts';
import type { KubeadmCluster, KubeadmEtcd, KubeadmNode } from '../render/kubeadm-cluster.ts';
import type { NameValue } from '../render/kubeadm-config.ts';
import { etcdCa } from './certificates.ts';
import { withFiles } from './component-files.ts';
import { withEncryption } from './encryption.ts';
import { hardeningArguments } from './hardening.ts';
import { rotationArguments } from './key-rotation.ts';
import { kubeletFlagsOf } from './kubelet.ts';
import { SERVER_ENDS_MS } from './kubernetes-versions.ts';
import { loginArguments } from './login.ts';
import { memberUrls } from './members.ts';
import { type Node, nodesOf } from './nodes.ts';
import { noFiles, type OperatorFiles } from './operator-files.ts';
import { paths } from './paths.ts';
import type { Desired } from './types.ts';

/** Returns the control plane whose own address is the endpoint, when there are several control planes. If that machine fails, no client can reach the API. */
export function endpointOwner(config: ClusterConfig): string | null {
  const controlPlanes = nodesOf(config).filter((node) => node.role === 'control-plane');
  const host = parseEndpoint(controlPlaneEndpoint(config))?.host;
  return controlPlanes.length < 2 ? null : (controlPlanes.find(({ address }) => address === host)?.name ?? null);
}

/** Returns the API server's endpoint as `host:port`: the configured one, that of the local load balancers, or the address of the only control plane. */
export function controlPlaneEndpoint(config: ClusterConfig): string {
  const { controlPlane } = config.spec;
  if (controlPlane?.loadBalancer?.kind === 'local') return LOCAL_PLACE;
  const apiServerPort = controlPlane?.apiServerPort ?? API_SERVER_PORT;
  const given = controlPlane?.endpoint;
  if (given === undefined) {
    const first = nodesOf(config).find((node) => node.role === 'control-plane');
    return joined(first?.address ?? '', apiServerPort);
  }
  const parsed = parseEndpoint(given);
  return joined(parsed?.host ?? given, parsed?.port ?? apiServerPort);
}

/** The default registry of kubeadm's images. cluster.yaml may name another one. */
export const KUBEADM_IMAGES = 'registry.k8s.io';
export const API_SERVER_PORT = 6443;

function joined(host: string, port: number): string {
  return `${urlHost(host)}:${port}`;
}

/**
 * Returns kubeadm's ClusterConfiguration for cluster.yaml. `drains` adds a shutdown delay: a stopping API server keeps serving for a moment but reports that it
 * is not ready, so that clients and load balancers move to other servers. With `host`, the result has that machine's own flags, and is not for kubeadm's ConfigMap.
 */
export function kubeadmClusterOf(
  config: ClusterConfig,
  state: Partial<Pick<Desired, 'drains' | 'anchored' | 'keyRotation' | 'files' | 'encryption'>> = {},
  host?: string,
): KubeadmCluster {
  const { drains = false, files = noFiles } = state;
  const { spec } = config;
  const { controlPlane, pki, network } = spec;
  const component = (of: ControlPlaneComponentName) => ({
    extraArgs: [...withOwnKey(flagsSetBy(entriesOf(config, of, host))), ...hardeningArguments(config, of, host)],
    extraVolumes: controlPlane?.[of].extraVolumes ?? [],
  });
  const delays = drains && !entriesOf(config, 'apiServer', host).some(({ name }) => name === DELAY);
  const server = withDelay(withEncryption(component('apiServer'), { ...state, config }), delays);
  const manager = component('controllerManager');
  const cluster: KubeadmCluster = {
    kubernetesVersion: spec.kubernetesVersion,
    controlPlaneEndpoint: controlPlaneEndpoint(config),
    encryptionAlgorithm: pki.algorithm === 'rsa-2048' ? 'RSA-2048' : 'ECDSA-P256',
    certificateValiditySeconds: goDurationSeconds(pki.leafValidity),
    caCertificateValiditySeconds: goDurationSeconds(pki.caValidity),
    ...(controlPlane?.imageRepository === undefined ? {} : { imageRepository: controlPlane.imageRepository }),
    featureGates: controlPlane?.featureGates ?? {},
    networking: {
      ...(network.podSubnet === NO_POD_SUBNET ? {} : { podSubnet: network.podSubnet }),
      serviceSubnet: network.serviceSubnet,
      dnsDomain: network.dnsDomain,
    },
    apiServer: {
      ...server,
      extraArgs: [...server.extraArgs, ...loginArguments(config, files)],
      certSANs: apiServerSans(config),
    },
    controllerManager: { ...manager, extraArgs: [...manager.extraArgs, ...rotationArguments(state)] },
    scheduler: component('scheduler'),
    etcd: etcdOf(config, host),
  };
  return withFiles(cluster, config, files);
}

const DELAY = 'shutdown-delay-duration';

/** Adds the shutdown delay to the API server's arguments if `delays` is set. */
function withDelay<T extends { extraArgs: readonly NameValue[] }>(server: T, delays: boolean): T {
  if (!delays) return server;
  return { ...server, extraArgs: [...server.extraArgs, { name: DELAY, value: `${SERVER_ENDS_MS / 1000}s` }] };
}

const OWN_KEY = { name: 'service-account-key-file', value: '/etc/kubernetes/pki/sa.pub' };

/**
 * Adds the cluster's own key if `args` sets `--service-account-key-file` only to other keys. A flag in `extraArgs` replaces kubeadm's flag of that name, so the
 * cluster's key would otherwise be dropped.
 */
function withOwnKey(args: readonly NameValue[]): readonly NameValue[] {
  const files = args.filter(({ name }) => name === OWN_KEY.name);
  return files.length === 0 || files.some(({ value }) => value === OWN_KEY.value) ? args : [OWN_KEY, ...args];
}

/** Returns the additional SANs of the API server. kubeadm adds the endpoint by itself, but not the virtual IP behind an endpoint that is a DNS name. */
function apiServerSans({ spec: { controlPlane } }: ClusterConfig): string[] {
  const virtual = controlPlane?.loadBalancer?.virtualIP;
  return [...new Set([...(virtual === undefined ? [] : [virtual]), ...(controlPlane?.apiServer.certSANs ?? [])])];
}

function etcdOf(config: ClusterConfig, on?: string): KubeadmEtcd {
  const { etcd, hosts } = config.spec;
  if (etcd.topology === 'external') {
    return {
      is: 'external',
      endpoints: hosts
        .filter((host) => host.roles.includes('etcd'))
        // The endpoints are sorted, so that a new order in cluster.yaml does not restart every API server.
        .toSorted((a, b) => (a.name < b.name ? -1 : 1))
        .map(({ address }) => memberUrls(address, etcd.ports).clientUrl),
      caFile: etcdCa.certPath,
      certFile: '/etc/kubernetes/pki/apiserver-etcd-client.crt',
      keyFile: '/etc/kubernetes/pki/apiserver-etcd-client.key',
    };
  }
  return {
    is: 'local',
    dataDir: etcd.dataDir,
    image: {
      ...(etcd.imageRepository === undefined ? {} : { repository: etcd.imageRepository }),
      ...(etcd.imageTag === undefined ? {} : { tag: etcd.imageTag }),
    },
    extraArgs: flagsSetBy(withEntries(tuning(etcd), entriesOf(config, 'etcd', on))),
    serverCertSANs: etcd.serverCertSANs,
    peerCertSANs: etcd.peerCertSANs,
  };
}

/** Converts the etcd tuning fields of cluster.yaml to etcd flags. */
function tuning(etcd: ClusterConfig['spec']['etcd']): NameValue[] {
  const flags = [
    { name: 'quota-backend-bytes', value: etcd.quotaBackendBytes },
    { name: 'heartbeat-interval', value: etcd.heartbeatIntervalMs },
    { name: 'election-timeout', value: etcd.electionTimeoutMs },
  ];
  return flags.flatMap(({ name, value }) => (value === undefined ? [] : [{ name, value: String(value) }]));
}

/** Returns the part of kubeadm's init or join configuration that is specific to one machine. */
export function kubeadmNodeOf(
  config: ClusterConfig,
  node: Node,
  criSocket: string,
  { patches }: OperatorFiles,
): KubeadmNode {
  const { spec } = config;
  const { starts } = patienceOf(config);
  return {
    nodeName: node.name,
    criSocket,
    taints: node.taints.map(({ key, value, effect }) => ({ key, ...(value === '' ? {} : { value }), effect })),
    labels: Object.fromEntries(node.labels),
    // `node-ip` is set because the kubelet may otherwise choose a different address from the one in cluster.yaml.
    kubeletExtraArgs: [{ name: 'node-ip', value: node.address }],
    // A control plane that joins again still has the systemd sockets of `spec.monitoring` on these ports. kubeadm would report the ports as in use.
    ignorePreflightErrors: [
      ...spec.kubeadm.ignorePreflightErrors,
      ...(spec.monitoring !== undefined && node.role === 'control-plane' ? ['Port-10257', 'Port-10259'] : []),
    ],
    ...(patches[node.host] === undefined ? {} : { patchesDirectory: paths.patchDirectory }),
    ...(starts === 1 ? {} : { patience: starts }),
  };
}

/**
 * Returns the machine's settings for `kubeadm init` and `kubeadm join`. They include the kubelet's flags, because both commands write those flags.
 * state/nodes/kubelet-flags.ts explains why `hostname-override` is set.
 */
export function registrationOf({ config, criSocket, files }: Desired, node: Node): KubeadmNode {
  const settings = kubeadmNodeOf(config, node, criSocket, files);
  const flags = new Map([
    ...settings.kubeletExtraArgs.map(({ name, value }) => [name, value] as const),
    ['hostname-override', node.name],
    ...kubeletFlagsOf({ config }, node.host),
  ]);
  const hasOwn = Object.keys(ownKubeletFields(config, node.host)).length > 0;
  return {
    ...settings,
    kubeletExtraArgs: [...flags].map(([name, value]) => ({ name, value })),
    ...(hasOwn && { patchesDirectory: paths.patchDirectory }),
  };
}

/** The argument that etcd gets after the cluster's bootstrap, so that no member can start a second cluster. */
export const EXISTING: readonly NameValue[] = [{ name: 'initial-cluster-state', value: 'existing' }];

/** etcd reads these flags only when it starts without data. */
export const BOOTSTRAP_FLAGS = ['initial-cluster', 'initial-cluster-state', 'initial-cluster-token'];

export function withExistingEtcd(cluster: KubeadmCluster): KubeadmCluster {
  const { etcd } = cluster;
  return etcd.is === 'external'
    ? cluster
    : { ...cluster, etcd: { ...etcd, extraArgs: [...etcd.extraArgs, ...EXISTING] } };
}
