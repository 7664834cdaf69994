import { addressFamily } from '../../config/fields/address.ts';
import { METRICS_PORTS } from '../../config/fields/monitoring.ts';
import type { BalancerHost, HaproxyKeepalived } from '../../desired/load-balancer.ts';
import { paths } from '../../desired/paths.ts';
import type { Program } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { haproxyConfig } from '../../render/haproxy.ts';
import { checkApiserverScript, keepalivedConfig } from '../../render/keepalived.ts';
import { factIfKnown } from '../../state/fact.ts';
import { formerPorts, servedAddresses } from '../../state/network/former-endpoint.ts';
import { packageManagerOf } from '../../state/software/lacking-programs.ts';
import type { Nic } from './balancer-nic.ts';

/**
 * haproxy's connection limit. Connections to API servers are few and long-lived. Each needs two file descriptors, and 8,000 connections stay within the file
 * descriptor limit for services on every machine.
 */
const MAX_CONNECTIONS = 8_000;

export function balancerOf({ desired }: View): HaproxyKeepalived {
  if (desired.loadBalancer?.kind !== 'haproxy-keepalived') throw new Error('no haproxy in the configuration');
  return desired.loadBalancer;
}

/**
 * Returns the load balancer's machines with their VRRP priorities. If `among` is given, it lists the machines: the first gets the highest configured priority,
 * and each following machine gets one less.
 */
export function groupOf(view: View, among: readonly HostId[] | null): readonly BalancerHost[] {
  const { hosts } = balancerOf(view);
  if (among === null) return hosts;
  const leaving = view.desired.leaving.map(({ host, address }) => ({ host, name: host, address, controlPlane: false }));
  const highest = Math.max(...hosts.map(({ priority }) => priority));
  return among.map((name, index) => {
    const found = [...hosts, ...leaving].find(({ host }) => host === name);
    if (found === undefined) throw new Error(`${name} balances nothing`);
    return { ...found, priority: highest - index };
  });
}

/** The socket in files from an older keelson. Only Debian's package creates its directory. */
const FORMER_SOCKET = '/run/haproxy/keelson.sock';

/** Returns the path of haproxy's admin socket. A machine keeps the former path where that works, because a reload would close its connections. */
export function socketOf(view: View, on: HostId): string {
  const files = factIfKnown(view.facts, on, 'files');
  const isFormer = files?.text.get(paths.haproxyConfig)?.includes(FORMER_SOCKET) === true;
  return isFormer && packageManagerOf(view, on) === 'apt' ? FORMER_SOCKET : paths.haproxySocket;
}

/** Returns the addresses for keepalived or kube-vip. */
export function addressesOf(
  view: View,
  on: HostId,
  wanted: string,
  former?: 'drop',
): { virtualIp: string; furtherIps: readonly string[] } {
  const [virtualIp = wanted, ...furtherIps] = former === 'drop' ? [] : servedAddresses(view, on, wanted);
  return { virtualIp, furtherIps };
}

/** Returns the files of haproxy or keepalived: the configuration first, then the files that the configuration refers to. */
export function balancerFiles(
  view: View,
  on: HostId,
  program: Program,
  nic: Nic,
  hosts: readonly BalancerHost[] = balancerOf(view).hosts,
  former?: 'drop',
): FileSpec[] {
  const balancer = balancerOf(view);
  const self = hosts.find(({ host }) => host === on);
  if (self === undefined) throw new Error(`${on} balances nothing`);
  const families = addressFamily(balancer.virtualIp) === 'IPv6' ? ('ipv6' as const) : ('ipv4' as const);
  if (program === 'haproxy') {
    const content = haproxyConfig({
      port: balancer.port,
      formerPorts: former === 'drop' ? [] : formerPorts(view, [on]),
      families,
      ...(self.controlPlane ? { apiPortHere: balancer.apiServerPort } : {}),
      servers: balancer.servers,
      check: balancer.drains ? '/readyz' : '/healthz',
      balance: 'roundrobin',
      maxConnections: MAX_CONNECTIONS,
      runsAs: balancer.runs.as,
      socket: socketOf(view, on),
      ...(view.desired.config.spec.monitoring === undefined ? {} : { metricsPort: METRICS_PORTS.haproxy }),
    });
    return [{ path: paths.haproxyConfig, mode: '644', content }];
  }
  const content = keepalivedConfig({
    self: self.name,
    hosts: hosts.map(({ name, address, priority }) => ({ name, address, priority })),
    interface: nic.interface,
    // With unicast, VRRP adverts arrive at the machine's own address. With multicast, they arrive on the interface of the virtual IP.
    heardOn: balancer.peers === 'unicast' ? nic.own : nic.interface,
    prefixLength: nic.prefixLength,
    virtualRouterId: balancer.virtualRouterId,
    ...addressesOf(view, on, balancer.virtualIp, former),
    advertSeconds: balancer.advertSeconds,
    check: balancer.check,
    peers: balancer.peers,
    authPass: balancer.authPass,
    // `lastAdvert` is tied to `drains` (the API servers' shutdown delay) only for its timing. A cluster from an older keelson gets `drains` with its next
    // upgrade. That upgrade changes the load balancer anyway, so keepalived.conf changes at the same time.
    lastAdvert: balancer.drains,
    checkScript: paths.checkScript,
    runsAs: balancer.runs.as,
  });
  return [
    { path: paths.keepalivedConfig, mode: '600', content },
    { path: paths.checkScript, mode: '755', content: checkApiserverScript({ families, port: balancer.port }) },
  ];
}
