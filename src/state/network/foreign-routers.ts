import type { HaproxyKeepalived } from '../../desired/load-balancer.ts';
import type { HeardRouter } from '../../facts/preflight/types.ts';
import type { HostId } from '../../model/ids.ts';

/** Returns the VRRP routers that use the load balancer's router id, but are not machines of this load balancer. */
export function foreignRouters(
  { virtualRouterId, hosts }: Pick<HaproxyKeepalived, 'virtualRouterId' | 'hosts'>,
  heard: readonly HeardRouter[],
): HeardRouter[] {
  return heard.filter(({ id, from }) => id === virtualRouterId && !hosts.some(({ address }) => address === from));
}

export function foreignRouterText(on: HostId, { id, from }: HeardRouter): string {
  return `${from} announces itself as virtual router ${id} on the network of ${on}: that ID is already in use`;
}
