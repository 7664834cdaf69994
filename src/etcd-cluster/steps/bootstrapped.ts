import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { bootstrappedObject } from '../render/bootstrap.ts';
import { admit } from './membership.ts';

/** Ends the bootstrap. From now on a member without data cannot start, so a lost volume never leads to a second cluster. */
export const setBootstrapped = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-founded',
  risk: 'safe',
  attempts: 5,
  settleMs: 10_000,
  title: () => 'forbid members to start without data',
  reads: () => ['kube'],
  judge: (_params, { desired: { founded, config } }): StepVerdict => {
    const { name } = bootstrappedObject(config, 'none').metadata;
    return founded ? { is: 'satisfied' } : { is: 'needed', changes: [{ summary: `create ConfigMap ${name}` }] };
  },
  apply: (_params, ctx, view, on) => admit(ctx, view, on, 'none'),
});
