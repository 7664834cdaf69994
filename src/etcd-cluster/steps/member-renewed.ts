import type { StepContext } from '../../ports/step-context.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { memberEndpoint } from '../facts/members.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { isReachedBy, peerUrl } from '../render/names.ts';
import { formOfPod } from '../render/tls-form.ts';
import { hasStalePeerUrl, isCurrent, isReady, lossOf, podIn, statefulSetIn, whyNotReady } from '../state/set.ts';
import { letAnotherLead, membersThrough, ordinalOf, podParam, throughOther, told, updateFrom } from './membership.ts';

/**
 * Restarts one member with the new settings of the StatefulSet. The controller updates only pods whose ordinal is at least the partition. This step lowers the
 * partition to this pod. All pods above it already have the new settings.
 */
export const setMemberRenewed = defineStep<{ pod: string }, { pod: string }, EtcdClusterView>({
  kind: 'set-member-renewed',
  risk: 'disruptive',
  attempts: 5,
  settleMs: 600_000,
  parse: podParam,
  title: ({ pod }) => `restart ${pod} with the new settings`,
  reads: () => ['kube'],
  judge: ({ pod }, view): StepVerdict => {
    // A member that has yet to join gets the new settings when its pod is created.
    if (ordinalOf(pod) >= (statefulSetIn(view).live?.spec.replicas ?? 0)) return { is: 'satisfied' };
    if (!isCurrent(view, pod)) return { is: 'needed', changes: [{ summary: `restart ${pod}` }] };
    if (hasStalePeerUrl(view, pod)) {
      const title = `make ${pod} reachable for the other members again`;
      return { is: 'needed', title, changes: [{ summary: `correct the peer URL of ${pod} in etcd` }] };
    }
    const now = podIn(view, pod);
    // A member that has lost its data is not waited for here: `setMemberJoins` replaces it.
    if (isReady(now) || lossOf(view, pod) !== null) return { is: 'satisfied' };
    return { is: 'needed', changes: [{ summary: `${pod} is not ready: ${whyNotReady(now)}` }] };
  },
  apply: async ({ pod }, ctx, view, on) => {
    if (hasStalePeerUrl(view, pod)) return makeReady(ctx, view, pod);
    if (isCurrent(view, pod)) return;
    await makeReady(ctx, view, pod);
    await updateFrom(ctx, view, on, ordinalOf(pod));
  },
});

/** Prepares a member's restart: moves the leadership to another member, and updates the member's peer URL in etcd if the restart changes it. */
async function makeReady(ctx: StepContext, view: EtcdClusterView, pod: string): Promise<void> {
  const { config, tls } = view.desired;
  const isAlone = config.spec.replicas === 1;
  const there = podIn(view, pod);
  const present = there === undefined ? tls.peers : formOfPod(there).peers;
  const isBack = hasStalePeerUrl(view, pod);
  const url = peerUrl(config, pod, isBack ? present : tls.peers);
  const moves = isBack || peerUrl(config, pod, present) !== url;
  // In a one-member cluster, etcd is contacted only if the peer URL changes. A wrong setting may keep the only member down. A failed request must not then
  // block the restart that corrects the setting.
  if (isAlone && !moves) return;
  const through = isAlone ? memberEndpoint(config, pod) : throughOther(view, pod);
  const members = await membersThrough(ctx, through);
  await letAnotherLead(ctx, view, pod, members);
  const own = members.find(({ peerUrls }) => isReachedBy(config, pod, peerUrls));
  if (moves && own?.isLearner === false)
    told(`could not change the peer URL of ${pod}`, await ctx.etcd.memberUpdate(through, own.id, url, ctx.signal));
}
