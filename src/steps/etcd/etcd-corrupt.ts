import { clientEndpoint } from '../../facts/etcd.ts';
import { KeelsonError } from '../../model/errors.ts';
import { corruptMembers, hasCorruptAlarm, isCorrupt, undecidedData } from '../../state/etcd/corrupt-members.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { whenConnected } from '../lib/when-connected.ts';
import { resignLeadership } from './leadership.ts';
import { replyOrThrow } from './member-reply.ts';

/**
 * Removes the members whose data differs from the majority's. A later step adds them again. The step clears etcd's CORRUPT alarm as soon as the
 * remaining members have the same data, because etcd rejects writes while the alarm is active.
 */
export const etcdCorrupt = defineStep({
  kind: 'etcd-corrupt',
  traits: { changesCluster: true },
  risk: 'destructive',
  attempts: 2,
  settleMs: 10_000,
  stops: () => [],
  title: () => 'remove corrupt members from etcd',
  reads: () => ['etcd'],
  judge: (_params, view) => {
    if (!isCorrupt(view)) return { is: 'satisfied' };
    const [undecided] = undecidedData(view);
    if (undecided !== undefined) return { is: 'blocked', finding: undecided };
    return verdictFor([
      ...(corruptMembers(view) ?? []).map((host) => ({
        summary: `remove the member of ${host}, whose data differs from that of the others`,
      })),
      ...(hasCorruptAlarm(view) ? [{ summary: 'disarm the alarm CORRUPT' }] : []),
    ]);
  },
  apply: async (_params, ctx, view) => {
    const { desired, facts } = view;
    const through = desired.members.find(({ host }) => memberHealth(view, host) === null);
    if (through === undefined)
      throw new KeelsonError(
        'etcd.not-healthy',
        'no member of etcd is healthy, so keelson cannot remove corrupt members or disarm the CORRUPT alarm',
      );
    const endpoint = clientEndpoint(desired, through);
    for (const host of corruptMembers(view) ?? []) {
      const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host)?.status : undefined;
      if (status?.is !== 'ok') continue;
      await resignLeadership(ctx, view, host);
      const { memberId } = status.value;
      replyOrThrow(through, await whenConnected(ctx, () => ctx.etcd.memberRemove(endpoint, memberId, ctx.signal)));
      ctx.note(`${host} is out of etcd`, 'important');
    }
    for (const alarm of replyOrThrow(through, await ctx.etcd.alarms(endpoint, ctx.signal)))
      if (alarm.type === 'CORRUPT') replyOrThrow(through, await ctx.etcd.disarm(endpoint, alarm, ctx.signal));
  },
});
