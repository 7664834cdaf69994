import { parseEndpoint } from '../../config/fields/address.ts';
import { API_SERVER_PORT, controlPlaneEndpoint, kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { API_SERVER_CERTIFICATE } from '../../desired/node-certificates.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { parseIp, urlHost } from '../../model/ip.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { kubeadmNetworking } from '../../render/cluster-configuration.ts';
import { isLocalhost, usesOwnProxies } from '../adoption/own-proxies.ts';
import { wasEverComplete } from '../cluster-complete.ts';
import { liveCluster } from '../cluster-view.ts';
import { factIfKnown, textOn } from '../fact.ts';

// A running cluster can get another control plane endpoint. The old one keeps working (see former-endpoint.ts), so the clients can move one at a time.

/**
 * Returns how far the cluster has got in switching to the control plane endpoint in cluster.yaml; null if no switch is pending.
 * - `wanted`: kubeadm's ConfigMap does not have the endpoint yet.
 * - `published`: the ConfigMap has the endpoint, but some clients may still use an old one.
 */
export function endpointChange(view: View): 'wanted' | 'published' | null {
  const cluster = liveCluster(view);
  const running = runningEndpoint(view);
  if (cluster === null || running === undefined) return null;
  if (running === null && view.desired.endpoint === null && namesLostAddress(view, cluster.joinServer)) return 'wanted';
  if (running === null ? view.desired.endpoint === null : running === controlPlaneEndpoint(view.desired.config))
    return cluster.formerServer === undefined ? null : 'published';
  return running === null || wasEverComplete(view) || ownerOf(view, running) !== undefined || isOnMachines(view)
    ? 'wanted'
    : null;
}

/** Whether cluster-info has an address that the only control plane has left. A restore can bring it back. */
function namesLostAddress(view: View, joinServer = ''): boolean {
  const place = placeOf(view, joinServer);
  const host = parseEndpoint(place ?? '')?.host ?? '';
  if (place === null || isLocalhost(joinServer) || parseIp(host) === null) return false;
  // An administrator may have published another address of the machine, such as one behind NAT.
  if (kubeadmClusterOf(view.desired.config).apiServer.certSANs.includes(host)) return false;
  return ownerOf(view, place) === undefined && isOnMachines(view);
}

/** Returns the SANs of a control plane's API server; undefined if its certificate cannot be read. */
export function certifiedNames(view: View, on: HostId): readonly string[] | undefined {
  const found = tryParseCertificate(textOn(view, on, API_SERVER_CERTIFICATE) ?? '');
  return found === null ? undefined : [...found.dns, ...found.ips];
}

/** Returns the old endpoint's name, if the API servers' certificates would lose it while the nodes' own proxies still serve it. */
export function droppedName(view: View): string | undefined {
  const running = runningEndpoint(view);
  if (!usesOwnProxies(view)) return undefined;
  if (typeof running !== 'string' || ownerOf(view, running) !== undefined || isOnMachines(view)) return undefined;
  const { config, endpoint } = view.desired;
  const name = parseEndpoint(running)?.host;
  return [endpoint?.host, ...kubeadmClusterOf(config).apiServer.certSANs].includes(name) ? undefined : name;
}

/**
 * Whether the control planes' admin.conf files already use the endpoint from cluster.yaml. If so, a different endpoint in kubeadm's ConfigMaps is just out of
 * date, for example after an older backup was restored.
 */
export function isOnMachines(view: View): boolean {
  const places = adminPlaces(view);
  return places.length > 0 && places.every((place) => place === controlPlaneEndpoint(view.desired.config));
}

/** Returns the servers in the control planes' admin.conf files, as `host:port`. */
export function adminPlaces(view: View): readonly string[] {
  return [...view.desired.controlPlanes.keys()].flatMap((on) => {
    const node = factIfKnown(view.facts, on, 'node');
    return placeOf(view, node?.kubeconfigServers?.get('admin') ?? '') ?? [];
  });
}

/** Returns the endpoints that clients are leaving, as `host:port`. There are several if cluster.yaml has changed again before all clients had moved. */
export function formerPlaces(view: View): readonly string[] {
  if (endpointChange(view) === null) return [];
  const { formerServer = '', joinServer = '' } = liveCluster(view) ?? {};
  const servers = [...formerServer.split(' '), joinServer, runningEndpoint(view) ?? ''];
  const places = new Set(servers.flatMap((server) => placeOf(view, server) ?? []));
  return [...places].filter((place) => place !== controlPlaneEndpoint(view.desired.config));
}

/** Returns the endpoint in kubeadm's ConfigMap as `host:port`; null if it has none, and undefined if the ConfigMap is unknown. */
export function runningEndpoint(view: View): string | null | undefined {
  const there = kubeadmNetworking(liveCluster(view)?.kubeadmConfig ?? '');
  return there === null ? undefined : placeOf(view, there.controlPlaneEndpoint ?? '');
}

/**
 * Whether a client that connects to the URL `server` must switch to the control plane endpoint. A client keeps its URL if it uses the API server on its own
 * machine. Clients of localhost move later, and only to an endpoint that is as reliable as their proxy. `own` is the control plane on which the client runs, if any.
 */
export function isToMove(view: View, server: string | undefined, own?: HostId): boolean {
  const place = placeOf(view, server ?? '');
  if (isLocalhost(server)) return false;
  if (place === null || place === controlPlaneEndpoint(view.desired.config) || endpointChange(view) === null)
    return false;
  const owner = ownerOf(view, place);
  return owner === undefined ? formerPlaces(view).includes(place) : owner !== own;
}

export function endpointUrl({ desired }: View): string {
  return `https://${controlPlaneEndpoint(desired.config)}`;
}

/** Returns the control plane whose API server listens at this `host:port`. */
export function ownerOf(view: View, place: string): HostId | undefined {
  const { nodes, leaving } = view.desired;
  return [...nodes, ...leaving].find(
    ({ host, address, role }) =>
      role === 'control-plane' && [host, urlHost(address)].some((name) => placeOf(view, name) === place),
  )?.host;
}

export function placeOf({ desired }: View, server: string): string | null {
  const parsed = parseEndpoint(server.replace(/^https:\/\/|\/$/g, ''));
  const port = parsed?.port ?? desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  return parsed === null ? null : `${urlHost(parsed.host)}:${port}`;
}
