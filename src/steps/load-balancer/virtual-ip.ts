import { type LoadBalancer, takeoverMs } from '../../desired/load-balancer.ts';
import { balancerIn } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { ask, ifAnswered } from '../../ports/answer.ts';
import { loadBalancerState } from '../../ports/commands/load-balancer/load-balancer.ts';
import type { World } from '../../ports/world.ts';
import { hasAddress } from '../../state/virtual-ip.ts';
import { waitUntil } from '../lib/wait.ts';

const GOES_WITHIN_MS = 2_000;
/** How long keepalived takes to start, and to detect its interface. */
const STARTS_WITHIN_MS = 11_000;
/** How long to wait for a pod to stop. The kubelet gives a pod a grace period of 30 s. */
const POD_ENDS_WITHIN_MS = 40_000;
const PAUSE_MS = 250;

/** Returns whether the machine has the virtual IP now; null when the machine cannot be asked. */
export async function holdsAddress(world: World, virtualIp: string): Promise<boolean | null> {
  const answer = await ifAnswered(ask(world.host, loadBalancerState(null), world.signal));
  return answer === null ? null : hasAddress(balancerIn(answer), virtualIp);
}

/**
 * Waits until the machine has the virtual IP again, after a change that makes keepalived release it. keepalived then listens, and takes the virtual IP again if
 * no other machine has it.
 */
export async function addressIsBack(world: World, balancer: LoadBalancer): Promise<void> {
  const begun = world.clock.monotonicMs();
  let gone = false;
  // A timeout is no error: it means that another machine has taken the virtual IP.
  await waitUntil(
    world,
    { withinMs: STARTS_WITHIN_MS + takeoverMs(balancer), everyMs: PAUSE_MS, mayStop: false },
    async () => {
      const holds = await holdsAddress(world, balancer.virtualIp);
      if (holds && (gone || world.clock.monotonicMs() - begun >= GOES_WITHIN_MS)) return null;
      gone ||= holds === false;
      return 'the virtual IP has not arrived yet';
    },
  );
}

/**
 * Waits until the virtual IP is gone from the machine, after its pod was stopped. A killed pod does not release the virtual IP. In that case the reset of the
 * machine removes it.
 */
export async function addressIsGone(world: World, view: View): Promise<void> {
  const { loadBalancer } = view.desired;
  if (loadBalancer === null) return;
  const wait = { withinMs: POD_ENDS_WITHIN_MS, everyMs: PAUSE_MS, mayStop: false };
  await waitUntil(world, wait, async () =>
    (await holdsAddress(world, loadBalancer.virtualIp)) === false ? null : 'it is still there',
  );
}
