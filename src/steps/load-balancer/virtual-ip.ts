import { holdersOf, type LoadBalancer, takeoverMs } from '../../desired/load-balancer.ts';
import { balancerIn } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { loadBalancerState } from '../../ports/commands/load-balancer/load-balancer.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { carriedAddresses } from '../../state/network/former-endpoint.ts';
import { hasAddress, isSameAddress } from '../../state/network/virtual-ip.ts';
import { waitUntil } from '../lib/wait.ts';
import { takenBy } from './balancer-nic.ts';

const GOES_WITHIN_MS = 2_000;
/** How long keepalived takes to start, and to detect its interface. */
const STARTS_WITHIN_MS = 11_000;
/** How long to wait for a pod to stop. The kubelet gives a pod a grace period of 30 s. */
const POD_ENDS_WITHIN_MS = 40_000;
const PAUSE_MS = 250;

/** Returns whether the machine has the virtual IP now; null when the machine cannot be asked. */
export async function holdsAddress(ctx: StepContext, virtualIp: string): Promise<boolean | null> {
  const answer = await ifAnswered(runRead(ctx.host, loadBalancerState(null), ctx.signal));
  return answer === null ? null : hasAddress(balancerIn(answer), virtualIp);
}

/**
 * Waits until the machine has the virtual IP again, after a change that makes keepalived release it. keepalived first listens for VRRP advertisements from the
 * other machines. If none of them has the virtual IP, keepalived takes it back.
 */
export async function awaitVirtualIp(ctx: StepContext, balancer: LoadBalancer): Promise<void> {
  const begun = ctx.clock.monotonicMs();
  let gone = false;
  // The result of the wait is ignored. If the virtual IP does not return in time, another machine has taken it, and that is fine.
  await waitUntil(
    ctx,
    { withinMs: STARTS_WITHIN_MS + takeoverMs(balancer), everyMs: PAUSE_MS, mayStop: false },
    async () => {
      const holds = await holdsAddress(ctx, balancer.virtualIp);
      if (holds && (gone || ctx.clock.monotonicMs() - begun >= GOES_WITHIN_MS)) return null;
      gone ||= holds === false;
      return 'the virtual IP has not arrived yet';
    },
  );
}

/**
 * Waits until the machine has released the virtual IP, after the load balancer's pod was stopped. If the pod was killed, the virtual IP stays on the machine
 * until keelson resets the machine.
 */
export async function awaitIpReleased(ctx: StepContext, view: View): Promise<void> {
  const { loadBalancer } = view.desired;
  if (loadBalancer === null) return;
  const wait = { withinMs: POD_ENDS_WITHIN_MS, everyMs: PAUSE_MS, mayStop: false };
  await waitUntil(ctx, wait, async () =>
    (await holdsAddress(ctx, loadBalancer.virtualIp)) === false ? null : 'it is still there',
  );
}

/** Rejects if the load balancer is about to add a new virtual IP that another machine has. */
export async function refuseUsedIp(ctx: StepContext, view: View, virtualIp: string): Promise<void> {
  const carried = holdersOf(view.desired).flatMap((on) => carriedAddresses(view, on));
  if (carried.length === 0 || carried.some((ip) => isSameAddress(ip, virtualIp))) return;
  const { taken } = balancerIn(await runRead(ctx.host, loadBalancerState(virtualIp), ctx.signal));
  if (taken === null) return;
  const { code, message, action } = takenBy(ctx.host.id, virtualIp, taken);
  throw new KeelsonError(code, message, { host: ctx.host.id, action });
}
