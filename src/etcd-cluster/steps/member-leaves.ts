import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { claimsOf, isReachedBy } from '../render/names.ts';
import { etcdClusterFacts, lostLeavers, podIn, statefulSetIn } from '../state/set.ts';
import {
  letAnotherLead,
  membersThrough,
  ordinalOf,
  podParam,
  removeClaims,
  removeMember,
  scaleTo,
  throughOther,
} from './membership.ts';

/** Removes the member with the highest ordinal from etcd, and then its pod and its volume. */
export const setMemberLeaves = defineStep<{ pod: string }, { pod: string }, EtcdClusterView>({
  kind: 'set-member-leaves',
  risk: 'destructive',
  attempts: 3,
  settleMs: 120_000,
  parse: podParam,
  title: ({ pod }) => `take ${pod} out of etcd`,
  reads: () => ['kube'],
  judge: ({ pod }, view): StepVerdict => {
    const { live } = statefulSetIn(view);
    const claims = claimsOf(etcdClusterFacts(view).claims, pod);
    const isThere = ordinalOf(pod) < (live?.spec.replicas ?? 0) || podIn(view, pod) !== undefined;
    if (!isThere && claims.length === 0) return { is: 'satisfied' };
    const isFirst = ordinalOf(pod) === view.desired.standing - 1;
    const lost = isFirst ? lostLeavers(view).filter((other) => other !== pod) : [];
    return {
      is: 'needed',
      changes: [
        ...lost.map((other) => ({
          summary: `remove the old etcd member of ${other}: it cannot vote, and is also being removed`,
        })),
        ...(isThere ? [{ summary: `remove the member and the pod ${pod}` }] : []),
        ...claims.map(({ metadata }) => ({ summary: `remove PersistentVolumeClaim ${metadata.name} with its data` })),
      ],
    };
  },
  apply: async ({ pod }, ctx, view, on) => {
    const through = throughOther(view, pod);
    const members = await membersThrough(ctx, through);
    const memberIn = (name: string) => members.find(({ peerUrls }) => isReachedBy(view.desired.config, name, peerUrls));
    for (const other of lostLeavers(view)) {
      const lost = other === pod ? undefined : memberIn(other);
      if (lost !== undefined) await removeMember(ctx, through, other, lost.id);
    }
    const member = memberIn(pod);
    if (member !== undefined) {
      await letAnotherLead(ctx, view, pod, members);
      await removeMember(ctx, through, pod, member.id);
    }
    if (ordinalOf(pod) < (statefulSetIn(view).live?.spec.replicas ?? 0)) await scaleTo(ctx, view, on, ordinalOf(pod));
    await removeClaims(ctx, view, on, pod);
  },
});
