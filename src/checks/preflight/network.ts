import { LOCAL_ENDPOINT } from '../../config/fields/local-endpoint.ts';
import { METRICS_PORTS } from '../../config/fields/monitoring.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import { metricsUnits } from '../../desired/metrics.ts';
import { runsLocalBalancer } from '../../desired/needed-programs.ts';
import type { Node } from '../../desired/nodes.ts';
import type { Member } from '../../desired/types.ts';
import { belongsToEtcd } from '../../facts/preflight/peers.ts';
import { kubeletPort, waysOf } from '../../facts/preflight/reachability.ts';
import type { Listener, PeersFact } from '../../facts/preflight/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { parseIp } from '../../model/ip.ts';
import { fileExists } from '../../state/fact.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { type Check, isOurs, ofEachHost, type Say, type Subject, subjects } from './types.ts';

type EtcdPorts = ClusterConfig['spec']['etcd']['ports'];

export interface NeededPort {
  /** The address on which the program listens; `*` for all addresses. */
  address: string;
  port: number;
  program: string;
  what: string;
}

export function neededPorts(subject: Subject): NeededPort[] {
  const { view, member, node } = subject;
  const { etcd, kubelet } = view.desired.config.spec;
  // Returns a port from the kubelet's configuration. Port 0 means that the listener is switched off.
  const own = (field: string, fallback: number): number =>
    typeof kubelet[field] === 'number' ? kubelet[field] : fallback;
  const ports: NeededPort[] = [
    ...(member === null ? [] : etcdPorts(member, etcd.ports, node !== null)),
    ...(node === null ? [] : nodePorts(subject, node)),
    ...balancerPorts(subject),
  ];
  if (member !== null || node !== null) {
    const address = node === null ? '127.0.0.1' : '*';
    ports.push(
      { address: '127.0.0.1', port: own('healthzPort', 10248), program: 'kubelet', what: 'the kubelet’s health' },
      { address, port: kubeletPort(view.desired.config), program: 'kubelet', what: 'the kubelet' },
    );
  }
  return ports.filter(({ port }) => port !== 0);
}

/** Returns the ports that etcd needs. `kubeadm init` and `kubeadm join` require them to be free on all addresses, although etcd listens on only one. */
function etcdPorts({ address }: Member, ports: EtcdPorts, byKubeadm: boolean): NeededPort[] {
  const loopback = address.includes(':') ? '::1' : '127.0.0.1';
  const at = byKubeadm ? '*' : address;
  return [
    { address: at, port: ports.client, program: 'etcd', what: 'etcd’s clients' },
    { address: at, port: ports.peer, program: 'etcd', what: 'etcd’s members' },
    { address: loopback, port: ports.metrics, program: 'etcd', what: 'etcd’s metrics' },
  ];
}

/** Returns the ports that a node's Kubernetes components need. Program names are cut to 15 characters, as in the kernel's process list. */
function nodePorts({ view }: Subject, node: Node): NeededPort[] {
  const proxy = { address: '*', port: 10256, program: 'kube-proxy', what: 'kube-proxy’s health' };
  if (node.role === 'worker') return [proxy];
  const port = view.desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
  return [
    { address: '*', port, program: 'kube-apiserver', what: 'the API server' },
    { address: '*', port: 10257, program: 'kube-controller', what: 'the controller manager' },
    { address: '*', port: 10259, program: 'kube-scheduler', what: 'the scheduler' },
    proxy,
  ];
}

function balancerPorts({ view, id }: Subject): NeededPort[] {
  if (runsLocalBalancer(view.desired, id))
    return [
      { address: LOCAL_ENDPOINT.host, port: LOCAL_ENDPOINT.port, program: 'haproxy', what: 'the local load balancer' },
    ];
  const { loadBalancer } = view.desired;
  if (loadBalancer?.kind !== 'haproxy-keepalived' || !loadBalancer.hosts.some(({ host }) => host === id)) return [];
  const own = { address: '*', port: loadBalancer.port, program: 'haproxy', what: 'the load balancer' };
  if (view.desired.config.spec.monitoring === undefined) return [own];
  return [own, { address: '127.0.0.1', port: METRICS_PORTS.haproxy, program: 'haproxy', what: 'haproxy’s metrics' }];
}

/** Whether the listener prevents another program from listening on the needed address and port. */
export function overlaps(listener: Listener, needed: { address: string; port: number }): boolean {
  if (listener.port !== needed.port) return false;
  if (needed.address === '*') return true;
  const six = needed.address.includes(':');
  return [needed.address, '*', six ? '::' : '0.0.0.0'].includes(listener.address);
}

function hasSockets({ facts: { files } }: Subject): boolean {
  return files !== undefined && metricsUnits.some(({ socketPath }) => fileExists(files, socketPath));
}

