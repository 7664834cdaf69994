import type { Member } from '../../desired/types.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { size } from '../../model/text.ts';
import type { EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { etcdQuota, isFull, spaceBounds, wastedSpace } from '../../state/etcd/etcd-space.ts';
import { careOrder } from '../../state/etcd/quorum.ts';
import { downMinority } from '../../state/minority.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { resignLeadership } from './leadership.ts';
import { replyOrThrow } from './member-reply.ts';

/** The key of a test write, which shows whether etcd accepts writes again. */
const PROBE_KEY = 'keelson/probe';

/**
 * Makes etcd accept writes again after its database has reached the quota. The order matters. Compaction comes first, because defragmentation frees only the
 * pages that compaction has released. The alarm is cleared last, when there is space again.
 */
export const etcdSpace = defineStep({
  kind: 'etcd-space',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  stops: () => [],
  title: () => 'free space in etcd, and disarm its alarm',
  reads: () => ['etcd'],
  judge: (_params, view) =>
    verdictFor(
      isFull(view)
        ? [
            { summary: 'compact the history: discard the earlier values of all keys' },
            ...reachable(view).map(({ name }) => ({ summary: `defragment the database of ${name}` })),
            { summary: 'disarm the alarm NOSPACE' },
          ]
        : [],
    ),
  apply: async (_params, ctx, view) => {
    const members = reachable(view);
    const [first] = members;
    if (first === undefined) throw new Error('etcd has no members');
    const through = clientEndpoint(view.desired, first);
    const { revision } = replyOrThrow(
      first,
      await ctx.etcd.get(through, PROBE_KEY, ctx.signal, { linearizable: true }),
    );
    ctx.note(`compacting the history before revision ${revision}`);
    // The result is ignored: compaction fails when an interrupted run has already compacted this revision.
    await ctx.etcd.compact(through, revision, ctx.signal);
    for (const member of members) {
      await mustAllAnswer(ctx, view, member.host);
      await defragment(ctx, view, member);
      await mustHaveSpace(ctx, view, member);
    }
    for (const alarm of replyOrThrow(first, await ctx.etcd.alarms(through, ctx.signal)))
      if (alarm.type === 'NOSPACE') replyOrThrow(first, await ctx.etcd.disarm(through, alarm, ctx.signal));
    replyOrThrow(first, await ctx.etcd.put(through, PROBE_KEY, '', ctx.signal));
  },
});

/** Defragments a member's database before the database reaches its quota. */
export const etcdDefragment = defineStep({
  kind: 'etcd-defragment',
  risk: 'disruptive',
  settleMs: 10_000,
  stops: () => [],
  title: (_params, on) => `defragment etcd’s database on ${on}`,
  reads: () => ['etcd'],
  judge: (_params, view, on) => {
    const wasted = wastedSpace(view, on);
    if (wasted === null) return { is: 'satisfied' };
    const changes = [{ summary: `give back ${size(wasted.free)} of ${size(wasted.size)}` }];
    return { is: 'needed', changes, effect: 'this member serves no requests meanwhile' };
  },
  apply: async (_params, ctx, view, on) => {
    const member = view.desired.members.find(({ host }) => host === on);
    if (member === undefined) throw new Error(`${on} has no member of etcd`);
    await resignLeadership(ctx, view, on);
    await defragment(ctx, view, member);
  },
});

function reachable(view: View): readonly Member[] {
  const down = downMinority(view);
  return careOrder(view).filter(({ host }) => !down.includes(host));
}

async function defragment(ctx: StepContext, { desired }: View, member: Member): Promise<void> {
  ctx.note(`defragmenting ${member.name}`);
  replyOrThrow(member, await ctx.etcd.defragment(clientEndpoint(desired, member), ctx.signal));
}

/** Rejects unless all other reachable members answer. A member does not vote during defragmentation, so the quorum depends on the others. */
async function mustAllAnswer(ctx: StepContext, view: View, but: HostId): Promise<void> {
  const [{ desired }, down] = [view, downMinority(view)];
  for (const member of desired.members) {
    if (member.host === but || down.includes(member.host)) continue;
    const endpoint: EtcdEndpoint = clientEndpoint(desired, member);
    replyOrThrow(member, await ctx.etcd.get(endpoint, PROBE_KEY, ctx.signal, { linearizable: true }));
  }
}

async function mustHaveSpace(ctx: StepContext, view: View, member: Member): Promise<void> {
  const { dbSizeBytes } = replyOrThrow(member, await ctx.etcd.status(clientEndpoint(view.desired, member), ctx.signal));
  const quota = etcdQuota(view, member.host);
  if (dbSizeBytes * 100 < spaceBounds.fullPercent * quota) return;
  throw new KeelsonError(
    'etcd.full',
    `etcd’s data on ${member.name} takes ${size(dbSizeBytes)} of its quota of ${size(quota)}, and defragmentation cannot free any more space`,
    { host: member.host },
  );
}
