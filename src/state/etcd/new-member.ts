import type { Member } from '../../desired/types.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { liveNodeNamed } from '../cluster-view.ts';
import { factIfKnown } from '../fact.ts';
import { currentLists } from './member-lists.ts';
import { restoredOn } from './restored-on.ts';

/**
 * Whether the machine's etcd member is new and has never been a voting member. Such a member has no data to lose, and does not count towards the quorum. New
 * machines are recognised by comparison with the inventory, the list of machines that each apply saves at its end. The first apply has no inventory yet, so the
 * result is always false there.
 */
export function isToJoin(view: View, host: HostId): boolean {
  const { cluster, config } = view.desired;
  if (!isBootstrapped(cluster.phase)) return false;
  const member = view.desired.members.find((m) => m.host === host);
  if (member === undefined && config.spec.etcd.topology !== 'stacked') return false;
  const inventory = appliedInventory(view);
  const before = inventory?.hosts.find(({ name }) => name === host);
  const replaced = before?.replaced === true;
  if (inventory === undefined || (before !== undefined && !replaced)) return false;
  if (replaced && !holdsData(view, host)) return true;
  const record = factIfKnown(view.facts, host, 'record');
  const founded = record?.is === 'record' && record.record.etcdClusterId;
  return !founded && (member === undefined || !votes(view, member));
}

/**
 * Returns the machines that were added to cluster.yaml since the last finished apply, and that neither etcd nor Kubernetes lists yet. Nothing in the cluster
 * depends on them.
 */
export function notJoined(view: View): readonly HostId[] {
  const { cluster, machines, members, nodes } = view.desired;
  const inventory = appliedInventory(view);
  if (inventory === undefined || !isBootstrapped(cluster.phase)) return [];
  return machines.flatMap(({ id }) => {
    const member = members.find(({ host }) => host === id);
    const node = nodes.find(({ host }) => host === id);
    const isKnown =
      inventory.hosts.some(({ name }) => name === id) ||
      (member !== undefined && listed(view).some((entry) => isMember(entry, member))) ||
      (node !== undefined && liveNodeNamed(view, node.name) !== undefined);
    return isKnown ? [] : [id];
  });
}

/** Returns the members in cluster.yaml, without those that have not joined yet. */
export function presentMembers(view: View): readonly Member[] {
  return view.desired.members.filter(({ host }) => !isToJoin(view, host));
}

/** Returns all members that count towards the quorum. A leaving member keeps its vote until it is removed. */
export function voters(view: View): readonly Member[] {
  const going = view.desired.leaving.flatMap(({ host, member, replaced }) => {
    const hasSuccessor = replaced && holdsData(view, host);
    const hasVote = member !== null && !hasSuccessor && votes(view, member) && !isLetGo(view, member);
    return hasVote ? [member] : [];
  });
  return [...presentMembers(view).filter((member) => !hasNoVote(view, member)), ...going];
}

/**
 * Whether this member is missing from etcd's member list. Only lists from members with a quorum count. After a restore, all members except the first are
 * missing.
 */
export function isLetGo(view: View, member: Member): boolean {
  const lists = currentLists(view);
  return lists.length > 0 && lists.every((members) => !members.some((listed) => isMember(listed, member)));
}

/**
 * Whether the member has no vote in etcd. This is true if etcd's member list lacks the member, or shows it as a learner (for example after an interrupted
 * join). Only lists from members with a quorum count.
 * Just after a restore, there may be no such list. In that case a member without data counts as having no vote, because it has not joined the restored member
 * yet.
 */
export function hasNoVote(view: View, member: Member): boolean {
  const lists = currentLists(view);
  const on = restoredOn(view);
  if (lists.length === 0 && on !== undefined && on !== member.host) {
    const data = factIfKnown(view.facts, member.host, 'etcdData');
    return data !== undefined && data.is !== 'data' && !votes(view, member);
  }
  const isVoter = (listed: EtcdMember): boolean => !listed.isLearner && isMember(listed, member);
  return lists.length > 0 && !lists.some((members) => members.some(isVoter));
}

export function holdsData({ facts }: View, host: HostId): boolean {
  return factIfKnown(facts, host, 'etcdData')?.is === 'data';
}

/** Whether any member lists this member as a voter. This check needs no quorum. */
function votes(view: View, member: Member): boolean {
  return listed(view).some((entry) => !entry.isLearner && isMember(entry, member));
}

/** Returns all entries of the member lists that the etcd members report. */
function listed({ facts }: View): readonly EtcdMember[] {
  if (facts.etcd.is !== 'known') return [];
  return [...facts.etcd.value.endpoints.values()].flatMap(({ members }) =>
    members.is === 'ok' ? members.value.members : [],
  );
}

/** Whether an entry of etcd's member list is this member. The peer URL is compared too, because a member has no name in the list before its first start. */
export function isMember({ name, peerUrls }: EtcdMember, member: Member): boolean {
  return name === member.name || peerUrls.includes(member.peerUrl);
}
