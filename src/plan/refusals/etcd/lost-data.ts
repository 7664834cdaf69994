import type { Member } from '../../../desired/types.ts';
import type { View } from '../../../facts/types.ts';
import { advise } from '../../../model/advice.ts';
import type { ErrorCode } from '../../../model/codes.ts';
import { type Finding, finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { quorumOf } from '../../../model/quorum.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { lossOf } from '../../../state/etcd/lost-member.ts';
import { memberLists } from '../../../state/etcd/member-lists.ts';
import { holdsData, isMember, presentMembers, voters } from '../../../state/etcd/new-member.ts';
import { possibleVoters } from '../../../state/etcd/possible-voters.ts';
import { restoredOn } from '../../../state/etcd/restored-on.ts';
import { isBetween, isHalfRestored } from '../../../state/etcd/set-aside-data.ts';
import { wayOut } from '../../../state/etcd/way-advice.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { isRelocating } from '../../../state/network/relocation.ts';
import { isUnreachable } from '../../../state/nodes/leaving-machine.ts';
import { situationOf } from '../../../state/situation.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';
import { initialMembers, membersMayHaveStarted } from './initial-members.ts';
import { unlessUnmounted } from './missing-mounts.ts';

/**
 * Refuses the plan when etcd members of a bootstrapped cluster have lost their data and cannot be replaced. keelson never starts or bootstraps a member again
 * after its data is lost. `apply` replaces the member instead, but this is possible only while the other members have a quorum.
 */
export const lostData: PlanRefusal<IntentOf<'apply'>> = (view, intent) => unlessUnmounted(view, lossesIn(view, intent));

function lossesIn(view: View, intent: IntentOf<'apply'>): readonly Finding[] {
  if (!isBootstrapped(view.desired.cluster.phase)) return intent.restartFounding === true ? [] : lostFounders(view);
  // A machine that has never been an etcd member has lost no data. The refusal `initialMembers` reports such a machine.
  if (initialMembers(view, intent).length > 0) return [];
  const members = presentMembers(view);
  const gone = members.filter(({ host }) => lossOf(view, host) === 'data');
  const former = view.desired.leaving.flatMap(({ member, replaced }) => (member === null || replaced ? [] : [member]));
  const half = [...view.desired.members, ...former].filter(({ host }) => isHalfRestored(view, host));
  if (half.length > 0) return half.map(({ host }) => halfRestored(view, host));
  const losses = { members, gone, aside: gone.filter(({ host }) => isBetween(view, host)), former };
  const total = totalLoss(view, losses);
  if (total !== null) return [total];
  // The quorum check is skipped if the plan only replaces etcd's damaged or expired certificates. keelson cannot read etcd's member list until they are
  // replaced. That plan starts no member, and the next one has this check. A relocation or a conversion comes before it, and does start members.
  const { etcd, layout } = situationOf(view);
  const onlyRepairs = etcd === 'needs-certificates' && layout === 'kubeadm' && !isRelocating(view);
  return onlyRepairs ? [] : withoutQuorum(view, losses);
}

interface Losses {
  /** The etcd members that cluster.yaml lists. */
  members: readonly Member[];
  /** The etcd members in cluster.yaml that have no data. */
  gone: readonly Member[];
  /** The etcd members in cluster.yaml whose data an unfinished restore has moved aside. */
  aside: readonly Member[];
  /** The members that cluster.yaml no longer lists. */
  former: readonly Member[];
}

/** Returns a refusal if no machine has etcd data in its data directory; otherwise null. */
function totalLoss(view: View, { members, gone, aside, former }: Losses): Finding | null {
  // The data is not lost while a member that is being removed still has it. The other members can rejoin the cluster through that member.
  if (former.some(({ host }) => hasOurData(view, host)) || gone.length < members.length) return null;
  const moved = members.length > 0 ? aside : former.filter(({ host }) => isBetween(view, host));
  if (moved.length > 0) return unfinished(view, 'safety.all-data-gone', moved);
  // `members` is empty when cluster.yaml lists none of etcd's existing members. In that case the data counts as lost only if every machine in `former` answers
  // and has no data.
  if (members.length === 0 && former.some(({ host }) => !isEmpty(view, host) || isUnreachable(view, host))) return null;
  const { cluster, config } = view.desired;
  const message = `no machine of ${cluster.name} has data in ${config.spec.etcd.dataDir} any more: only a backup can bring it back`;
  const advice = advise`First check whether your cluster.yaml and vault are out of date: the cluster may have moved to other machines. ${wayOut(view)}`;
  return { ...refusal('safety.all-data-gone', message), ...advice };
}

/**
 * Refuses to replace etcd members that have lost their data, if the remaining members are too few for a quorum. This function only counts members. A separate
 * safety rule checks the live quorum before each replacement.
 */
function withoutQuorum(view: View, { gone, aside, former }: Losses): Finding[] {
  // A restore leaves one voter, and sets the data of the others aside.
  const all = restoredOn(view) === undefined ? possibleVoters(view) : voters(view);
  const emptied = former.filter(({ host }) => isEmpty(view, host)).map(({ host }) => host);
  const able = all.filter(({ host }) => lossOf(view, host) !== 'data' && !emptied.includes(host));
  if (able.length >= quorumOf(all.length) && !membersMayHaveStarted(view)) return [];
  if (aside.length > 0) return [unfinished(view, 'safety.data-gone', aside)];
  if (membersMayHaveStarted(view)) return gone.map(lostTooEarly);
  // If no member in cluster.yaml has lost its data (`gone` is empty), the refusals name the leaving members that have lost theirs. Those members still count
  // towards the quorum.
  const lost = gone.length > 0 ? gone : all.filter(({ host }) => emptied.includes(host) && !isUnreachable(view, host));
  const advice = advise`First check whether the disk is simply not mounted, and do not start the member. ${wayOut(view)}`;
  return lost.map(({ host }) => {
    const message = `${host} has lost etcd’s data in ${view.desired.config.spec.etcd.dataDir}: keelson does not start this member again, and can replace it only when the others have a quorum`;
    return { ...refusal('safety.data-gone', message, host), ...advice };
  });
}

/** A machine that belongs to another cluster by now counts as unreachable, and its data is that cluster's. */
function hasOurData(view: View, host: HostId): boolean {
  return holdsData(view, host) && !isUnreachable(view, host);
}

function isEmpty({ facts }: View, host: HostId): boolean {
  const data = factIfKnown(facts, host, 'etcdData');
  return data !== undefined && data.is !== 'data';
}

/** Refuses to continue etcd's bootstrap if a member has already started once, and has lost its data since. etcd does not let such a member start again. */
function lostFounders(view: View): Finding[] {
  if (view.desired.cluster.phase !== 'founding') return [];
  // A member has started if a member list shows client URLs for it. A name proves nothing, because initial members have names even before they start. A list
  // counts even if it was read without a quorum. etcd does the same: a starting member looks itself up in the list of any other member, to learn whether it has
  // run before.
  const started = memberLists(view).flatMap((list) => list.filter(({ clientUrls }) => clientUrls.length > 0));
  const lost = view.desired.members.filter((member) => {
    const isDown = factIfKnown(view.facts, member.host, 'etcdProcess')?.is === 'absent';
    return isDown && isEmpty(view, member.host) && started.some((entry) => isMember(entry, member));
  });
  return lost.map(lostTooEarly);
}

function lostTooEarly({ host }: Member): Finding {
  const message = `${host} has lost etcd’s data before the first apply has ended, and keelson cannot replace a member until then`;
  const action =
    'First check whether the disk is simply not mounted. If the data is lost, start over: run keelson reset, which deletes the data of the other members, and then keelson apply.';
  return { ...refusal('safety.data-gone', message, host), action };
}

/** Returns the finding for an unfinished restore that has moved the members' data aside. The data is not lost in this case. */
function unfinished(view: View, code: ErrorCode, aside: readonly Member[]): Finding {
  const names = aside.map(({ host }) => host).join(', ');
  return finding(
    code,
    'error',
    `a restore has moved the etcd data on ${names} away, and has not finished`,
    wayOut(view),
  );
}

/**
 * Returns the finding for an unfinished restore that has already replaced etcd's data. The vault does not have the new etcd cluster id yet. Without this
 * refusal, `apply` would wait for an etcd with the old id.
 */
function halfRestored(view: View, host: HostId): Finding {
  const message = `a restore has replaced the etcd data on ${host}, and has not finished`;
  return { ...refusal('safety.cluster-id', message, host), ...wayOut(view) };
}
