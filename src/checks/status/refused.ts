import { type Advice, advise, run } from '../../model/advice.ts';
import type { PlanResult } from '../../plan/types.ts';

/** Returns advice that replaces "run keelson apply" when apply would refuse the plan. */
export function insteadOfApply(plan: PlanResult): Partial<Advice> {
  if (plan.ok) return {};
  return advise`${run('plan')} to see what it refuses, and why. keelson apply does nothing before this is fixed.`;
}
