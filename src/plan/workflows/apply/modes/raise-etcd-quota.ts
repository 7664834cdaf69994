import { awaitingQuota } from '../../../../state/etcd/raised-quota.ts';
import { etcdMemberRun } from '../../../../steps/etcd/etcd-member.ts';
import type { ModeInput } from '../modes.ts';

/** Lists the restarts that give a full etcd its higher quota, one member at a time. They write nothing to etcd. A further plan disarms the alarm. */
export function raiseEtcdQuota({ view, after, add }: ModeInput): void {
  let last = after;
  for (const on of awaitingQuota(view)) last = [add(etcdMemberRun, on, last, 'its data fills the present quota')];
}
