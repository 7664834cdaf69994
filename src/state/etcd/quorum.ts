import type { Member } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { memberHealth } from './member-health.ts';
import { cannotVote } from './moved-member.ts';
import { voters } from './new-member.ts';

export interface QuorumMargin {
  /** The number of healthy voters on other machines, which keep running while this machine is disturbed. */
  stay: number;
  need: number;
  /** Whether the machine's own member is healthy now. */
  healthy: boolean;
}

export function quorumMargin(view: View, on: HostId): QuorumMargin {
  const members = voters(view);
  const healthy = members.filter((m) => memberHealth(view, m.host) === null).map((m) => m.host);
  return {
    stay: healthy.filter((h) => h !== on).length,
    need: quorumOf(members.length),
    healthy: healthy.includes(on),
  };
}

/** Returns the machine whose member reports itself as leader; null when no member does, or when nothing is known about etcd. */
export function leaderOf(view: View): HostId | null {
  const hosts = view.facts.etcd.is === 'known' ? [...view.facts.etcd.value.endpoints.keys()] : [];
  return hosts.find((host) => isLeader(view, host)) ?? null;
}

/** Whether the machine's member reports itself as leader. */
export function isLeader({ facts }: View, host: HostId): boolean {
  const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host)?.status : undefined;
  return status?.is === 'ok' && status.value.leaderId === status.value.memberId;
}

/**
 * Returns the members in the order in which they are disturbed. Unhealthy members come first, because each repaired member makes the next step safer. The
 * leader comes last, so that the leadership moves only once. Before the bootstrap there is no leader, and the order is that of cluster.yaml.
 */
export function careOrder(view: View): readonly Member[] {
  const leader = leaderOf(view);
  const rank = ({ host }: Member): number => repairRank(view, host) ?? (host === leader ? 3 : 2);
  return view.desired.members.toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Returns an unhealthy member's place in the order of repairs; null for a healthy one. With expired certificates all members look unhealthy, although those that
 * run may be the quorum. So a stopped member comes first.
 */
export function repairRank(view: View, host: HostId): 0 | 1 | null {
  if (memberHealth(view, host) === null) return null;
  return view.desired.cluster.phase === 'handed-over' && cannotVote(view, host) ? 0 : 1;
}
