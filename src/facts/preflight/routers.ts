import { heardRouters } from '../../ports/commands/load-balancer/load-balancer.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { heardRoutersIn } from '../load-balancer.ts';
import { defineProbe, lines, only } from '../probe.ts';
import type { HeardRouter } from './types.ts';

/** How long the probe listens. This is long enough to receive three adverts from nearly every VRRP router. */
const LISTEN_SECONDS = 3.3;

/**
 * Lists the virtual routers that send adverts on the network of a machine that will hold a virtual IP. After the bootstrap nothing is read, because the list
 * would contain the load balancer's own router.
 */
export const routersProbe = defineProbe<readonly HeardRouter[]>({
  commands: ({ loadBalancer, cluster }, on) => {
    if (loadBalancer?.kind !== 'haproxy-keepalived' || isBootstrapped(cluster.phase)) return [];
    const self = loadBalancer.hosts.find(({ host }) => host === on);
    return self === undefined ? [] : [heardRouters(self.address, LISTEN_SECONDS)];
  },
  parse: (results) => (results.length === 0 ? [] : heardRoutersIn(lines(only(results).stdout).join('\n'))),
});
