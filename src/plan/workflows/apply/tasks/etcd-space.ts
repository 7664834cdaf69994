import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { isCorrupt } from '../../../../state/etcd/corrupt-members.ts';
import { isFull, wastedSpace } from '../../../../state/etcd/etcd-space.ts';
import { leaderOf } from '../../../../state/etcd/quorum.ts';
import { awaitingQuota } from '../../../../state/etcd/raised-quota.ts';
import { etcdCorrupt } from '../../../../steps/etcd/etcd-corrupt.ts';
import { etcdMemberRun } from '../../../../steps/etcd/etcd-member.ts';
import { etcdDefragment, etcdSpace } from '../../../../steps/etcd/etcd-space.ts';
import type { AddStep } from '../../../candidate.ts';

/**
 * Lists the steps that make a full or corrupt etcd accept writes again. They come first, because most other steps write to etcd. Returns the key of the last
 * step, for later steps to wait for.
 */
export function clearEtcdAlarms(view: View, after: readonly string[], add: AddStep): readonly string[] {
  const why = 'etcd currently refuses writes';
  const whole = isCorrupt(view) ? [add(etcdCorrupt, OPERATOR, after, why)] : after;
  return isFull(view) ? [add(etcdSpace, OPERATOR, whole, why)] : whole;
}

/** Lists the restarts that give a full etcd its higher quota, one member at a time. They write nothing to etcd. A further plan disarms the alarm. */
export function raiseEtcdQuota(view: View, after: readonly string[], add: AddStep): void {
  let last = after;
  for (const on of awaitingQuota(view)) last = [add(etcdMemberRun, on, last, 'its data fills the present quota')];
}

/** Lists the steps that defragment etcd members with much unused space. The members are defragmented one at a time, the leader last. */
export function defragment(view: View, after: readonly string[], add: AddStep): readonly string[] {
  if (isFull(view)) return after;
  const leader = leaderOf(view);
  const hosts = view.desired.members.map(({ host }): HostId => host).filter((on) => wastedSpace(view, on) !== null);
  let last = after;
  for (const on of hosts.toSorted((a, b) => Number(a === leader) - Number(b === leader)))
    last = [add(etcdDefragment, on, last, 'more than half of the file is free')];
  return last;
}