export const ports = ofEachHost('check.port', (subject, say) => {
  const { id, view, facts, preflight } = subject;
  if (preflight.listeners === undefined) return [];
  // A running etcd belongs to keelson if it uses the configured data directory and the machine has an etcd manifest.
  const etcdIsOurs = belongsToEtcd(view, id) && facts.etcdProcess?.is === 'running';
  // The systemd sockets for `spec.monitoring` cause no conflict. They listen on the machine's address, whereas the components listen on loopback.
  const isSocket = ({ process, address }: Listener): boolean =>
    process?.startsWith('systemd') === true && address === subject.machine.address && hasSockets(subject);
  const listeners = preflight.listeners.filter((listener) => !isSocket(listener));
  return neededPorts(subject).map((needed) => {
    const taken = listeners.find((l) => overlaps(l, needed));
    if (taken === undefined) return null;
    const ours = needed.program === 'etcd' ? etcdIsOurs : needed.program === 'kubelet' || isOurs(subject);
    if (taken.process === needed.program && ours) return null;
    const who =
      taken.process === null
        ? 'an unknown program'
        : `${sanitizedLine(taken.process)}${taken.pid === null ? '' : ` (pid ${taken.pid})`}`;
    return say('error', `port ${needed.port} on ${id}, for ${needed.what}, is taken by ${who}`);
  });
});

export const address = ofEachHost('check.address', (subject, say) => {
  const { id, view, machine, preflight } = subject;
  const { self } = preflight.peers ?? {};
  if (self?.is !== 'failed' || belongsToEtcd(view, id)) return hasNot(subject, say);
  // The machine's failed connection to itself proves nothing if etcd's peer port is in use (`ports` reports that), or if the test listener did not start.
  const peer = { address: machine.address, port: view.desired.config.spec.etcd.ports.peer };
  if (preflight.listeners?.some((l) => overlaps(l, peer)) !== false) return [];
  if (cannotListen(subject)) return [];
  return [
    say('error', `${id} cannot listen on ${machine.address}, its address in cluster.yaml (${sanitizedLine(self.why)})`),
  ];
});

/** Reports a node whose network interfaces do not have the address that cluster.yaml gives it, or have it only as a DHCP lease. */
function hasNot({ id, machine, node, preflight }: Subject, say: Say): Finding[] {
  const addresses = preflight.fitness?.addresses ?? [];
  const own = parseIp(machine.address);
  if (addresses.length === 0 || own === null) return [];
  const isOwn = (cidr: string): boolean => sameBytes(parseIp(cidr.replace(/\/.*$/, '')), own);
  if (preflight.fitness?.leased?.some(isOwn) === true) {
    const action =
      'Reserve the address at the DHCP server, or make it static. A control plane cannot get another address.';
    return [
      say(node?.role === 'worker' ? 'info' : 'warning', `${id} has only leased its address ${machine.address}`, action),
    ];
  }
  if (addresses.some(({ cidr }) => isOwn(cidr))) return [];
  return [say('error', `${id} does not have the address ${machine.address} that cluster.yaml gives it`)];
}

function sameBytes(a: Uint8Array | null, b: Uint8Array): boolean {
  return a !== null && a.length === b.length && a.every((byte, n) => byte === b[n]);
}

function cannotListen({ facts }: Subject): boolean {
  return facts.machine?.missingTools.includes('systemd-socket-activate') ?? true;
}

export const peers: Check = {
  code: 'check.peers',
  judge: (input) => {
    const all = subjects(input);
    const { peer } = input.view.desired.config.spec.etcd.ports;
    return [
      ...unreachable(all, peer, ({ preflight }) => preflight.peers),
      // On machines of their own, the load balancers may have the same port as the API servers.
      ...[...new Set(waysOf(input.view.desired).map(({ port }) => port))].flatMap((port) =>
        unreachable(all, port, ({ preflight }) => preflight.ways?.get(port)),
      ),
      ...all.flatMap((target) => unheard(all, target)),
    ];
  },
};

function unreachable(
  all: readonly Subject[],
  port: number,
  factOf: (subject: Subject) => PeersFact | undefined,
): Finding[] {
  return all.flatMap((target): Finding[] => {
    // A machine that could not connect to its own port is skipped: if nothing listens there, a refused connection from another machine proves nothing.
    if (factOf(target)?.self?.is !== 'reached') return [];
    const asked = all.flatMap((from) => {
      const reach = factOf(from)?.others.get(target.machine.address);
      return reach === undefined ? [] : [{ from, reach }];
    });
    const failed = asked.flatMap(({ from, reach }) =>
      reach.is === 'failed' ? [{ from, why: sanitizedLine(reach.why) }] : [],
    );
    if (failed.length === 0) return [];
    const place = `${target.id} on port ${port}`;
    const action = mayAdmitVirtualIp(target, port);
    const say = (message: string, host: HostId): Finding =>
      finding('check.peers', action === undefined ? 'error' : 'warning', message, { host, action });
    if (failed.length === asked.length && failed.length > 1)
      return [say(`no other machine reaches ${place} (${failed[0]?.why})`, target.id)];
    return failed.map(({ from, why }) => say(`${from.id} does not reach ${place} (${why})`, from.id));
  });
}

