import { KeelsonError } from '../../model/errors.ts';
import { finding } from '../../model/finding.ts';
import { nameParam } from '../../steps/lib/params.ts';
import { type Check, defineStep } from '../../steps/lib/types.ts';
import type { SetView } from '../facts/view.ts';
import { isReady, lossOf, memberOf, podIn, statefulSetIn, whyAway } from '../state/set.ts';
import { findsItsLog, stoppedByOldSettings } from '../state/settings.ts';
import { makeAnew } from './object.ts';
import { removeObject } from './writes.ts';

/**
 * Gives the new settings to stopped members that a rolling update would never reach. `pods` lists them, separated by commas. The step stops no running member.
 *
 * A lower partition would also restart the members above these. So the StatefulSet is made anew: the controller then forgets the former settings, and creates
 * every missing pod with the new ones.
 */
export const setMembersRestarted = defineStep<{ pods: string }, { pods: string }, SetView>({
  kind: 'set-members-restarted',
  risk: 'disruptive',
  attempts: 1,
  settleMs: 600_000,
  parse: nameParam('pods'),
  title: () => 'start the stopped members with the new settings',
  reads: () => ['kube'],
  judge: ({ pods }, view): Check => {
    const stopped = stoppedAmong(pods, view);
    const misled = stopped.find((pod) => !findsItsLog(view, pod));
    if (misled !== undefined) {
      const message = `${misled} does not run, and would not find its log after the change of spec.storage.wal`;
      const action =
        'Take back the change of spec.storage.wal, and run keelson apply. Make that change when all members are ready.';
      return { is: 'blocked', finding: finding('set.change', 'error', message, { action }) };
    }
    if (stopped.length > 0)
      return {
        is: 'needed',
        changes: stopped.map((pod) => ({ summary: `restart ${pod}, which does not run: ${whyAway(view, pod)}` })),
        effect: 'The StatefulSet is made anew. Running members stay, and all members keep their data.',
      };
    // A later plan replaces members that have lost their data, and promotes learners.
    const waiting = pods
      .split(',')
      .filter((pod) => !isReady(podIn(view, pod)) && lossOf(view, pod) === null && !memberOf(view, pod)?.isLearner);
    if (waiting.length === 0) return { is: 'satisfied' };
    return { is: 'needed', changes: waiting.map((pod) => ({ summary: `${pod} is not ready: ${whyAway(view, pod)}` })) };
  },
  apply: async ({ pods }, world, view, on) => {
    const stopped = stoppedAmong(pods, view);
    if (stopped.length === 0) return;
    const { live } = statefulSetIn(view);
    const wanted = view.desired.objects.find(({ kind }) => kind === 'StatefulSet');
    if (live === null || wanted === undefined) throw new KeelsonError('internal', 'there is no StatefulSet to change');
    await makeAnew(world, on, live, wanted);
    for (const pod of stopped.flatMap((name) => podIn(view, name) ?? [])) {
      const { uid } = pod.metadata;
      await removeObject(world, on, pod, uid === undefined ? {} : { uid });
    }
  },
});

function stoppedAmong(pods: string, view: SetView): string[] {
  return stoppedByOldSettings(view).filter((pod) => pods.split(',').includes(pod));
}
