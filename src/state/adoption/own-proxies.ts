import { LOCAL_PLACE } from '../../config/fields/local-endpoint.ts';
import { PROXY_MANIFESTS } from '../../desired/installers.ts';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import { isLoopback, parseHostPorts } from '../../facts/survey/cluster.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import { liveCluster } from '../cluster-view.ts';
import { factIfKnown } from '../fact.ts';
import { traitsOn } from './adopted.ts';

// Kubespray and KubeKey give each worker a proxy on localhost that forwards to all API servers. A worker keeps it until the endpoint is as reliable. A local load
// balancer then takes over its port (see proxy-port.ts).

/** Whether the URL leads to an installer's proxy or to the machine's own API server. keelson's local load balancer is an endpoint like any other. */
export function isLocalhost(url: string | undefined): boolean {
  return parseHostPorts(url).some(({ address, port }) => isLoopback(address) && `${address}:${port}` !== LOCAL_PLACE);
}

export function apiPortOf({ desired }: View): number {
  return desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
}

/** Returns the file name of the static pod that serves the API on a worker's localhost. */
export function ownProxyOn(view: View, on: HostId): string | undefined {
  const traits = view.desired.controlPlanes.has(on) ? null : traitsOn(view, on);
  if (traits?.backends.has(`127.0.0.1:${apiPortOf(view)}`) !== true) return undefined;
  return PROXY_MANIFESTS.find((file) => traits.staticPods.has(file));
}

/** Whether the machine is a worker whose kubelet reaches the API through localhost. On a control plane, that is its own API server. */
export function kubeletUsesProxy(view: View, on: HostId): boolean {
  const server = factIfKnown(view.facts, on, 'node')?.kubeconfigServers?.get('kubelet');
  return !view.desired.controlPlanes.has(on) && isLocalhost(server);
}

/** Whether kube-proxy or the kubelet of a worker reaches the API through localhost. */
export function usesOwnProxies(view: View): boolean {
  return (
    isLocalhost(liveCluster(view)?.kubeProxy?.server) ||
    view.desired.nodes.some(({ host }) => kubeletUsesProxy(view, host))
  );
}

/** Names what needs a worker's proxy, and what keelson cannot move. A pod keeps its connection after its settings have changed, until it restarts. */
export function otherProxyUsers(view: View, on: HostId): readonly string[] {
  const proxy = liveCluster(view)?.kubeProxy;
  const restartsProxy = isLocalhost(proxy?.server) || proxy?.changed !== proxy?.runs;
  const moved = restartsProxy ? ['kubelet', 'kube-proxy'] : ['kubelet'];
  const connected = (traitsOn(view, on)?.localClients ?? []).filter(
    ({ port, program }) => (port ?? apiPortOf(view)) === apiPortOf(view) && !moved.includes(program),
  );
  const named = (liveCluster(view)?.localhostUsers ?? []).map(({ name }) => name);
  return [...named, ...connected.map(({ program }) => `${program} on ${on}`)];
}

/**
 * Whether the endpoint in cluster.yaml works as long as any control plane does: it is a load balancer, or the only control plane. A DNS name may stand for one
 * machine, so it counts only with `spec.controlPlane.loadBalancer`.
 */
export function hasLastingEndpoint(view: View): boolean {
  const { endpoint, nodes, leaving, config } = view.desired;
  if (endpoint === null || endpoint.by === 'local') return endpoint !== null;
  const places = [endpoint.host, ...nodes.flatMap(({ host }) => traitsOn(view, host)?.endpointInHosts ?? [])];
  if (places.some(isLoopback)) return false;
  const servers = [...nodes, ...leaving].filter(({ role }) => role === 'control-plane');
  const isServer = servers.some(({ host, address }) =>
    places.some((place) => place === host || urlHost(place) === urlHost(address)),
  );
  return isServer ? servers.length === 1 : config.spec.controlPlane?.loadBalancer !== undefined;
}

/** Whether `apply` moves the clients of localhost to the endpoint now. All nodes share kube-proxy's settings, so all must be there to test the endpoint. */
export function mayLeaveProxies(view: View): boolean {
  const { rotation, keyRotation, cluster, away, nodes } = view.desired;
  const areAllSeen = away.length === 0 && nodes.every(({ host }) => traitsOn(view, host) !== null);
  return (rotation ?? keyRotation ?? cluster.seed) === null && areAllSeen && hasLastingEndpoint(view);
}
