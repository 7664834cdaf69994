import { digestOf } from '../model/canonical-json.ts';
import type { Digest, HostId, StepId } from '../model/ids.ts';
import { withoutSecrets } from '../model/redact.ts';
import type { BoundStep, StepVerdict } from '../steps/lib/types.ts';
import type { Intent, Plan, PlannedStep } from './types.ts';

export function stepId(kind: string, on: HostId, params: unknown): StepId {
  return digestOf([kind, on, params]).slice('sha256:'.length, 'sha256:'.length + 16) as StepId;
}

/** Returns the planned step for a difference that the step's `judge` has found. */
export function plannedStep(
  { on, params, why }: Pick<PlannedStep, 'on' | 'params' | 'why'>,
  { kind, ...usual }: Pick<BoundStep, 'kind' | 'title' | 'risk'>,
  { changes: found, title = usual.title, risk = usual.risk, effect }: Extract<StepVerdict, { is: 'needed' }>,
  needs: readonly StepId[] = [],
): PlannedStep {
  const id = stepId(kind, on, params);
  const changes = found.map((change) => ({ ...change, summary: withoutSecrets(change.summary) }));
  return { id, kind, on, params, title, risk, changes, ...(effect === undefined ? {} : { effect }), needs, why };
}

/**
 * Returns the digest by which a plan is approved. Each step's `budget` is left out, because it only limits how many steps run in parallel. A plan thus keeps
 * its digest when only its speed changes.
 */
export function planDigest(intent: Intent, config: Digest, steps: readonly PlannedStep[]): Digest {
  return digestOf({ intent, config, steps: steps.map(({ budget: _budget, ...step }) => step) });
}

/** Returns the plan with its digest. `leaving` and `later` are not part of the digest, because they follow from the steps. */
export function sealPlan(
  intent: Intent,
  basis: { config: Digest; at: string },
  steps: readonly PlannedStep[],
  { leaving = [], later }: Pick<Plan, 'leaving'> & { later?: Plan['later'] | undefined } = {},
): Plan {
  return {
    digest: planDigest(intent, basis.config, steps),
    intent,
    basis,
    ...(leaving.length === 0 ? {} : { leaving }),
    ...(later === undefined ? {} : { later }),
    steps,
  };
}
