import { holdersOf } from '../../desired/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { otherHolders } from '../../ports/commands/load-balancer/other-holders.ts';
import type { ReadHost } from '../../ports/host.ts';
import { factIfKnown } from '../../state/fact.ts';
import { hasAddress } from '../../state/network/virtual-ip.ts';

/**
 * Returns the MAC addresses of unknown machines that also answer for the virtual IP. This happens when a dead machine was removed from the cluster and later
 * comes back. That machine does not receive the other machines' VRRP advertisements, so it takes the virtual IP.
 */
export async function foreignHolders(
  { desired, facts }: View,
  hosts: ReadonlyMap<HostId, ReadHost>,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { loadBalancer } = desired;
  if (loadBalancer === null) return [];
  const holders = holdersOf(desired).filter((host) => {
    const fact = factIfKnown(facts, host, 'balancer');
    return fact !== undefined && hasAddress(fact, loadBalancer.virtualIp);
  });
  const [holder] = holders;
  const connection = holder === undefined ? undefined : hosts.get(holder);
  // If several machines of the cluster have the virtual IP, another finding reports that.
  if (connection === undefined || holders.length > 1) return [];
  try {
    const { stdout } = await runRead(connection, otherHolders(loadBalancer.virtualIp), signal);
    return [...stdout.matchAll(/^other=(\S+)$/gm)].map(([, mac = '']) => mac);
  } catch {
    signal.throwIfAborted();
    return [];
  }
}
