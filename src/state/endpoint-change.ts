import { parseEndpoint } from '../config/fields/address.ts';
import { API_SERVER_PORT, controlPlaneEndpoint } from '../desired/kubeadm-cluster.ts';
import { urlHost } from '../desired/members.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { kubeadmNetworking } from '../render/cluster-configuration.ts';
import { clusterOf } from './cluster-view.ts';

// A cluster gets an endpoint if it has none, or only the address of one control plane. That address keeps working, so the clients can move one at a time.

/**
 * Returns the state of the change to the endpoint in cluster.yaml; null if there is none.
 * - `wanted`: kubeadm's ConfigMap does not have the endpoint yet.
 * - `published`: it has, and some clients may still use a control plane's address.
 */
export function endpointChange(view: View): 'wanted' | 'published' | null {
  const cluster = clusterOf(view);
  const running = runningEndpoint(view);
  if (cluster === null || running === undefined) return null;
  if (running === controlPlaneEndpoint(view.desired.config))
    return cluster.formerServer === undefined ? null : 'published';
  const mayChange = running === null || ownerOf(view, running) !== undefined || isOnMachines(view);
  return view.desired.endpoint !== null && mayChange ? 'wanted' : null;
}

/** Whether the control planes already use the endpoint. The ConfigMaps are then older than the machines, as after the restore of a backup. */
function isOnMachines(view: View): boolean {
  const servers = [...view.desired.controlPlanes.keys()].flatMap((on) => {
    const node = view.facts.hosts.get(on)?.node;
    return (node?.is === 'known' && node.value?.kubeconfigServers?.get('admin')) || [];
  });
  return servers.length > 0 && servers.every((server) => server === endpointUrl(view));
}

/** Returns the URL that clients had before the change. Its machine may have left the cluster since. */
export function formerServer(view: View): string | undefined {
  return clusterOf(view)?.formerServer ?? clusterOf(view)?.joinServer;
}

/** Returns the endpoint in kubeadm's ConfigMap as `host:port`; null if it has none, and undefined if the ConfigMap is unknown. */
export function runningEndpoint(view: View): string | null | undefined {
  const there = kubeadmNetworking(clusterOf(view)?.kubeadmConfig ?? '');
  return there === null ? undefined : placeOf(view, there.controlPlaneEndpoint ?? '');
}

/**
 * Whether a client with this server URL has to move to the endpoint. A client of a load balancer on its own node stays. So does a client of `own`, the control
 * plane on which it runs.
 */
export function isToMove(view: View, server: string | undefined, own?: HostId): boolean {
  const place = placeOf(view, server ?? '');
  if (place === null || place === controlPlaneEndpoint(view.desired.config) || endpointChange(view) === null)
    return false;
  const owner = ownerOf(view, place);
  return owner === undefined ? place === placeOf(view, formerServer(view) ?? '') : owner !== own;
}

export function endpointUrl({ desired }: View): string {
  return `https://${controlPlaneEndpoint(desired.config)}`;
}

/** Returns the control plane whose API server listens at this `host:port`. */
function ownerOf(view: View, place: string): HostId | undefined {
  const { nodes, leaving } = view.desired;
  return [...nodes, ...leaving].find(
    ({ host, address, role }) =>
      role === 'control-plane' && [host, urlHost(address)].some((name) => placeOf(view, name) === place),
  )?.host;
}

function placeOf({ desired }: View, server: string): string | null {
  const parsed = parseEndpoint(server.replace(/^https:\/\/|\/$/g, ''));
  const port = parsed?.port ?? desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  return parsed === null ? null : `${urlHost(parsed.host)}:${port}`;
}
