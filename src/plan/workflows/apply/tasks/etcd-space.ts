import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { hasCorruptAlarm, isCorrupt } from '../../../../state/etcd/corrupt-members.ts';
import { isFull, wastedSpace } from '../../../../state/etcd/etcd-space.ts';
import { leaderOf } from '../../../../state/etcd/quorum.ts';
import { etcdCorrupt } from '../../../../steps/etcd/etcd-corrupt.ts';
import { etcdDefragment, etcdSpace } from '../../../../steps/etcd/etcd-space.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';

/**
 * Lists the steps that make a full or corrupt etcd accept writes again. They come first, because most other steps write to etcd. Returns the key of the last
 * step, for later steps to wait for.
 */
export function clearEtcdAlarms(view: View, after: StepKeys, add: AddStep): StepKeys {
  const why = 'etcd currently refuses writes';
  const whyCorrupt = hasCorruptAlarm(view) ? why : 'clients get different data from different members';
  const whole = isCorrupt(view) ? [add(etcdCorrupt, OPERATOR, after, whyCorrupt)] : after;
  return isFull(view) ? [add(etcdSpace, OPERATOR, whole, why)] : whole;
}

/** Lists the steps that defragment etcd members with much unused space. The members are defragmented one at a time, the leader last. */
export function defragment(view: View, after: StepKeys, add: AddStep): StepKeys {
  if (isFull(view)) return after;
  const leader = leaderOf(view);
  const hosts = view.desired.members.map(({ host }): HostId => host).filter((on) => wastedSpace(view, on) !== null);
  let last = after;
  for (const on of hosts.toSorted((a, b) => Number(a === leader) - Number(b === leader)))
    last = [add(etcdDefragment, on, last, 'more than half of the file is free')];
  return last;
}
