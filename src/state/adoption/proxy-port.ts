import { LOCAL_PLACE } from '../../config/fields/local-endpoint.ts';
import { paths } from '../../desired/paths.ts';
import { parseHostPorts } from '../../facts/survey/cluster.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { localHaproxyBinds } from '../../render/local-haproxy.ts';
import { liveCluster } from '../cluster-view.ts';
import { textOn } from '../fact.ts';
import { traitsOn } from './adopted.ts';
import { apiPortOf, isLocalhost, ownProxyOn } from './own-proxies.ts';

// An installer points the pod network at localhost:6443. That is a proxy on a worker, and the API server on a control plane. A worker's local load balancer
// takes over that port, so these clients need no change. Its configuration is the record: a port that it has once stays.

/** Returns each `address:port` that the node's local load balancer has taken over. */
export function takenPlaces(view: View, on: HostId): readonly string[] {
  return localHaproxyBinds(textOn(view, on, paths.localHaproxyConfig) ?? '').filter((place) => place !== LOCAL_PLACE);
}

/** Returns each `address:port` of the installer's proxy on a worker; none if it never had one. The proxy's configuration stays after the pod has ended. */
export function proxyPlaces(view: View, on: HostId): readonly string[] {
  const traits = traitsOn(view, on);
  if (traits === null || (!traits.hadProxy && ownProxyOn(view, on) === undefined)) return [];
  const ipv6 = `[::1]:${apiPortOf(view)}`;
  return [`127.0.0.1:${apiPortOf(view)}`, ...(traits.backends.has(ipv6) ? [ipv6] : [])];
}

/** Returns each `address:port` that the node's local load balancer must serve besides the endpoint. It adds none while another program has the port. */
export function inheritedPlaces(view: View, on: HostId): readonly string[] {
  if (view.desired.controlPlanes.has(on)) return [];
  const taken = takenPlaces(view, on);
  if (taken.length > 0) return taken;
  const isFree = traitsOn(view, on)?.ports.includes(apiPortOf(view)) === false && ownProxyOn(view, on) === undefined;
  if (!isFree) return [];
  const own = proxyPlaces(view, on);
  return own.length > 0 ? own : usualPlaces(view);
}

/** Returns the places for a worker that has had no proxy: those of the other workers, or the one that kube-proxy or a DaemonSet names. */
const usualPlaces = rememberedByIdentity((view: View): readonly string[] => {
  for (const { host, role } of [...view.desired.nodes, ...view.desired.leaving]) {
    const places = role === 'worker' ? [...takenPlaces(view, host), ...proxyPlaces(view, host)] : [];
    if (places.length > 0) return [...new Set(places)];
  }
  return namedPorts(view).includes(apiPortOf(view)) ? [`127.0.0.1:${apiPortOf(view)}`] : [];
});

/** Returns the ports on localhost at which kube-proxy and other DaemonSets look for the API; undefined for an object that could not be read. */
export function namedPorts(view: View): readonly (number | undefined)[] {
  const { kubeProxy, localhostUsers = [] } = liveCluster(view) ?? {};
  const ofProxy = isLocalhost(kubeProxy?.server) ? parseHostPorts(kubeProxy?.server) : [];
  return [...ofProxy, ...localhostUsers].map(({ port }) => port);
}

/** Whether cluster.yaml gives the node all that kube-proxy and other DaemonSets expect on localhost. */
export function getsNamedPorts(view: View, on: HostId): boolean {
  const { localBalancer, controlPlanes } = view.desired;
  if (localBalancer === null || namedPorts(view).some((port) => port !== apiPortOf(view))) return false;
  return controlPlanes.has(on) || inheritedPlaces(view, on).length > 0;
}

/** Whether the node is a worker whose local load balancer has yet to take the port of the installer's proxy. */
export function awaitsProxyPort(view: View, on: HostId): boolean {
  const { localBalancer, controlPlanes } = view.desired;
  if (localBalancer === null || controlPlanes.has(on)) return false;
  return ownProxyOn(view, on) !== undefined || (proxyPlaces(view, on).length > 0 && takenPlaces(view, on).length === 0);
}
