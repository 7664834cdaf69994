import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { areVotersStopped, leftByRestore, RESTORING, statefulSetIn } from '../state/set.ts';
import { admit, changeSet } from './membership.ts';

/**
 * Starts members that are still voters but have no pod. This happens in two cases: somebody has applied an older manifest of the StatefulSet with fewer
 * replicas, or a restore was interrupted before it replaced any data.
 */
export const setMembersBack = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-members-back',
  risk: 'safe',
  attempts: 5,
  settleMs: 60_000,
  title: () => 'restart the members that have lost their pods',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict => {
    if (!areVotersStopped(view)) return { is: 'satisfied' };
    const { config, standing } = view.desired;
    const { replicas = 0 } = statefulSetIn(view).live?.spec ?? {};
    if (leftByRestore(view) === 'whole')
      return {
        is: 'needed',
        changes: [{ summary: 'let the members start: an interrupted restore has changed no data' }],
      };
    const back = podNames(config, standing).slice(replicas);
    return {
      is: 'needed',
      changes: [{ summary: `replicas of StatefulSet ${config.metadata.name}: ${standing}, for ${back.join(' and ')}` }],
      effect: 'Somebody has applied older manifests, or scaled the StatefulSet. Render the manifests again.',
    };
  },
  apply: async (_params, ctx, view, on) => {
    if (leftByRestore(view) === 'whole') await admit(ctx, view, on, 'none');
    const { standing: replicas } = view.desired;
    // Somebody may have applied an outdated pod template to the StatefulSet. With the partition above all ordinals, the recreated pods ignore that template and
    // get the settings of the existing members.
    const spec = { replicas, updateStrategy: { rollingUpdate: { partition: replicas } } };
    await changeSet(ctx, view, on, { metadata: { annotations: { [RESTORING]: null } }, spec });
  },
});
