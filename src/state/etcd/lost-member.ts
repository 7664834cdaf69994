import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { factIfKnown } from '../fact.ts';
import { corruptMembers } from './corrupt-members.ts';
import { formerDataDir } from './former-data-dir.ts';
import { currentLists } from './member-lists.ts';
import { isLetGo, isMember, isToJoin } from './new-member.ts';

/**
 * Why a member has to be replaced. `elsewhere`: cluster.yaml names another data directory now. `data`: the member's data is missing. `corrupt`: the data
 * differs from the majority's. `damaged`: etcd cannot read the data. `removed`: etcd's member list no longer has the member. `learner`: the member has joined
 * again, but has no vote yet.
 */
export type Loss = 'elsewhere' | 'data' | 'corrupt' | 'damaged' | 'removed' | 'learner';

/** Returns the log line with which the member's etcd exited because of damaged data; null when etcd runs, or exited for another reason. */
export function damageOf({ facts }: View, host: HostId): string | null {
  const process = factIfKnown(facts, host, 'etcdProcess');
  return process?.is === 'absent' ? (process.damage ?? null) : null;
}

/** Whether the member has to be removed from etcd before it joins again. A member without usable data cannot vote, but still raises the size of the quorum. */
export function countsInVain(view: View, host: HostId): boolean {
  const loss = lossOf(view, host);
  return loss === 'data' || loss === 'damaged';
}

/** Returns why a member has to join again with empty data; null when it can keep its data, or when the reason is unknown. */
export function lossOf(view: View, host: HostId): Loss | null {
  const member = view.desired.members.find((one) => one.host === host);
  const data = factIfKnown(view.facts, host, 'etcdData');
  if (member === undefined || data === undefined) return null;
  if (!isBootstrapped(view.desired.cluster.phase) || isToJoin(view, host)) return null;
  if (formerDataDir(view, host) !== null) return 'elsewhere';
  if (data.is !== 'data') return 'data';
  if (isLetGo(view, member)) return 'removed';
  if (corruptMembers(view)?.includes(host) === true) return 'corrupt';
  if (damageOf(view, host) !== null) return 'damaged';
  const entries = currentLists(view).flatMap((list) => list.filter((entry) => isMember(entry, member)));
  return entries.some(({ isLearner }) => isLearner) ? 'learner' : null;
}

/** Returns the hosts whose members have to be replaced. A learner comes first, because any other join would remove it. */
export function lostMembers(view: View, hosts: readonly HostId[]): readonly HostId[] {
  const rank = (host: HostId): number => (lossOf(view, host) === 'learner' ? 0 : 1);
  return hosts.filter((host) => lossOf(view, host) !== null).toSorted((a, b) => rank(a) - rank(b));
}
