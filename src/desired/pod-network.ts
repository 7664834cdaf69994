import type { ClusterConfig } from '../config/schema.ts';
import { defaultImages } from '../model/components.ts';

/** The properties of a pod network that keelson's steps and checks depend on. */
export interface PodNetwork {
  /** Whether keelson installs the pod network. If not, keelson neither tests the network nor removes it from a machine. */
  isInstalled: boolean;
  /** Whether it is keelson's own flannel, whose pods, interfaces and faults keelson knows. It needs kube-proxy. */
  isFlannel: boolean;
  /** The name of the network's configuration file in /etc/cni/net.d, if keelson knows it. */
  cniFile?: string;
  /**
   * The path of the CNI plug-in that the software bundle must contain, because the network's pods do not install it. Only keelson's flannel sets this field.
   * The pods of other networks may overwrite the bundle's plug-ins with their own.
   */
  plugin?: string;
  /** The kernel modules that the pod network needs in order to start. */
  modules: readonly string[];
  /** The UDP port of its tunnels between nodes, if keelson knows it. */
  tunnelPort?: number;
}

/** The file in which flannel describes the pod network to the container runtime. */
export const FLANNEL_FILE = '10-flannel.conflist';

/** The CNI plug-ins that containerd calls for a pod of flannel. */
export const FLANNEL_PLUGINS = ['bridge', 'flannel', 'host-local', 'loopback', 'portmap'].map(
  (name) => `/opt/cni/bin/${name}`,
);

const OF_THE_USER: PodNetwork = { isInstalled: true, isFlannel: false, modules: [] };

const podNetworks: Readonly<Record<ClusterConfig['spec']['network']['cni']['kind'], PodNetwork>> = {
  flannel: {
    isInstalled: true,
    isFlannel: true,
    cniFile: FLANNEL_FILE,
    plugin: '/opt/cni/bin/flannel',
    modules: ['br_netfilter'],
    tunnelPort: 8472,
  },
  chart: OF_THE_USER,
  manifest: OF_THE_USER,
  none: { ...OF_THE_USER, isInstalled: false },
};

export function podNetworkOf({ spec }: ClusterConfig): PodNetwork {
  return podNetworks[spec.network.cni.kind];
}

/** Returns the image with which flannel's pods enforce NetworkPolicies; undefined if they do not. */
export function policiesImage({ spec }: ClusterConfig): string | undefined {
  const { kind, networkPolicies, networkPoliciesImage = defaultImages['kube-router'] } = spec.network.cni;
  return kind === 'flannel' && networkPolicies === true ? networkPoliciesImage : undefined;
}

/**
 * Returns the name under which the vault records the pod network. For a Helm chart, this includes the name of the Helm release. Installing the chart under
 * another release name would create a second pod network.
 */
export function podNetworkName({
  spec: {
    network: { cni },
  },
}: ClusterConfig): string {
  return cni.kind === 'chart' ? chartNetworkName(cni) : cni.kind;
}

export function chartNetworkName({
  namespace,
  name,
}: {
  namespace?: string | undefined;
  name?: string | undefined;
}): string {
  return `chart with the release ${namespace}/${name}`;
}

export interface ReleaseName {
  namespace: string;
  name: string;
}

/** Returns the release in a result of {@link podNetworkName}; null if that network is no chart. */
export function releaseIn(network: string): ReleaseName | null {
  const [, namespace, name] = /^chart with the release (.+)\/(.+)$/.exec(network) ?? [];
  return namespace === undefined || name === undefined ? null : { namespace, name };
}
