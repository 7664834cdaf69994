import type { View } from '../facts/types.ts';
import { quorumOf } from '../model/quorum.ts';
import { mendable } from './certificates.ts';
import { clusterOf } from './cluster-view.ts';
import { lossOf } from './lost-member.ts';
import { currentLists, memberLists } from './member-lists.ts';
import { holdsData, presentMembers } from './new-member.ts';

/**
 * Whether the plan must get etcd's members running before any machine leaves, because only etcd knows the present members. This applies when no member answers,
 * and the plan can repair that. One such case is expired certificates. The other is an external etcd whose members are stopped, as after an interrupted
 * restore, and whose staying members would have a quorum.
 */
export function startsFirst(view: View): boolean {
  const { config, leaving } = view.desired;
  const former = leaving.filter(({ member }) => member !== null);
  if (former.length === 0 || memberLists(view).length > 0) return false;
  const present = presentMembers(view);
  // Once their certificates are replaced, the members can report their member list, even without a quorum.
  if (present.some(({ host }) => mendable(view, host))) return true;
  if (config.spec.etcd.topology !== 'external') return false;
  const able = present.filter(({ host }) => holdsData(view, host));
  const all = new Set([...present, ...former].map(({ host }) => host));
  return able.length >= quorumOf(all.size);
}

/**
 * Whether the plan only replaces the certificates of a stacked etcd. API servers work over connections that are open, but keelson cannot ask etcd, and so cannot
 * replace a lost member. No other member may restart before that, so everything else waits for the next plan.
 */
export function mendsFirst(view: View): boolean {
  const { config, members, rotation, keyRotation } = view.desired;
  if (config.spec.etcd.topology !== 'stacked' || rotation !== undefined || keyRotation !== undefined) return false;
  if (clusterOf(view) === null || currentLists(view).length > 0) return false;
  return members.some(({ host }) => lossOf(view, host) !== null) && members.some(({ host }) => mendable(view, host));
}
