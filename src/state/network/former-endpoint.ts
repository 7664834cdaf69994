import { parseEndpoint } from '../../config/fields/address.ts';
import { LOCAL_PLACE } from '../../config/fields/local-endpoint.ts';
import { kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { holdersOf } from '../../desired/load-balancer.ts';
import { mayBalance } from '../../desired/managed.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { parseIp, urlHost } from '../../model/ip.ts';
import { haproxyPorts } from '../../render/haproxy.ts';
import { keepalivedAddresses } from '../../render/keepalived.ts';
import { kubeVipAddresses } from '../../render/kube-vip.ts';
import { apiPortOf, isLocalhost } from '../adoption/own-proxies.ts';
import { wasEverComplete } from '../cluster-complete.ts';
import { liveCluster } from '../cluster-view.ts';
import { factIfKnown } from '../fact.ts';
import { isMarked } from '../owner.ts';
import { adminPlaces, formerPlaces, ownerOf } from './endpoint-change.ts';
import { hasLocalBalancer } from './local-balancer.ts';
import { inSubnet, isSameAddress } from './virtual-ip.ts';

// An old endpoint keeps its virtual IP, its port and its SAN until all clients have left it. The load balancer's own files are the record of the first two, so
// they also survive a run in which no API server answers.

/** Returns the machines that may hold a virtual IP. A cluster that has changed to local load balancers may still have the old one. */
export function carriersOf({ desired }: View): readonly HostId[] {
  if (desired.localBalancer === null) return holdersOf(desired);
  return desired.machines.filter(({ id }) => mayBalance(desired, id)).map(({ id }) => id);
}

/** Returns the nodes whose local load balancer cluster.yaml no longer asks for. */
export function formerLocalBalancers(view: View): readonly HostId[] {
  const { localBalancer, nodes } = view.desired;
  return localBalancer === null ? nodes.map(({ host }) => host).filter((on) => hasLocalBalancer(view, on)) : [];
}

/** Returns keelson's load balancer file on a machine. A new machine gets that of its peers, because it must serve the same addresses. */
function fileOf(view: View, on: HostId, path: string): string {
  for (const host of wasEverComplete(view) ? [on, ...holdersOf(view.desired)] : []) {
    const files = factIfKnown(view.facts, host, 'files');
    if (files !== undefined && isMarked(files, path)) return files.text.get(path) ?? '';
  }
  return '';
}

/** Returns the virtual IPs in the machine's present configuration, without those that are in none of its networks. */
export function carriedAddresses(view: View, on: HostId): readonly string[] {
  const ofKubeVip = () => kubeVipAddresses(fileOf(view, on, paths.kubeVipManifest));
  const ofKeepalived = () => keepalivedAddresses(fileOf(view, on, paths.keepalivedConfig));
  if (view.desired.localBalancer !== null) return [...ofKubeVip(), ...ofKeepalived()];
  const all = view.desired.loadBalancer?.kind === 'kube-vip' ? ofKubeVip() : ofKeepalived();
  const own = view.desired.machines.find(({ id }) => id === on)?.address ?? '';
  const present = factIfKnown(view.facts, on, 'balancer')?.addresses ?? [];
  const name =
    view.desired.loadBalancer?.interface ?? present.find(({ address }) => isSameAddress(address, own))?.interface;
  // A virtual IP that the machine holds is no proof of a network.
  const networks = present.filter((one) => one.interface === name && !all.some((ip) => isSameAddress(ip, one.address)));
  return all.filter((ip) => networks.some(({ address, prefixLength }) => inSubnet(ip, address, prefixLength)));
}

/** Returns the virtual IPs that a machine must serve: the present ones in their order, and then that of cluster.yaml. */
export function servedAddresses(view: View, on: HostId, wanted: string): readonly string[] {
  return [...new Set([...carriedAddresses(view, on).map((ip) => (isSameAddress(ip, wanted) ? wanted : ip)), wanted])];
}

export function formerAddresses(view: View): readonly string[] {
  const all = carriersOf(view).flatMap((on) => carriedAddresses(view, on));
  return [...new Set(all)].filter((ip) => !isSameAddress(ip, view.desired.loadBalancer?.virtualIp ?? ''));
}

export function formerPorts(view: View, hosts = carriersOf(view)): readonly number[] {
  const all = hosts.flatMap((on) => haproxyPorts(fileOf(view, on, paths.haproxyConfig)));
  return [...new Set(all)].filter((port) => port !== view.desired.loadBalancer?.port);
}

const hostOf = (place: string): string => parseEndpoint(place)?.host ?? '';

/** Returns the names and addresses of old endpoints that clients may still use. While no API server answers, admin.conf shows the old endpoint. */
export function formerNames(view: View): readonly string[] {
  if (view.desired.endpoint === null && liveCluster(view) === null) return [];
  const places = liveCluster(view) === null ? adminPlaces(view) : formerPlaces(view);
  return [...new Set([...places.map(hostOf), ...formerAddresses(view)])];
}

/** Whether the load balancer has a virtual IP or a port to give up. The user keeps both by listing the old address in `certSANs`. */
export function balancerShrinks(view: View): boolean {
  const listed = view.desired.config.spec.controlPlane?.apiServer.certSANs ?? [];
  const addresses = formerAddresses(view);
  const isKept = addresses.some((ip) => listed.some((name) => isSameAddress(name, ip)));
  return !isKept && addresses.length + formerPorts(view).length > 0;
}

/** Returns the DNS names that must keep working: the endpoint's, and those in `certSANs`. */
export function keptNames({ desired: { config, endpoint } }: View): readonly string[] {
  const all = [endpoint?.host ?? [], config.spec.controlPlane?.apiServer.certSANs ?? []].flat();
  return [...new Set(all)].filter((name) => parseIp(name) === null && !name.startsWith('*'));
}

/** Returns each `host:port` that clients must have left at the end of the change. */
export function retiredPlaces(view: View): readonly string[] {
  const { certSANs } = kubeadmClusterOf(view.desired.config).apiServer;
  const named = formerPlaces(view).filter(
    (place) =>
      ownerOf(view, place) === undefined && !isLocalhost(`https://${place}`) && !certSANs.includes(hostOf(place)),
  );
  const local = formerLocalBalancers(view).length > 0 ? [LOCAL_PLACE] : [];
  return [...new Set([...named, ...local, ...(balancerShrinks(view) ? balancedPlaces(view) : [])])];
}

/** Returns each `host:port` that has an old virtual IP, or an old port of haproxy. */
function balancedPlaces(view: View): readonly string[] {
  const { loadBalancer, endpoint } = view.desired;
  const [addresses, ports] = [formerAddresses(view), formerPorts(view)];
  // An old load balancer without a port of its own is kube-vip.
  const served =
    loadBalancer === null ? (ports.length === 0 ? [apiPortOf(view)] : ports) : [...ports, loadBalancer.port];
  const staying = loadBalancer === null || endpoint === null ? [] : [endpoint.host, loadBalancer.virtualIp];
  return [
    ...addresses.flatMap((ip) => served.map((port) => `${urlHost(ip)}:${port}`)),
    ...ports.flatMap((port) => staying.map((host) => `${urlHost(host)}:${port}`)),
  ];
}

/** Returns the Nodes whose kubelets keelson cannot move, because cluster.yaml does not list them. */
export function unmanagedNodes(view: View): readonly string[] {
  const { nodes, leaving, away } = view.desired;
  const known = new Set<string>([
    ...nodes.map(({ name }) => name),
    ...leaving.map(({ host }) => host),
    ...away.map(({ id }) => id),
  ]);
  return [...(liveCluster(view)?.nodes.keys() ?? [])].filter((name) => !known.has(name));
}
