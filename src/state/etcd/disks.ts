import type { Member } from '../../desired/types.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { wasCleared } from '../control-plane/control-plane.ts';
import { factIfKnown } from '../fact.ts';
import { isUnreachable } from '../nodes/leaving-machine.ts';
import { isDestroyed, namedDestroyed } from './destroyed.ts';
import { formerDataDir } from './former-data-dir.ts';
import { damageOf } from './lost-member.ts';
import { memberLists } from './member-lists.ts';
import { statusOf } from './member-status.ts';
import { isUnmounted } from './missing-mount.ts';
import { isMember, isToJoin } from './new-member.ts';
import { possibleVoters } from './possible-voters.ts';
import { restoredOn } from './restored-on.ts';
import { isBetween, isHalfRestored } from './set-aside-data.ts';
import type { Disk, KnownEtcd, KnownMember } from './ways-out.ts';

/** Returns what is known of each member of etcd and of its disk. The machines in `destroyed` count as the vault's destroyed machines do. */
export function knownEtcd(view: View, destroyed: readonly HostId[] = []): KnownEtcd {
  const { cluster, members, leaving } = view.desired;
  const diskOf = (host: HostId, isSeen: boolean): Disk => {
    if (isSeen) return diskOn(view, host);
    return destroyed.includes(host) || isDestroyed(view, host) ? 'lost' : 'unseen';
  };
  const known = (member: Member, disk: Disk, isListed: boolean): KnownMember => {
    const { host } = member;
    const isSetUp = isListed && answers(view, host) && !isToJoin(view, host) && !wasCleared(view, host);
    return { host, disk, isListed, isSetUp, votes: votes(view, member, disk), answers: statusOf(view, host) !== null };
  };
  const former = leaving.flatMap(({ host, member, replaced }) => {
    const disk = replaced ? 'lost' : diskOf(host, answers(view, host) && !isUnreachable(view, host));
    return member === null ? [] : [known(member, disk, false)];
  });
  const isBootstrapping = cluster.phase === 'founding' || cluster.phase === 'founded';
  return {
    members: [...members.map((one) => known(one, diskOf(one.host, answers(view, one.host)), true)), ...former],
    hasQuorum: servingHosts(view).some((host) => isOurs(view, host)),
    isFirstApply: isBootstrapping && cluster.seed === null && appliedInventory(view) === undefined,
  };
}

/** Returns the members that answer a linearizable read. One is proof of a quorum, even when keelson cannot reach the others. */
export function servingHosts({ facts: { etcd } }: View): readonly HostId[] {
  const endpoints = etcd.is === 'known' ? [...etcd.value.endpoints] : [];
  return endpoints.flatMap(([host, { linearizableRead }]) => (linearizableRead.is === 'ok' ? [host] : []));
}

function answers({ facts }: View, host: HostId): boolean {
  return facts.hosts.get(host)?.machine.is === 'known';
}

/** Whether the member may be one of the present cluster. Only a restore gives keelson a reason to doubt that. */
function isOurs(view: View, host: HostId): boolean {
  const id = statusOf(view, host)?.clusterId;
  const mayHaveMissed = restoredOn(view) !== undefined || namedDestroyed(view).includes(host);
  return id === undefined || id === view.desired.cluster.etcdClusterId || !mayHaveMissed;
}

function diskOn(view: View, host: HostId): Disk {
  if (isUnmounted(view, host)) return 'unmounted';
  if (isHalfRestored(view, host)) return 'replaced';
  if (isBetween(view, host)) return 'aside';
  if (!isOurs(view, host))
    return servingHosts(view).includes(host) && namedDestroyed(view).includes(host) ? 'rival' : 'empty';
  if (damageOf(view, host) !== null) return 'damaged';
  // A directory that could not be read does not count as empty.
  const data = factIfKnown(view.facts, host, 'etcdData')?.is ?? 'data';
  return data === 'data' || formerDataDir(view, host) !== null ? 'intact' : 'empty';
}

function votes(view: View, member: Member, disk: Disk): boolean {
  const on = restoredOn(view);
  // A leaving member with data keeps its vote until a member list says otherwise.
  const mayStay = disk === 'intact' && memberLists(view).length === 0 && !view.desired.members.includes(member);
  if (on === undefined || isHalfRestored(view, on)) return mayStay || possibleVoters(view).includes(member);
  // A restore leaves one voter, and the others rejoin one by one.
  const lists = memberLists(view).filter((list) => list.some(({ id }) => id === statusOf(view, on)?.memberId));
  if (lists.length > 0) return lists.flat().some((entry) => !entry.isLearner && isMember(entry, member));
  if (member.host === on || disk === 'intact' || disk === 'damaged') return true;
  return disk !== 'empty' && !mayBeAlone(view, on);
}

/** Whether the restored member has its data, and fails for a reason of its own. Its repair shows who else has a vote. A member that waits for a quorum times out. */
function mayBeAlone(view: View, on: HostId): boolean {
  const { etcd } = view.facts;
  const status = etcd.is === 'known' ? etcd.value.endpoints.get(on)?.status : undefined;
  const waits = status?.is === 'ok' || status?.reason === 'timeout';
  return !waits && answers(view, on) && diskOn(view, on) === 'intact';
}
