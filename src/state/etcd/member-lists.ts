import type { View } from '../../facts/types.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';

/**
 * Returns the most trustworthy of the member lists that etcd's members report. Best are lists from staying members with a quorum, then from leaving ones with
 * a quorum. The last choice is lists from staying members without a quorum, which may be outdated. Leaving members rank lower because a removed member may not
 * know that it was removed.
 */
export function memberLists(view: View): readonly (readonly EtcdMember[])[] {
  const current = currentLists(view);
  return current.length > 0 ? current : listsOf(view).flatMap(({ stays, members }) => (stays ? [members] : []));
}

/** Returns the member lists reported by etcd members that have a quorum. Members that are leaving the cluster count only if no other member qualifies. */
export function currentLists(view: View): readonly (readonly EtcdMember[])[] {
  const current = listsOf(view).filter((list) => list.isCurrent);
  const staying = current.filter(({ stays }) => stays);
  return (staying.length > 0 ? staying : current).map(({ members }) => members);
}

interface MemberList {
  members: readonly EtcdMember[];
  /** Whether the member that returned the list stays in the cluster. */
  stays: boolean;
  isCurrent: boolean;
}

function listsOf({ desired, facts }: View): readonly MemberList[] {
  if (facts.etcd.is !== 'known') return [];
  const leaving = new Set(desired.leaving.map(({ host }) => host));
  return [...facts.etcd.value.endpoints].flatMap(([host, { linearizableRead, members }]) =>
    members.is === 'ok'
      ? [{ stays: !leaving.has(host), isCurrent: linearizableRead.is === 'ok', members: members.value.members }]
      : [],
  );
}
