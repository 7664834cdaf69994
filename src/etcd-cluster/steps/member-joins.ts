import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { isReachedBy, podNames } from '../render/names.ts';
import { lossOf, memberOf, movesBecause, statefulSetIn } from '../state/set.ts';
import { added, isRunningAs, join, promote, removals } from './joining.ts';
import { membersThrough, ordinalOf, podParam, removeMember, throughOther } from './membership.ts';

/** Adds a pod to etcd, as a new member or in place of a member that has lost its data. */
export const setMemberJoins = defineStep<{ pod: string }, { pod: string }, EtcdClusterView>({
  kind: 'set-member-joins',
  risk: 'disruptive',
  attempts: 3,
  settleMs: 600_000,
  parse: podParam,
  title: ({ pod }) => `add ${pod} to etcd`,
  reads: () => ['kube'],
  judge: ({ pod }, view): StepVerdict => {
    const { live } = statefulSetIn(view);
    if (live === null) return { is: 'satisfied' };
    if (ordinalOf(pod) >= view.desired.standing)
      return { is: 'needed', changes: [...removals(view, pod, 'left over from an earlier member'), added(pod)] };
    const member = memberOf(view, pod);
    const loss = lossOf(view, pod);
    if (loss === 'membership')
      return {
        is: 'needed',
        title: `add ${pod} to etcd again`,
        changes: [...removals(view, pod, 'with the data of a member that etcd does not know'), added(pod)],
      };
    if (loss === 'node' || (loss === 'data' && member?.isLearner !== true))
      return {
        is: 'needed',
        title: `replace ${pod}, whose ${loss} is gone`,
        changes: [
          { summary: `remove the old etcd member of ${pod}` },
          ...(loss === 'node' ? removals(view, pod, 'which no remaining node can mount') : []),
          added(pod),
        ],
      };
    // A learner is promoted here, unless it needs new volumes. In that case `setMemberMoves` replaces it.
    if (member?.isLearner === true && movesBecause(view, pod) === null)
      return { is: 'needed', changes: [{ summary: `give ${pod} its vote` }] };
    return { is: 'satisfied' };
  },
  apply: async ({ pod }, ctx, view, on) => {
    const through = throughOther(view, pod);
    const { config } = view.desired;
    const isOwn = ({ peerUrls }: EtcdMember) => isReachedBy(config, pod, peerUrls);
    const members = await membersThrough(ctx, through);
    const known = members.find(isOwn);
    if (known?.isLearner === true && (await isRunningAs(ctx, view, pod, known.id))) {
      await promote(ctx, view, on, pod, { through, id: known.id });
    } else {
      // etcd accepts no new member while a voter is down. So all members that have lost their data are removed now; each is added again in its own step.
      // Learners are removed too, because an interrupted join may have left one without data.
      const lost = podNames(config, view.desired.standing).filter((name) => lossOf(view, name) !== null);
      for (const member of members)
        if (member.isLearner || isOwn(member) || lost.some((name) => isReachedBy(config, name, member.peerUrls)))
          await removeMember(ctx, through, pod, member.id);
      // The data of a removed member can never be used again. So the pod gets new volumes, unless its volumes are already empty.
      await join(ctx, view, on, pod, { through, newVolumes: lossOf(view, pod) !== 'data' });
    }
  },
});
