import type { DesiredMachine } from '../../../desired/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { InventoryHost } from '../../../ports/vault.ts';

/** Refuses changes of machines that an apply cannot make. Adding and removing machines is allowed. */
export function machineChanges(
  before: readonly InventoryHost[],
  machines: readonly Omit<DesiredMachine, 'record'>[],
  hasLocalBalancers = false,
): Finding[] {
  const known = new Map(before.map((host) => [host.name, host]));
  // Local load balancers need none of these machines, so the last one may leave.
  const mayLeave = hasLocalBalancers && machines.every(({ role }) => role !== 'load-balancer');
  const found = mayLeave ? [] : balancerMoves(before, machines);
  for (const { id, role, address } of machines) {
    const old = known.get(id);
    if (old === undefined) continue;
    if (!old.roles.includes(role)) {
      const message = `${id} has the role ${old.roles.join(', ')}; cluster.yaml gives it the role ${role}`;
      found.push(refusal('change.hosts', message, id));
    }
    // A replacement machine may have another address, and so may a worker or a member of an external etcd. `withRelocation` lifts the rest for `apply`.
    if (old.address !== address && old.replaced !== true && role !== 'etcd' && role !== 'worker') {
      const message = `${id} had the address ${old.address}; cluster.yaml says ${address}`;
      found.push(refusal('change.address', message, id));
    }
  }
  return found;
}

/**
 * Refuses to move the load balancer from dedicated machines to other machines, or back. The old and the new machines would not know each other as peers, so
 * they could not agree on who holds the virtual IP.
 */
function balancerMoves(
  before: readonly InventoryHost[],
  machines: readonly Omit<DesiredMachine, 'record'>[],
): Finding[] {
  const old = before.filter(({ roles }) => roles.includes('load-balancer')).map(({ name }) => name);
  const now = machines.filter(({ role }) => role === 'load-balancer').map(({ id }) => id);
  if ((old.length === 0) === (now.length === 0)) return [];
  const message =
    now.length === 0
      ? `without ${old.join(', ')} no machine with the role load-balancer is left to hold the virtual IP`
      : `${now.join(', ')} would hold the virtual IP, but this cluster was created with a load balancer on other machines`;
  return [refusal('change.load-balancer', message)];
}
