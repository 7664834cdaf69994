import type { HaproxyKeepalived } from '../../desired/load-balancer.ts';
import { heardRoutersIn } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { listenForRouters } from '../../ports/commands/load-balancer/load-balancer.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { wasEverComplete } from '../../state/cluster-complete.ts';
import { foreignRouters, foreignRouterText } from '../../state/network/foreign-routers.ts';
import { outputOrThrow } from '../lib/run-or-throw.ts';

/** How long to listen for VRRP adverts. This is longer than 1 s, the usual interval between two adverts. Other steps continue in the meantime. */
const LISTEN_SECONDS = 1.3;

/**
 * Rejects when another VRRP group uses the load balancer's router id, because each group would accept the other group's adverts. The check runs only before the
 * cluster exists. After that, the router id belongs to this cluster.
 */
export async function refuseSharedRouterId(
  ctx: StepContext,
  view: View,
  on: HostId,
  balancer: HaproxyKeepalived,
): Promise<void> {
  const self = balancer.hosts.find(({ host }) => host === on);
  if (self === undefined || wasEverComplete(view)) return;
  const { stdout } = await outputOrThrow(ctx, listenForRouters(self.address, LISTEN_SECONDS));
  const [first] = foreignRouters(balancer, heardRoutersIn(stdout));
  if (first !== undefined)
    throw new KeelsonError('load-balancer.router-id', foreignRouterText(on, first), { host: on });
}
