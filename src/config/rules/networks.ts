import { parseIp } from '../../model/ip.ts';
import type { ConfigDraft } from '../draft.ts';
import { addressFamily, parseEndpoint } from '../fields/address.ts';
import { contains, overlap } from '../fields/prefix.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { type ClusterNetwork, clusterNetworks } from './cluster-networks.ts';
import type { SettingMistake } from './component-settings.ts';
import { hostsOf, hostsWith, isNode } from './hosts.ts';
import type { ConfigRule } from './types.ts';

/** The networks of pods, Services and machines must not overlap, because packets could reach the wrong network. */
export function networkOverlap(draft: ConfigDraft): readonly SettingMistake[] {
  if (!hasNodes(draft)) return [];
  const networks = clusterNetworks(draft);
  const action = 'choose a private network that nothing else uses';
  const ifRunning =
    'these networks cannot change, so make sure that no pod and no Service gets an address that is in use';
  for (const pods of networks.filter(({ name }) => name === 'podSubnet')) {
    const services = networks.find(({ name, prefix }) => name === 'serviceSubnet' && overlap(pods.prefix, prefix));
    if (services === undefined) continue;
    const message = `${pods.text} overlaps serviceSubnet, ${services.text}`;
    return [{ code: 'config.network-overlap', path: pathOf(pods), message, action, ifRunning }];
  }
  const outside = addressesOutside(draft);
  return networks.flatMap((network): SettingMistake[] => {
    const found = outside.find(({ address }) => contains(network.prefix, parseIp(address) ?? new Uint8Array()));
    if (found === undefined) return [];
    const message = `${network.text} holds ${found.address}, the address of ${found.whose}`;
    // A further machine in the same network is not a new mistake.
    const key = `${network.text} holds a machine`;
    return [{ code: 'config.network-overlap', path: pathOf(network), message, action, ifRunning, key }];
  });
}

/**
 * Requires that `podSubnet` and `serviceSubnet` each begin with a network of the machines' address family (IPv4 or IPv6). The reason is that the machines'
 * network carries the packets of pods and Services.
 */
export const networkFamily: ConfigRule = (draft) => {
  if (!hasNodes(draft)) return [];
  const [machine] = hostsOf(draft).flatMap(({ address }) => (address === undefined ? [] : [address]));
  const networks = clusterNetworks(draft);
  if (machine === undefined) return [];
  const family = addressFamily(machine);
  return [...Map.groupBy(networks, ({ name }) => name).values()].flatMap(([first, second]): FieldProblem[] => {
    if (first === undefined || addressFamily(first.text) === family) return [];
    const message = `${first.text} is not an ${family} network, but the machines have ${family} addresses`;
    const action = second === undefined ? 'use one family for the whole cluster' : `write ${second.text} first`;
    return [{ code: 'config.address-family', path: pathOf(first), message, action }];
  });
};

/**
 * kubeadm refuses networks outside these limits. https://github.com/kubernetes/kubernetes/blob/v1.36.3/cmd/kubeadm/app/apis/kubeadm/validation/validation.go
 */
const bounds = {
  IPv4: { nodeBits: 24, flag: 'node-cidr-mask-size-ipv4', service: { min: 12, max: 28 } },
  IPv6: { nodeBits: 64, flag: 'node-cidr-mask-size-ipv6', service: { min: 108, max: 124 } },
} as const;
/** The largest allowed difference between the prefix length of the pod network and that of one node's subnet. */
const MAX_DIFFERENCE = 16;

export const networkSize: ConfigRule = (draft) => {
  if (!hasNodes(draft)) return [];
  return clusterNetworks(draft).flatMap((network): FieldProblem[] => {
    const { text, prefix, name } = network;
    const { service, nodeBits, flag } = bounds[addressFamily(text)];
    const at = (message: string, action: string): FieldProblem[] => [
      { code: 'config.network-size', path: pathOf(network), message, action },
    ];
    if (name === 'serviceSubnet') {
      if (prefix.bits >= service.min && prefix.bits <= service.max) return [];
      return at(
        `${text} is ${prefix.bits < service.min ? 'larger' : 'smaller'} than a Service network may be`,
        `choose one from /${service.min} to /${service.max}`,
      );
    }
    const bits = subnetBits(draft, network);
    const counted = nodeMask(draft, [flag]) ?? nodeBits;
    if (bits !== counted && prefix.bits > counted)
      return at(
        `${text} is smaller than the /${counted} that kubeadm reserves for each node`,
        `give the controller manager ${flag} in place of node-cidr-mask-size, which kubeadm does not read`,
      );
    const most = Math.max(0, bits - MAX_DIFFERENCE);
    if (prefix.bits < most)
      return at(`${text} is larger than kubeadm allows, with a /${bits} for each node`, `choose one from /${most} on`);
    return isOthersNetwork(draft) && prefix.bits <= bits ? [] : tooFewSubnets(draft, network);
  });
};

