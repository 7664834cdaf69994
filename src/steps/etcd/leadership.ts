import type { Member } from '../../desired/types.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { founds, memberHealth } from '../../state/etcd/member-health.ts';
import { isLeader } from '../../state/etcd/quorum.ts';
import { factIfKnown } from '../../state/fact.ts';

/**
 * Transfers etcd's leadership before the leader stops. Otherwise no client can write until the other members have elected a leader. A failed transfer only
 * causes that election, which takes about a second. Returns whether the transfer succeeded.
 */
export async function moveLead(
  ctx: StepContext,
  from: { name: string; endpoint: EtcdEndpoint },
  to: { name: string; memberId: string },
): Promise<boolean> {
  const moved = await ctx.etcd.moveLeader(from.endpoint, to.memberId, ctx.signal);
  const [now, before] = [to.name, from.name];
  if (moved.is === 'ok') ctx.note(`${now} leads instead of ${before}`);
  else ctx.note(`${before} leads until it stops: ${moved.message}`, 'important');
  return moved.is === 'ok';
}

/** If this machine's member is the leader, transfers the leadership to a healthy member that is not leaving the cluster. */
export async function resignLeadership(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { members } = view.desired;
  const self = members.find((m) => m.host === on);
  if (self === undefined || !isLeader(view, on)) return;
  const able = members.filter((m) => m.host !== on && memberHealth(view, m.host) === null);
  const stays = able.filter(({ host }) => {
    const process = factIfKnown(view.facts, host, 'etcdProcess');
    return process !== undefined && !founds(process);
  });
  const next = stays[0] ?? able[0];
  if (next !== undefined) await transferLeadership(ctx, view, self, next);
}

/** Transfers the leadership from member `from` to member `to`. Returns the id of `to` if that member then leads, and null otherwise. */
export async function transferLeadership(
  ctx: StepContext,
  view: View,
  from: Member,
  to: Member,
): Promise<string | null> {
  const { desired, facts } = view;
  const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(to.host)?.status : undefined;
  if (status?.is !== 'ok') return null;
  const { memberId } = status.value;
  const leader = { name: from.name, endpoint: clientEndpoint(desired, from) };
  return (await moveLead(ctx, leader, { name: to.name, memberId })) ? memberId : null;
}
