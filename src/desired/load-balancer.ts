import { parseEndpoint } from '../config/fields/address.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { digestOf } from '../model/canonical-json.ts';
import { type HostId, hostId } from '../model/ids.ts';
import type { HaproxyServer } from '../render/haproxy.ts';
import { API_SERVER_PORT, controlPlaneEndpoint } from './kubeadm-cluster.ts';
import { type Node, nodesOf } from './nodes.ts';
import type { Desired } from './types.ts';

/** A machine that may hold the virtual IP. */
export interface BalancerHost {
  host: HostId;
  name: string;
  address: string;
  /** The machine's VRRP priority. The healthy machine with the highest priority holds the virtual IP. */
  priority: number;
  /** Whether an API server also listens on the machine. */
  controlPlane: boolean;
}

/** haproxy forwards requests to the API servers, and keepalived moves the virtual IP. */
export interface HaproxyKeepalived {
  kind: 'haproxy-keepalived';
  /** The machines, sorted by priority, the highest first. */
  hosts: readonly BalancerHost[];
  /** The port on which haproxy listens. It is the endpoint's port. */
  port: number;
  apiServerPort: number;
  servers: readonly HaproxyServer[];
  virtualIp: string;
  /** The network interface for the virtual IP; null for the interface with the machine's address. */
  interface: string | null;
  virtualRouterId: number;
  advertSeconds: number;
  check: { seconds: number; fall: number; rise: number };
  peers: 'unicast' | 'multicast';
  authPass: string;
  /**
   * Whether API servers have a shutdown delay, during which they report that they are not ready. If so, haproxy checks their readiness instead of their
   * liveness.
   */
  drains: boolean;
  runs: BalancerRuns;
}

/** How haproxy and keepalived run: as services of the machine, or as static pods of its kubelet. */
export type BalancerRuns =
  { as: 'service' } | { as: 'static-pod'; images: { readonly haproxy: string; readonly keepalived: string } };

/**
 * kube-vip is a static pod on every control plane, and moves the virtual IP. Connections to the virtual IP go directly to the API server of the machine that
 * holds it.
 */
export interface KubeVip {
  kind: 'kube-vip';
  hosts: readonly HostId[];
  image: string;
  virtualIp: string;
  port: number;
  interface: string | null;
}

/** A load balancer with a virtual IP. */
export type LoadBalancer = HaproxyKeepalived | KubeVip;

/** Each node has a haproxy on its loopback, which forwards to the API servers. */
export interface LocalBalancer {
  servers: readonly HaproxyServer[];
}

/** The endpoint of the API servers, as configured. */
export interface Endpoint {
  /** A name or an address. An IPv6 address has no brackets. */
  host: string;
  port: number;
  /** The load balancer behind the endpoint; `user` for one that keelson does not manage. */
  by: 'haproxy-keepalived' | 'kube-vip' | 'local' | 'user';
}

/** Returns the endpoint; null when none is configured, because clients use the address of the only control plane. */
export function endpointOf(config: ClusterConfig): Endpoint | null {
  const { controlPlane } = config.spec;
  const kind = controlPlane?.loadBalancer?.kind ?? 'external';
  if (controlPlane?.endpoint === undefined && kind !== 'local') return null;
  const parsed = parseEndpoint(controlPlaneEndpoint(config));
  if (parsed === null) return null;
  return { host: parsed.host, port: parsed.port ?? API_SERVER_PORT, by: kind === 'external' ? 'user' : kind };
}

/**
 * Returns the control planes that test whether the endpoint answers. Normally this is the first one. If the user runs the load balancer, all control planes
 * test it, because keelson does not know the network between them and that load balancer.
 */
export function endpointWatchers({ endpoint, nodes }: Pick<Desired, 'endpoint' | 'nodes'>): readonly HostId[] {
  if (endpoint === null) return [];
  const controlPlanes = nodes.filter((node) => node.role === 'control-plane').map(({ host }) => host);
  return endpoint.by === 'user' ? controlPlanes : controlPlanes.slice(0, 1);
}

/** Returns the machines that may hold the virtual IP, including machines that are being removed from the cluster. */
export function holdersOf({
  loadBalancer,
  leaving,
  config,
}: Pick<Desired, 'loadBalancer' | 'leaving' | 'config'>): readonly HostId[] {
  if (loadBalancer === null) return [];
  const hosts = loadBalancer.kind === 'kube-vip' ? loadBalancer.hosts : loadBalancer.hosts.map(({ host }) => host);
  const where = config.spec.controlPlane?.loadBalancer?.hosts;
  return [...hosts, ...leaving.filter(({ role, replaced }) => role === where && !replaced).map(({ host }) => host)];
}

