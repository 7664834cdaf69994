import { etcdCa } from '../desired/certificates.ts';
import { clusterKeyFiles } from '../desired/cluster-keys.ts';
import { appliedInventory } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { quorumOf } from '../model/quorum.ts';
import { lossOf } from './etcd/lost-member.ts';
import { isUnmounted } from './etcd/missing-mount.ts';
import { holdsData } from './etcd/new-member.ts';
import { restoredOn } from './etcd/restored-on.ts';
import { factIfKnown } from './fact.ts';
import { endpointChange, isOnMachines } from './network/endpoint-change.ts';
import { networkChange } from './network/network-change.ts';
import { objectsMayLag } from './network/outdated-objects.ts';
import { isUnreachable } from './nodes/leaving-machine.ts';
import { isInReboot } from './nodes/reboot.ts';
import { situationOf } from './situation.ts';

/** Returns the control planes, etcd members and load balancers that do not answer, or whose disk is read-only or not mounted. Empty unless the others can be maintained without them: see ADR 25. */
export function downMinority(view: View): readonly HostId[] {
  const { machines, members } = view.desired;
  const core = machines.filter(({ role }) => role !== 'worker');
  const isDown = (id: HostId): boolean =>
    isUnreachable(view, id) || isUnmounted(view, id) || factIfKnown(view.facts, id, 'machine')?.readOnly !== undefined;
  const [down, up] = [core.filter(({ id }) => isDown(id)), core.filter(({ id }) => !isDown(id))];
  if (down.length === 0 || down.some(({ id }) => isInReboot(view, id))) return [];
  const voting = members.filter(({ host }) => !isDown(host));
  const hasQuorum = members.length === 0 || voting.length >= quorumOf(members.length);
  const hasData = voting.every(({ host }) => holdsData(view, host) && lossOf(view, host) === null);
  const hasRoles = down.every(({ role }) => up.some((other) => other.role === role));
  const mayGoOn = hasQuorum && hasData && hasRoles && isUnchanging(view) && up.every(({ id }) => hasPass(view, id));
  return mayGoOn ? down.map(({ id }) => id) : [];
}

/** Returns the machines that do not answer while etcd still lacks members after a restore, and the restored objects may have an old endpoint. */
export function downAfterRestore(view: View): readonly HostId[] {
  if (restoredOn(view) === undefined || !objectsMayLag(view)) return [];
  return view.desired.machines.flatMap(({ id }) => (isUnreachable(view, id) ? id : []));
}

/** Whether an upgrade, a rotation or another pod network is pending. Nodes stay as they are until then, because it decides their version, keys or network. */
export function isPending(view: View): boolean {
  return situationOf(view).goal === 'upgrade' || isRotating(view) || networkChange(view) !== null;
}

function isRotating({ desired }: View): boolean {
  return (desired.rotation ?? desired.keyRotation) !== undefined;
}

/**
 * Whether the machine has the CAs and keys of a rotation's present pass, so that a renewal does not advance the rotation. The machines that are down accept
 * the renewed certificates, because they have finished the pass before.
 */
function hasPass(view: View, on: HostId): boolean {
  if (!isRotating(view)) return true;
  const { rotation, caCertificate, clusterKeys } = view.desired;
  const files = factIfKnown(view.facts, on, 'files');
  if (files === undefined || rotation?.keyLost === true || rotation?.outright === true) return false;
  const has = (path: string, wanted: string | null = null): boolean => (files.text.get(path) ?? wanted) === wanted;
  return (
    has(etcdCa.certPath, caCertificate) && clusterKeyFiles.every((one) => has(one.public, clusterKeys.get(one.name)))
  );
}

/** Whether the cluster keeps its addresses and all machines but workers. A new endpoint is no change any more once it is published. */
function isUnchanging(view: View): boolean {
  const { cluster, machines, leaving } = view.desired;
  const { goal, layout } = situationOf(view);
  const recorded = appliedInventory(view)?.hosts.filter(({ replaced }) => replaced !== true) ?? [];
  return (
    cluster.phase === 'handed-over' &&
    goal !== 'bootstrap' &&
    layout === 'kubeadm' &&
    cluster.seed === null &&
    (endpointChange(view) !== 'wanted' || isOnMachines(view)) &&
    leaving.every(({ role, replaced }) => role === 'worker' && !replaced) &&
    machines.every(
      ({ id, role, address }) =>
        role === 'worker' ||
        recorded.some((one) => one.name === id && one.address === address && one.movedFrom === undefined),
    )
  );
}
