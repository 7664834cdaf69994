import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import type { World } from '../../../ports/world.ts';
import { longShutdownDelayMs } from '../../../state/shutdown-delay.ts';

/**
 * Waits until a slow load balancer has noticed that the machine's API server is back, so that the next API server may stop. A load
 * balancer that needs a long shutdown delay takes just as long to notice this.
 */
export async function balancerNotices(world: World, view: View, on: HostId): Promise<void> {
  const delayMs = longShutdownDelayMs(view, on);
  if (delayMs === null || view.desired.controlPlanes.size < 2) return;
  world.note('waiting for the load balancer');
  await world.clock.sleep(delayMs, world.signal);
}