/** Finds a pod network with fewer subnets than nodes. A network that keelson does not install may ignore these subnets, as Calico and Cilium do. */
export function fullPodNetwork(draft: ConfigDraft): readonly SettingMistake[] {
  if (!hasNodes(draft) || !isOthersNetwork(draft)) return [];
  const ifRunning = 'add nodes only if your pod network assigns addresses itself, as Calico and Cilium do by default';
  return clusterNetworks(draft)
    .filter(({ name }) => name === 'podSubnet')
    .flatMap((network) =>
      tooFewSubnets(draft, network).map((one) => ({ ...one, ifRunning, key: `${network.text} is full` })),
    );
}

function isOthersNetwork(draft: ConfigDraft): boolean {
  return draft.spec?.network?.cni?.kind === 'none';
}

function tooFewSubnets(draft: ConfigDraft, network: ClusterNetwork): FieldProblem[] {
  const bits = subnetBits(draft, network);
  const [nodes, room] = [nodeCount(draft), 2 ** (bits - network.prefix.bits)];
  if (nodes <= room) return [];
  const holds = room < 1 ? 'not even one' : `only ${room}`;
  const message = `${network.text} holds ${holds} of the /${bits} that each node gets, and there ${nodes === 1 ? 'is one node' : `are ${nodes} nodes`}`;
  return [{ code: 'config.network-size', path: pathOf(network), message, action: 'choose a larger network' }];
}

function subnetBits(draft: ConfigDraft, { text }: ClusterNetwork): number {
  const { nodeBits, flag } = bounds[addressFamily(text)];
  return nodeMask(draft, [flag, 'node-cidr-mask-size']) ?? nodeBits;
}

/**
 * Returns the prefix length of a node's subnet, from the controller manager's flags. If the flag is set several times, the last one takes effect, as in the
 * controller manager.
 */
function nodeMask(draft: ConfigDraft, flags: readonly string[]): number | undefined {
  const given = draft.spec?.controlPlane?.controllerManager?.extraArgs ?? [];
  const text = given.findLast((arg) => arg?.name !== undefined && flags.includes(arg.name))?.value;
  return text !== undefined && /^\d{1,3}$/.test(text) ? Number(text) : undefined;
}

function hasNodes(draft: ConfigDraft): boolean {
  return hostsWith(draft, 'control-plane').length > 0;
}

function nodeCount(draft: ConfigDraft): number {
  return (draft.spec?.hosts ?? []).filter(isNode).length;
}

/** Returns the addresses in the machines' network: those of the machines, the virtual IP and the endpoint. They must be outside the cluster's own networks. */
function addressesOutside(draft: ConfigDraft): { address: string; whose: string }[] {
  const machines = hostsOf(draft).flatMap(({ address, name }) =>
    address === undefined ? [] : [{ address, whose: name ?? 'a machine' }],
  );
  for (const { secondaryAddress: address, name } of draft.spec?.hosts?.filter(isNode) ?? [])
    if (address !== undefined) machines.push({ address, whose: name ?? 'a machine' });
  const section = draft.spec?.controlPlane;
  const endpoint = parseEndpoint(section?.endpoint ?? '')?.host ?? '';
  const shared = [
    { address: section?.loadBalancer?.virtualIP ?? '', whose: 'the load balancer' },
    { address: endpoint, whose: 'the endpoint' },
  ];
  return [...machines, ...shared].filter(({ address }) => parseIp(address) !== null);
}

function pathOf({ name }: ClusterNetwork) {
  return ['spec', 'network', name];
}
