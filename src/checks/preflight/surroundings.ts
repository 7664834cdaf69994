import { posix } from 'node:path';
import { parseEndpoint } from '../../config/fields/address.ts';
import { overlap, parsePrefix } from '../../config/fields/prefix.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { kubeletOf } from '../../desired/kubelet.ts';
import { nodeSysctls } from '../../desired/node-system.ts';
import { paths } from '../../desired/paths.ts';
import { bypassesProxy } from '../../desired/proxy.ts';
import type { FitnessFact } from '../../facts/preflight/types.ts';
import type { Finding, Severity } from '../../model/finding.ts';
import { foreignNetwork } from '../../state/network/foreign-networks.ts';
import { sanitizedLine } from '../text.ts';
import { hasJoined, ofEachHost, type Say, type Subject } from './types.ts';

/** Returns `error` for a new node, and `warning` for a node that has already joined. On a working node the setting may be intentional. */
function graveIfNew(subject: Subject): Severity {
  return hasJoined(subject) ? 'warning' : 'error';
}

/** Finds the configuration of another pod network, which the container runtime would use instead of the cluster's. */
export const podNetworkSettings = ofEachHost('check.cni', (subject, say) => {
  const { id, view, node, preflight } = subject;
  const found = node === null ? null : foreignNetwork(view.desired, id, preflight.fitness?.cniFiles ?? []);
  // If keelson installs no pod network, the CNI configuration on the machine may belong to the user's own pod network. The finding is then only a warning.
  const isOwn = !view.desired.podNetwork.isInstalled;
  return found === null ? [] : [say(isOwn ? 'warning' : graveIfNew(subject), found.message, found.action)];
});

/** Finds kubelet arguments in files on the machine that give the node another address than cluster.yaml. */
export const kubeletArguments = ofEachHost('check.kubelet-arguments', (subject, say) => {
  const { id, machine, node, preflight } = subject;
  if (node === null) return [];
  return (preflight.fitness?.kubeletArguments ?? []).map(({ file, text }) => {
    const given = /--node-ip[= ]["']?([0-9A-Fa-f.:,]+)/.exec(text)?.[1];
    if (given === undefined || given.split(',').includes(machine.address)) return null;
    return say(
      graveIfNew(subject),
      `${sanitizedLine(file)} on ${id} gives the kubelet the address ${sanitizedLine(given)}; cluster.yaml says ${machine.address}`,
      `Remove --node-ip from ${sanitizedLine(file)}.`,
    );
  });
});

/** Finds nodes without a route to the Service network. The kernel would reject their connections to Services before kube-proxy's rules apply. */
export const routeToServices = ofEachHost('check.route', (subject, say) => {
  const { id, view, node } = subject;
  const { fitness } = subject.preflight;
  if (node === null || fitness === undefined) return [];
  const subnets = view.desired.config.spec.network.serviceSubnet.split(',').map((one) => one.trim());
  return subnets
    .filter((subnet) => !isRouted(subnet, fitness))
    .map((subnet) =>
      say(graveIfNew(subject), `${id} has no route to Services: neither a default route nor one to ${subnet}`),
    );
});

function isRouted(subnet: string, { defaultRoutes, routes }: FitnessFact): boolean {
  if (defaultRoutes === undefined || defaultRoutes.includes(subnet.includes(':') ? '6' : '4')) return true;
  const wanted = parsePrefix(subnet);
  return routes.some(({ destination }) => {
    const way = parsePrefix(destination);
    return wanted !== null && way !== null && way.bits <= wanted.bits && overlap(way, wanted);
  });
}

/** Finds a DNS resolver on a loopback address. CoreDNS would forward its queries to itself. */
export const resolver = ofEachHost('check.resolver', (subject, say) => {
  const { id, view, node, preflight } = subject;
  if (node === null || kubeletOf(view.desired, id).resolvConf !== undefined) return [];
  const own = preflight.fitness?.resolvers?.find(({ address }) => /^127\.|^::1$/.test(address));
  if (own === undefined) return [];
  return [
    say(
      graveIfNew(subject),
      `${sanitizedLine(own.file)} on ${id} names ${sanitizedLine(own.address)}, which only the machine itself can reach: CoreDNS would forward queries to itself`,
    ),
  ];
});

/**
 * Finds machines whose environment sets a proxy, but does not exempt the cluster's addresses in `no_proxy`. containerd and its CNI plug-ins would use that
 * proxy. keelson unsets the proxy variables only when it runs kubeadm, and for the kubelet of a new node.
 */
export const proxies = ofEachHost('check.proxy', (subject, say) => {
  const { id, machine, node, preflight, view } = subject;
  const own = kubeletProxy(subject, say);
  const { proxies: found = [], noProxy = '' } = preflight.fitness ?? {};
  const [first] = found;
  // If spec.proxy is set, keelson itself gives containerd the correct exceptions.
  if (node === null || first === undefined || view.desired.config.spec.proxy !== undefined) return [own];
  if (bypassesProxy(machine.address, noProxy)) return [own];
  return [
    own,
    say(
      'warning',
      `${sanitizedLine(first.file)} on ${id} sets ${sanitizedLine(first.name)}, but no_proxy does not contain the addresses of the cluster: the plug-in of a pod network may use that proxy to reach the API server`,
    ),
  ];
});

/** Finds a new node whose kubelet has a proxy of its own. `status` reports those that already run. */
function kubeletProxy(subject: Subject, say: Say): Finding | null {
  const found = subject.preflight.fitness?.kubeletProxy;
  if (found === undefined || hasJoined(subject)) return null;
  const endpoint = parseEndpoint(controlPlaneEndpoint(subject.view.desired.config))?.host ?? '';
  if (bypassesProxy(endpoint, found.noProxy)) return null;
  const effect =
    subject.facts.node?.proxied === true
      ? 'keelson will start the kubelet without the proxy'
      : 'its requests to the API server may go to the proxy';
  return say(
    'warning',
    `${sanitizedLine(found.file)} on ${subject.id} sets HTTPS_PROXY for the kubelet, and its NO_PROXY lacks ${endpoint}: ${effect}`,
    `Remove the proxy from that file, or add ${endpoint} to NO_PROXY there.`,
  );
}

/** Finds sysctl settings that override keelson's settings when the machine boots. */
export const bootSettings = ofEachHost('check.sysctl', (subject, say) => {
  const { id, view, node, preflight } = subject;
  if (node === null) return [];
  const own = posix.basename(paths.nodeSysctls);
  const all = preflight.fitness?.bootSysctls ?? [];
  const nameOf = ({ file }: { file: string }): string => posix.basename(file);
  const later = all
    // If several sysctl.d directories have a file of the same name, only the one in the first directory takes effect.
    .filter((one) => nameOf(one) > own && all.find((other) => nameOf(other) === nameOf(one))?.file === one.file)
    .toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : Number(nameOf(a) > nameOf(b))));
  return nodeSysctls(view.desired, id).map(([name, wanted]) => {
    const wins = later.findLast((one) => one.name === name);
    if (wins === undefined || wins.value === wanted) return null;
    return say(
      graveIfNew(subject),
      `${sanitizedLine(wins.file)} on ${id} sets ${name} = ${sanitizedLine(wins.value)} at each boot, which overrides ${own} from keelson`,
      `Remove ${name} from ${sanitizedLine(wins.file)}, or from the file that this path links to.`,
    );
  });
});
