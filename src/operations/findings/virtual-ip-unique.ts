import { joinWords } from '../../checks/text.ts';
import { takeoverMs } from '../../desired/load-balancer.ts';
import { balancerIn } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import type { Clock } from '../../ports/clock.ts';
import { loadBalancerState } from '../../ports/commands/load-balancer/load-balancer.ts';
import type { Machine } from '../../ports/machine.ts';
import { hasAddress } from '../../state/network/virtual-ip.ts';

const PAUSE_MS = 500;

/**
 * Rejects if several machines keep holding the virtual IP. A short overlap is normal during a failover. A lasting overlap means that the machines cannot reach
 * each other.
 */
export async function mustBeHeldOnce(
  { desired }: View,
  { machines, clock }: { machines: ReadonlyMap<HostId, Pick<Machine, 'read'>>; clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  const { loadBalancer } = desired;
  if (loadBalancer === null) return;
  const holds = async (host: HostId): Promise<boolean> => {
    const machine = machines.get(host);
    if (machine === undefined) return false;
    try {
      return hasAddress(
        balancerIn(await runRead(machine.read, loadBalancerState(null), signal)),
        loadBalancer.virtualIp,
      );
    } catch {
      // A machine that has become unreachable is treated as not holding the virtual IP.
      signal.throwIfAborted();
      return false;
    }
  };
  const hosts = loadBalancer.hosts.map((one) => (typeof one === 'string' ? one : one.host));
  const end = clock.monotonicMs() + 2 * takeoverMs(loadBalancer);
  for (;;) {
    const held = await Promise.all(hosts.map(holds));
    const holders = hosts.filter((_, n) => held[n] === true);
    if (holders.length < 2) return;
    if (clock.monotonicMs() >= end)
      throw new KeelsonError(
        'load-balancer.split',
        `${joinWords(holders)} hold ${loadBalancer.virtualIp} at the same time: they do not receive VRRP packets from each other`,
      );
    await clock.sleep(PAUSE_MS, signal);
  }
}
