import { refusal } from '../../../model/finding.ts';
import type { EtcdMember } from '../../../ports/etcd-admin.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { currentLists, memberLists } from '../../../state/etcd/member-lists.ts';
import { isMember } from '../../../state/etcd/new-member.ts';
import type { PlanRefusal } from '../types.ts';
import { membersMayHaveStarted } from './initial-members.ts';

/**
 * Refuses a restore while etcd has a voter that keelson does not know, for example because the vault is an old copy. The restore would neither stop that member
 * nor clear its machine. The check is skipped when etcd has no quorum, because the user needs a quorum to remove the member.
 */
export const missedVoters: PlanRefusal = (view, intent) =>
  currentLists(view).length > 0 ? unknownMembers(view, intent) : [];

/**
 * Refuses while etcd has a voter that keelson would not count for the quorum. Either somebody added the member by hand, or an interrupted run added it and its
 * machine was then removed from cluster.yaml.
 */
export const unknownMembers: PlanRefusal = (view) => {
  if (!isBootstrapped(view.desired.cluster.phase) || membersMayHaveStarted(view)) return [];
  const { members, leaving } = view.desired;
  const known = [...members, ...leaving.flatMap(({ member }) => (member === null ? [] : [member]))];
  const [list = [], ...others] = memberLists(view);
  const isAgreed = ({ id }: EtcdMember): boolean => others.every((other) => other.some((member) => member.id === id));
  const strange = list.filter(
    (listed) => !listed.isLearner && isAgreed(listed) && !known.some((member) => isMember(listed, member)),
  );
  return strange.map(({ id, name, peerUrls }) => {
    const who = name === '' ? peerUrls.join(', ') : `${name} (${peerUrls.join(', ')})`;
    return refusal(
      'safety.unknown-member',
      `${who} has a vote in etcd, but cluster.yaml does not list it; its member ID is ${id}`,
    );
  });
};