/**
 * Returns advice if the port is haproxy's. Clients use the virtual IP, but the test uses the machine's own address, because the machine may not hold the virtual
 * IP yet. A firewall on a router or on the machine may admit only the former.
 */
function mayAdmitVirtualIp({ id, view }: Subject, port: number): string | undefined {
  const { loadBalancer } = view.desired;
  if (loadBalancer?.kind !== 'haproxy-keepalived' || loadBalancer.port !== port) return undefined;
  if (!loadBalancer.hosts.some(({ host }) => host === id)) return undefined;
  return `If your firewall admits port ${port} only for the virtual IP ${loadBalancer.virtualIp}, nothing is wrong. Otherwise open the port on ${id}: nodes cannot reach the API while it holds the virtual IP.`;
}

/** Finds machines whose pod network packets do not arrive on other machines. */
function unheard(all: readonly Subject[], { id: host, view, preflight: { overlay } }: Subject): Finding[] {
  if (overlay === undefined || overlay === null || overlay.silent.length === 0) return [];
  const { asked, silent } = overlay;
  const place = `${host} on UDP port ${view.desired.podNetwork.tunnelPort}, which flannel uses for pod traffic`;
  if (silent.length === asked && asked > 1)
    return [finding('check.peers', 'error', `no other machine reaches ${place}`, { host })];
  return silent.map((address) => {
    const from = all.find(({ machine }) => machine.address === address)?.id ?? address;
    return finding('check.peers', 'error', `${sanitizedLine(from)} does not reach ${place}`, { host });
  });
}

export const forwarding = ofEachHost('check.forwarding', ({ id, member, preflight }, say) => {
  const to = member === null ? 'the API server' : 'etcd';
  return [
    preflight.forwarding?.is === 'refused'
      ? say('error', `sshd on ${id} does not forward connections to ${to} (${sanitizedLine(preflight.forwarding.why)})`)
      : null,
  ];
});

export const foreignEtcd = ofEachHost('check.foreign-etcd', (subject, say) => {
  const { id, view, member, facts, preflight } = subject;
  // A foreign etcd does no harm on a machine for which cluster.yaml configures no etcd member.
  if (member === null) return [];
  const own = neededPorts(subject).filter((needed) => needed.program === 'etcd');
  const ours = belongsToEtcd(view, id) && facts.etcdProcess?.is === 'running';
  const foreign = (preflight.listeners ?? []).filter(
    (l) => l.process === 'etcd' && !(ours && own.some((needed) => overlaps(l, needed))),
  );
  if (foreign.length === 0) return [];
  return [
    say(
      'error',
      `an etcd that is not this cluster’s runs on ${id}, on ${joinWords(foreign.map((l) => `${l.address}:${l.port}`))}`,
    ),
  ];
});

/** The process names of Kubernetes components, cut to 15 characters as in the kernel's process list. */
const NODE_PROGRAMS = ['kube-apiserver', 'kube-controller', 'kube-scheduler', 'kube-proxy'];

export const foreignNode = ofEachHost('check.foreign-node', (subject, say) => {
  const { id, node, preflight } = subject;
  if (node !== null && isOurs(subject)) return [];
  const running = NODE_PROGRAMS.filter((name) => preflight.listeners?.some((l) => l.process === name));
  const signs = [...(preflight.nodeFiles ?? []).map((path) => `has ${path}`), ...running.map((name) => `runs ${name}`)];
  if (signs.length === 0) return [];
  return [say('error', `${id} already belongs to a Kubernetes cluster: it ${joinWords(signs)}`)];
});

export const hostKeys: Check = {
  code: 'check.host-key',
  judge: (input) => {
    const all = subjects(input);
    return all.flatMap((one, n) =>
      all.slice(n + 1).flatMap((other) => {
        const shared = one.preflight.hostKeys?.find((key) => other.preflight.hostKeys?.includes(key));
        if (shared === undefined) return [];
        const type = shared.split(' ')[0] ?? '';
        return [
          finding(
            'check.host-key',
            'error',
            `${one.id} and ${other.id} have the same ${sanitizedLine(type)} host key: SSH cannot tell them apart`,
            { host: other.id },
          ),
        ];
      }),
    );
  },
};
