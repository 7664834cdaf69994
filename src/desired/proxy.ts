import { podSubnetsOf } from '../config/fields/network.ts';
import { contains, parsePrefix } from '../config/fields/prefix.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { parseIp } from '../model/ip.ts';

/** Returns the destinations that machines contact without the proxy: themselves, the cluster's networks, and the exceptions in the configuration. */
export function withoutProxy({ spec }: { spec: Pick<ClusterConfig['spec'], 'network' | 'proxy'> }): readonly string[] {
  const { serviceSubnet } = spec.network;
  const own = ['localhost', '127.0.0.0/8', '::1', '.svc', ...podSubnetsOf(spec.network), ...serviceSubnet.split(',')];
  return [...new Set([...own, ...(spec.proxy?.except ?? [])])];
}

/** Whether NO_PROXY covers a host, by Go's rules: as the same address or name, as a network that contains it, or as a parent domain. */
export function bypassesProxy(host: string, noProxy: string): boolean {
  const ip = parseIp(host);
  return noProxy.split(',').some((written) => {
    const entry = written
      .trim()
      .toLowerCase()
      .replace(/^([^:]+):\d+$/, '$1');
    if (entry === '*' || entry === host) return true;
    if (ip === null) return entry !== '' && host.endsWith(`.${entry.replace(/^\*?\./, '')}`);
    const network = parsePrefix(entry);
    return network !== null && contains(network, ip);
  });
}
