import { noParams, textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { isReady, podIn, whyMissing } from '../state/set.ts';
import { checkVolumeOwners } from './volume-owner.ts';

/**
 * Waits until all members are ready, which shows that they have a quorum and form one cluster. If more members have yet to join, `members` is the number of
 * existing members to wait for.
 */
export const setMembersReady = defineStep<{ members?: string }, { members?: string }, EtcdClusterView>({
  kind: 'set-members-ready',
  risk: 'safe',
  settleMs: 600_000,
  parse: (params) =>
    params !== null && Object(params).members !== undefined ? textParams('members')(params) : noParams(params),
  title: () => 'wait until all members are ready',
  reads: () => ['kube'],
  judge: ({ members }, view): StepVerdict => {
    const { config } = view.desired;
    const pods = members === undefined ? podNames(config) : podNames(config, Number(members));
    const waiting = pods.filter((name) => !isReady(podIn(view, name)));
    if (waiting.length === 0) return { is: 'satisfied' };
    return {
      is: 'needed',
      changes: waiting.map((name) => ({ summary: `${name} is not ready: ${whyMissing(view, name)}` })),
    };
  },
  apply: (_params, ctx, view, on) => checkVolumeOwners(ctx, view, on),
});
