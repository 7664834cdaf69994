import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { longShutdownDelayMs } from '../../../state/control-plane/shutdown-delay.ts';

/**
 * Waits until a slow load balancer has noticed that the machine's API server is back, so that the next API server may stop. The wait is as long as the API
 * server's `--shutdown-delay-duration`. That delay is the time that the load balancer needs to notice a stop, and it needs as long to notice a return.
 */
export async function awaitHealthCheck(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const delayMs = longShutdownDelayMs(view, on);
  if (delayMs === null || view.desired.controlPlanes.size < 2) return;
  ctx.note('waiting for the load balancer');
  await ctx.clock.sleep(delayMs, ctx.signal);
}
