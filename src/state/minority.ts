import { inventoryIn } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { quorumOf } from '../model/quorum.ts';
import { endpointChange } from './endpoint-change.ts';
import { isSilent } from './leaving-machine.ts';
import { lossOf } from './lost-member.ts';
import { holdsData } from './new-member.ts';
import { isInReboot } from './reboot.ts';
import { situationOf } from './situation.ts';

/** Returns the control planes, etcd members and load balancers that do not answer. Empty unless the others can be maintained without them: see ADR 25. */
export function downMinority(view: View): readonly HostId[] {
  const { machines, members } = view.desired;
  const core = machines.filter(({ role }) => role !== 'worker');
  const [down, up] = [core.filter(({ id }) => isSilent(view, id)), core.filter(({ id }) => !isSilent(view, id))];
  if (down.length === 0 || down.some(({ id }) => isInReboot(view, id))) return [];
  const voting = members.filter(({ host }) => !isSilent(view, host));
  const hasQuorum = members.length === 0 || voting.length >= quorumOf(members.length);
  const hasData = voting.every(({ host }) => holdsData(view, host) && lossOf(view, host) === null);
  const hasRoles = down.every(({ role }) => up.some((other) => other.role === role));
  return hasQuorum && hasData && hasRoles && isUnchanging(view) ? down.map(({ id }) => id) : [];
}

/** Whether the cluster keeps its version, its keys, its addresses and all machines but workers. */
function isUnchanging(view: View): boolean {
  const { cluster, machines, leaving, rotation, keyRotation } = view.desired;
  const { goal, layout } = situationOf(view);
  const recorded = inventoryIn(view)?.hosts.filter(({ replaced }) => replaced !== true) ?? [];
  return (
    cluster.phase === 'handed-over' &&
    goal === 'converge' &&
    layout === 'kubeadm' &&
    (cluster.seed ?? rotation ?? keyRotation ?? endpointChange(view)) === null &&
    leaving.every(({ role, replaced }) => role === 'worker' && !replaced) &&
    machines.every(
      ({ id, role, address }) =>
        role === 'worker' || recorded.some((one) => one.name === id && one.address === address),
    )
  );
}
