import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { isCurrent, statefulSetIn } from '../state/set.ts';
import { updateFrom } from './membership.ts';

/** Sets the StatefulSet's rolling update partition back to the number of replicas, so that the StatefulSet controller restarts no member by itself. */
export const setUpdatesHeld = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-updates-held',
  risk: 'safe',
  attempts: 5,
  settleMs: 10_000,
  title: () => 'stop the StatefulSet from restarting members by itself',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict => {
    const { live } = statefulSetIn(view);
    const { config } = view.desired;
    const held = live?.spec.updateStrategy?.rollingUpdate?.partition === config.spec.replicas;
    // A correct partition is not enough while members still have to restart. keelson lowers the partition to restart them, so this step must raise it again
    // afterwards.
    if (live === null || (held && podNames(config).every((pod) => isCurrent(view, pod)))) return { is: 'satisfied' };
    return {
      is: 'needed',
      changes: [{ summary: `partition of StatefulSet ${config.metadata.name}: ${config.spec.replicas}` }],
    };
  },
  apply: (_params, ctx, view, on) => updateFrom(ctx, view, on, view.desired.config.spec.replicas),
});