export function localBalancerOf(config: ClusterConfig): LocalBalancer | null {
  return config.spec.controlPlane?.loadBalancer?.kind === 'local' ? { servers: apiServersOf(config) } : null;
}

/** Returns the API servers of the control planes in cluster.yaml. */
export function apiServersOf(config: ClusterConfig): readonly HaproxyServer[] {
  const port = config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  return nodesOf(config).flatMap(({ name, address, role }) =>
    role === 'control-plane' ? [{ name, address, port }] : [],
  );
}

/** Returns the load balancer with a virtual IP that keelson manages; null when there is none. `clusterUid` is null until the vault has one. */
export function loadBalancerOf(config: ClusterConfig, clusterUid: string | null, drains: boolean): LoadBalancer | null {
  const { controlPlane } = config.spec;
  const section = controlPlane?.loadBalancer;
  if (controlPlane === undefined || section === undefined || section.kind === 'external' || section.kind === 'local')
    return null;
  const { virtualIP } = section;
  if (virtualIP === undefined) throw new Error(`a load balancer of kind ${section.kind} without a virtual IP`);
  const controlPlanes = nodesOf(config).filter((node) => node.role === 'control-plane');
  const { apiServerPort } = controlPlane;
  const common = { virtualIp: virtualIP, interface: section.interface ?? null };
  if (section.kind === 'kube-vip') {
    return {
      kind: 'kube-vip',
      ...common,
      hosts: controlPlanes.map(({ host }) => host),
      image: section.images.kubeVip,
      port: apiServerPort,
    };
  }
  const { keepalived } = section;
  return {
    kind: 'haproxy-keepalived',
    ...common,
    hosts: machinesOf(config, controlPlanes).map((machine, index) => ({
      ...machine,
      priority: keepalived.priority - index,
      controlPlane: section.hosts === 'control-plane',
    })),
    port: endpointOf(config)?.port ?? apiServerPort,
    apiServerPort,
    servers: apiServersOf(config),
    virtualRouterId: keepalived.virtualRouterID,
    advertSeconds: keepalived.advertInterval,
    check: { seconds: keepalived.checkInterval, fall: keepalived.fall, rise: keepalived.rise },
    peers: keepalived.multicast ? 'multicast' : 'unicast',
    authPass: authPassOf(clusterUid),
    drains,
    runs:
      section.runAs === 'service'
        ? { as: 'service' }
        : { as: 'static-pod', images: { haproxy: section.images.haproxy, keepalived: section.images.keepalived } },
  };
}

/** Returns the images for the pods of the load balancer, which run only on control planes. */
export function balancerImages(balancer: LoadBalancer | null): readonly string[] {
  if (balancer === null) return [];
  if (balancer.kind === 'kube-vip') return [balancer.image];
  return balancer.runs.as === 'service' ? [] : [balancer.runs.images.haproxy, balancer.runs.images.keepalived];
}

function machinesOf(
  { spec }: ClusterConfig,
  controlPlanes: readonly Node[],
): readonly Pick<BalancerHost, 'host' | 'name' | 'address'>[] {
  if (spec.controlPlane?.loadBalancer?.hosts !== 'load-balancer')
    return controlPlanes.map(({ host, name, address }) => ({ host, name, address }));
  return spec.hosts
    .filter(({ roles }) => roles.includes('load-balancer'))
    .map(({ name, address }) => ({ host: hostId(name), name, address }));
}

/**
 * Returns the VRRP password: eight characters that every advert contains in clear text. It is not a secret, and only separates two clusters that use the same
 * virtual router id by accident. So it is derived from the cluster's uid, and not stored.
 */
function authPassOf(clusterUid: string | null): string {
  if (clusterUid === null) return 'thisrun';
  return digestOf({ vrrp: clusterUid }).slice('sha256:'.length, 'sha256:'.length + 8);
}

/** Returns the longest time until another machine takes over the virtual IP: keepalived waits for three advert intervals, plus less than one more. */
export function takeoverMs(balancer: LoadBalancer | null): number {
  return balancer?.kind === 'haproxy-keepalived' ? balancer.advertSeconds * 4_000 : 4_000;
}
