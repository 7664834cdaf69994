import { memberRole } from '../../../config/members.ts';
import type { Member } from '../../../desired/types.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { quorumOf } from '../../../model/quorum.ts';
import { recordedHosts } from '../../../ports/vault.ts';
import { wasCleared } from '../../../state/control-plane/control-plane.ts';
import { memberLists } from '../../../state/etcd/member-lists.ts';
import { isMember } from '../../../state/etcd/new-member.ts';
import { restoredOn } from '../../../state/etcd/restored-on.ts';
import { isBetween, isHalfRestored, isUnused } from '../../../state/etcd/set-aside-data.ts';
import { beforeRestore } from '../../../state/etcd/way-advice.ts';
import { isUnreachable } from '../../../state/nodes/leaving-machine.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses a restore while the old cluster could continue beside the new one. A restore stops only reachable members. If the unreachable members can have a
 * quorum, two clusters would accept writes.
 */
export const oldCluster: PlanRefusal<IntentOf<'restore'>> = (view, { destroyed }) => {
  const known = knownMembers(view);
  // Replaced machines are left out of `silent`: they are permanently gone, so they cannot still run etcd.
  const replaced = view.desired.leaving.filter((machine) => machine.replaced).map(({ host }) => host);
  const silent = known.filter((host) => !replaced.includes(host) && isUnreachable(view, host));
  if (silent.length === known.length)
    return silent.map((host) => refusal('host.unreachable', `${host} does not answer`, host));
  const alive = silent.filter((host) => !destroyed.includes(host));
  const among = [votersAmong(view, known, alive), ...listedVoters(view)];
  // etcd's member lists give only the voters' names, which are compared with the machines' names. A member that was added by hand matches no known machine.
  // keelson cannot check such a member, and assumes that it may still run.
  const found = among.flatMap((voters) => {
    const silentVoters = voters.filter((name) => alive.includes(name as HostId) || !known.includes(name as HostId));
    const able = silentVoters.filter((name) => !destroyed.includes(name as HostId));
    return able.length > 0 && able.length >= quorumOf(voters.length) ? [{ able, of: voters.length }] : [];
  });
  const [first] = found;
  if (first === undefined)
    return hasLostTrack(view, known) ? alive.map((host) => ({ ...mayRunRestored(host), ...beforeRestore(alive) })) : [];
  const { able, of } = first;
  return able.map((name) => {
    const how =
      of === 1
        ? 'as its only member'
        : `with ${able.length - 1} more: ${able.length} of ${of} members can continue without the others`;
    const message = `${name} does not answer, and may still run etcd ${how}`;
    return { ...refusal('restore.may-live', message, name as HostId), ...beforeRestore(able as HostId[]) };
  });
};

/**
 * Whether an earlier restore has stopped etcd members, but its restored data is on no reachable machine. That restore was interrupted or used another copy of
 * the vault, so this vault has no record of it. Any unreachable machine may be running etcd with the restored data, as a single-member cluster with its own
 * quorum.
 */
function hasLostTrack(view: View, known: readonly HostId[]): boolean {
  return (
    known.some((host) => isBetween(view, host)) && !isUnused(view) && !known.some((host) => isHalfRestored(view, host))
  );
}

function mayRunRestored(host: HostId): Finding {
  const message = `${host} does not answer, and may run etcd alone, with the data of an earlier restore that this vault does not record`;
  return refusal('restore.may-live', message, host);
}

/** Returns the machines that may be etcd members: the members in cluster.yaml, and the members that the vault has recorded. */
function knownMembers({ desired, facts }: View): readonly HostId[] {
  const role = memberRole(desired.config.spec.etcd);
  const vault = facts.vault.is === 'known' && facts.vault.value.is !== 'absent' ? facts.vault.value : {};
  const recorded = recordedHosts(vault).filter(({ roles }) => roles.includes(role));
  return [...new Set([...recorded.map(({ name }) => name), ...desired.members.map(({ host }) => host)])];
}

/**
 * Returns the voters of the etcd cluster that the unreachable machines in `alive` may still run. The result is the smallest possible cluster, because those
 * machines would most easily have a quorum there.
 * A reachable machine counts only if it was a member after the last finished apply, because a new machine has no vote yet.
 * After a restore, members rejoin one by one, and keelson cannot tell which have rejoined. So the result is then all machines in `alive`, and the restored
 * member.
 */
function votersAmong(view: View, known: readonly HostId[], alive: readonly HostId[]): readonly string[] {
  const on = restoredOn(view);
  if (on !== undefined) return [...new Set([...alive, on])];
  const applied = new Set(appliedInventory(view)?.hosts.map(({ name }) => name));
  // A machine that somebody has cleared with `kubeadm reset` is no voter, because that command also removes the member from etcd.
  const counts = (host: HostId): boolean => applied.has(host) && !wasCleared(view, host);
  return known.filter((host) => alive.includes(host) || counts(host));
}

/** Returns the voters in the member lists that etcd reports. A voter that neither cluster.yaml nor the vault knows appears under its etcd member name. */
function listedVoters(view: View): readonly (readonly string[])[] {
  const { members, leaving } = view.desired;
  const all: readonly Member[] = [...members, ...leaving.flatMap(({ member }) => (member === null ? [] : [member]))];
  return memberLists(view).map((list) =>
    list
      .filter(({ isLearner }) => !isLearner)
      .map((listed) => all.find((member) => isMember(listed, member))?.host ?? (listed.name || listed.id)),
  );
}
