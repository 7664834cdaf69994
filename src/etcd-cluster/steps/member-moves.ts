import { refusal } from '../../model/finding.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { isReachedBy } from '../render/names.ts';
import { movesBecause, statefulSetIn } from '../state/set.ts';
import { added, join, removals, waitUntilReady } from './joining.ts';
import { letAnotherLead, membersThrough, podParam, removeMember, throughOther } from './membership.ts';

/**
 * Moves a member to new volumes, for changes that an existing volume does not allow, such as another storage class. A new member replaces the old one, and
 * copies the data from the other members.
 */
export const setMemberMoves = defineStep<{ pod: string }, { pod: string }, EtcdClusterView>({
  kind: 'set-member-moves',
  risk: 'disruptive',
  attempts: 3,
  settleMs: 600_000,
  parse: podParam,
  title: ({ pod }) => `replace ${pod} by a member with other volumes`,
  reads: () => ['kube'],
  judge: ({ pod }, view): StepVerdict => {
    const why = movesBecause(view, pod);
    if (why === null) return { is: 'satisfied' };
    const first = neededBefore(view, pod);
    if (first !== null) return { is: 'blocked', finding: refusal('set.change', `${why}. ${first}`) };
    return { is: 'needed', changes: [...removals(view, pod, `because ${why}`), added(pod)] };
  },
  apply: async ({ pod }, ctx, view, on) => {
    const through = throughOther(view, pod);
    const members = await membersThrough(ctx, through);
    const own = members.find(({ peerUrls }) => isReachedBy(view.desired.config, pod, peerUrls));
    if (own !== undefined) {
      await letAnotherLead(ctx, view, pod, members);
      await removeMember(ctx, through, pod, own.id);
    }
    await join(ctx, view, on, pod, { through, newVolumes: true });
    // The next member may move only after this one is ready.
    await waitUntilReady(ctx, view, on, pod);
  },
});

/**
 * A member cannot move to new volumes while it has the only copy of the data. Returns advice for the user if etcd has only one replica, now or in etcd.yaml;
 * otherwise null.
 */
function neededBefore(view: EtcdClusterView, pod: string): string | null {
  if (statefulSetIn(view).live?.spec.replicas === 1)
    return `${pod} has the only copy of the data: first run keelson apply with more replicas and the old storage settings`;
  if (view.desired.config.spec.replicas === 1)
    return `${pod} would have the only copy of the data: first run keelson apply with the old replicas and the new storage settings`;
  return null;
}
