import { refusal } from '../../../model/finding.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { currentLists, memberLists } from '../../../state/etcd/member-lists.ts';
import { holdsData, isMember, presentMembers } from '../../../state/etcd/new-member.ts';
import { appliedLast } from '../../../state/last-applied.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses a machine whose member was removed from etcd, while there is no quorum: `apply` can add the member again only with a quorum. */
export const removedMembers: PlanRefusal = (view) => {
  if (!isBootstrapped(view.desired.cluster.phase)) return [];
  const lists = memberLists(view);
  if (lists.length === 0 || currentLists(view).length > 0) return [];
  return presentMembers(view).flatMap((member) => {
    const { host } = member;
    const wasThere = appliedLast(view)?.includes(host) === true && holdsData(view, host);
    if (!wasThere || lists.some((list) => list.some((listed) => isMember(listed, member)))) return [];
    const message = `the member on ${host} was removed from etcd, but still has its old data: it cannot come back with this data`;
    return [refusal('safety.member-removed', message, host)];
  });
};
