import { contains, formatPrefix, overlap, type Prefix, parsePrefix } from '../../config/fields/prefix.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { FitnessFact } from '../../facts/preflight/types.ts';
import type { View } from '../../facts/types.ts';
import { parseIp } from '../../model/ip.ts';
import { size } from '../../model/text.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { hasJoined, isIgnored, ofEachHost } from './types.ts';

// The minimum values that kubeadm requires: https://github.com/kubernetes/kubernetes/blob/v1.36.3/cmd/kubeadm/app/constants/constants.go
const CPUS = 2;
const MEMORY_KIB = 1700 * 1024;
/** The memory that kubeadm's documentation recommends. */
const GOOD_MEMORY_KIB = 2 * 1024 * 1024;
/** A machine reports at least this share of its physical memory. The kernel reserves the rest. */
const KEPT_BY_KERNEL = 0.92;

export const processors = ofEachHost('check.processors', (subject, say) => {
  const { id, node, preflight } = subject;
  const cpus = preflight.fitness?.cpus ?? CPUS;
  if (node?.role !== 'control-plane' || cpus >= CPUS) return [];
  const severity = isIgnored(subject, 'NumCPU') ? 'warning' : 'error';
  return [say(severity, `${id} has ${cpus === 1 ? 'one CPU' : `${cpus} CPUs`}; a control plane needs ${CPUS}`)];
});

export const memory = ofEachHost('check.memory', (subject, say) => {
  const { id, node, preflight } = subject;
  const kib = preflight.fitness?.memoryKiB;
  if (node === null || kib === undefined || kib >= KEPT_BY_KERNEL * GOOD_MEMORY_KIB) return [];
  const has = `${id} has ${size(kib * 1024)} of memory`;
  if (node.role === 'worker') return [say('warning', `${has}; 2 GiB is the least that leaves room for pods`)];
  if (kib >= MEMORY_KIB) return [say('warning', `${has}; a control plane should have 2 GiB`)];
  return [
    say(
      isIgnored(subject, 'Mem') ? 'warning' : 'error',
      `${has}; kubeadm refuses a control plane with less than 1700 MiB`,
    ),
  ];
});

/** Interfaces of pod networks. Their addresses are not reported as conflicts. */
const OF_PODS = /^(?:cni|flannel|veth|cali|tunl|vxlan|cilium|lxc|kube-|nodelocaldns|weave|antrea|ovn)/;

interface Taken {
  prefix: Prefix;
  text: string;
  isRoute: boolean;
}

/**
 * Finds networks of the machine that overlap the pod or Service network. Connections to an overlapping network would never leave the cluster. It is only a
 * warning if the cluster already runs on machines in that network.
 */
export const networks = ofEachHost('check.networks', (subject, say) => {
  const { id, view, node, preflight } = subject;
  if (node === null || preflight.fitness === undefined || hasJoined(subject)) return [];
  const { podSubnet, serviceSubnet } = view.desired.config.spec.network;
  const taken = takenBy(preflight.fitness);
  return [
    { field: 'podSubnet', text: podSubnet },
    { field: 'serviceSubnet', text: serviceSubnet },
  ].flatMap(({ field, text }) =>
    text.split(',').flatMap((one) => {
      const wanted = parsePrefix(one.trim());
      const hits = wanted === null ? [] : taken.filter((way) => conflictsWith(wanted, way));
      if (wanted === null || hits.length === 0) return [];
      const message = `spec.network.${field} ${one} overlaps ${joinWords(hits.map((hit) => sanitizedLine(hit.text)))} of ${id}`;
      const running = appliedInventory(view)?.hosts;
      if (running === undefined) return say('error', message);
      if (!running.some(({ address }) => contains(wanted, parseIp(address) ?? new Uint8Array())))
        return say('error', message, 'The cluster’s networks cannot change, so move that network of the machine.');
      const [lost] = field === 'podSubnet' ? hits.filter(({ prefix }) => goesToFlannel(view, wanted, prefix)) : [];
      if (lost === undefined)
        return say(
          'warning',
          `${message}, as on the machines that already run`,
          'Make sure that no pod and no Service gets an address that is in use there.',
        );
      return say(
        'error',
        `${message}, and with ${view.desired.nodes.length} nodes flannel would route ${formatPrefix(lost.prefix)} to pods`,
        'The pod subnet cannot change. Move the machines to another network, or migrate to a new cluster.',
      );
    }),
  );
});

/**
 * Whether a node would get a part of `network` for flannel's pods. The controller manager hands out the nodes' subnets from the beginning of the pod network.
 * Calico and Cilium ignore these subnets by default.
 */
function goesToFlannel({ desired, facts }: View, pods: Prefix, network: Prefix): boolean {
  const [subnet] = [...facts.hosts.values()]
    .flatMap(({ node }) => (node.is === 'known' ? [...(node.value?.podSubnets ?? [])] : []))
    .flatMap((text) => parsePrefix(text) ?? []);
  if (subnet === undefined || pods.address.length !== subnet.address.length) return false;
  const numberOf = ({ address }: Prefix): number => address.reduce((sum, byte) => sum * 256 + byte, 0);
  const each = 2 ** (pods.address.length * 8 - subnet.bits);
  return network.bits >= pods.bits && numberOf(network) - numberOf(pods) < desired.nodes.length * each;
}

/**
 * Whether an address or a route of the machine conflicts with a network of the cluster. A wider route, such as the default route, does not conflict: the pod
 * routes are more specific, and kube-proxy redirects connections to Services before they leave the node.
 */
function conflictsWith(wanted: Prefix, { prefix, isRoute }: Taken): boolean {
  return overlap(wanted, prefix) && !(isRoute && prefix.bits < wanted.bits);
}

function takenBy({ addresses, routes }: FitnessFact): Taken[] {
  const own = addresses.map(({ interface: name, cidr }) => ({
    name,
    cidr,
    text: `the address ${cidr} of ${name}`,
    isRoute: false,
  }));
  const ways = routes.map(({ interface: name, destination }) => {
    const cidr = destination.includes('/') ? destination : `${destination}/${destination.includes(':') ? 128 : 32}`;
    return { name, cidr, text: `the route to ${destination} by ${name}`, isRoute: true };
  });
  const found = [...own, ...ways].flatMap(({ name, cidr, text, isRoute }) => {
    const prefix = parsePrefix(cidr);
    return prefix === null || prefix.bits === 0 || OF_PODS.test(name) ? [] : [{ prefix, text, isRoute }];
  });
  // Duplicates are removed, because each address also has a route to its own network.
  return found.filter((one, n) => !found.slice(0, n).some((before) => samePrefix(before.prefix, one.prefix)));
}

function samePrefix(a: Prefix, b: Prefix): boolean {
  return a.bits === b.bits && overlap(a, b);
}
