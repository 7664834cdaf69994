import type { LoadBalancer } from '../../desired/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { factOf } from '../../state/fact.ts';
import { inSubnet, isSameAddress } from '../../state/network/virtual-ip.ts';

/** The network interface on which a machine carries the virtual IP. */
export interface Nic {
  interface: string;
  prefixLength: number;
  /** The interface with the machine's own address. */
  own: string;
}

/**
 * Returns the network interface for the virtual IP: the configured interface, or else the interface with the machine's address. Returns a finding when that
 * interface cannot carry the virtual IP.
 */
export function nicOf(view: View, on: HostId, balancer: Pick<LoadBalancer, 'interface' | 'virtualIp'>): Nic | Finding {
  const state = factOf(view, on, 'balancer');
  const taken = state?.taken ?? null;
  if (taken !== null && view.desired.cluster.uid === null) return takenBy(on, balancer.virtualIp, taken);
  const addresses = state?.addresses ?? [];
  const { machines, leaving } = view.desired;
  const machine = machines.find(({ id }) => id === on) ?? leaving.find(({ host }) => host === on);
  const { interface: wanted, virtualIp } = balancer;
  const family = virtualIp.includes(':');
  const own = addresses.find((a) => isSameAddress(a.address, machine?.address ?? ''));
  if (wanted !== null) {
    const there = addresses.filter((a) => a.interface === wanted && a.address.includes(':') === family);
    const fits = there.find((a) => inSubnet(virtualIp, a.address, a.prefixLength));
    if (fits !== undefined)
      return { interface: wanted, prefixLength: fits.prefixLength, own: hears(own) ? own.interface : wanted };
    return nowhere(on, `${virtualIp} is in no subnet of ${wanted} on ${on}${list(there)}`);
  }
  if (own === undefined) return nowhere(on, `no network interface of ${on} has the address ${machine?.address ?? ''}`);
  if (inSubnet(virtualIp, own.address, own.prefixLength))
    return { interface: own.interface, prefixLength: own.prefixLength, own: own.interface };
  return nowhere(
    on,
    `${virtualIp} is not in the subnet of ${on}, ${own.address}/${own.prefixLength} on ${own.interface}`,
  );
}

/**
 * Whether VRRP adverts from other machines can arrive on the interface with the machine's own address. They cannot arrive on `lo`: it belongs to no network
 * segment, and other machines reach its addresses only through routes.
 */
function hears(
  own: { interface: string; prefixLength: number } | undefined,
): own is { interface: string; prefixLength: number } {
  return own !== undefined && own.interface !== 'lo';
}

export function takenBy(on: HostId, virtualIp: string, mac: string): Finding {
  return {
    code: 'load-balancer.address-taken',
    severity: 'error',
    host: on,
    message: `${virtualIp} is in use already: ${mac} answers for it on the network of ${on}`,
    action: 'Choose an address that nothing uses for spec.controlPlane.loadBalancer.virtualIP.',
  };
}

function nowhere(on: HostId, message: string): Finding {
  return {
    code: 'load-balancer.network',
    severity: 'error',
    host: on,
    message,
    action:
      'The virtual IP must be an address of the subnet that all machines of the load balancer share: correct spec.controlPlane.loadBalancer.virtualIP, or its interface.',
  };
}

function list(addresses: readonly { address: string; prefixLength: number }[]): string {
  return addresses.length === 0
    ? ', which has no address'
    : `, which has ${addresses.map((a) => `${a.address}/${a.prefixLength}`).join(', ')}`;
}
