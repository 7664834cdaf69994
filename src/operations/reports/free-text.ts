import { FREE_TEXT } from '../../steps/lib/types.ts';
import type { PlanReport } from './plan-report.ts';

/** Returns the report with the free text of add-ons and charts in its diffs. Show it only on a terminal, or on request, and never store it. */
export function withFreeText(report: PlanReport): PlanReport {
  const { result } = report;
  if (!result.ok) return report;
  const steps = result.plan.steps.map((step) => ({
    ...step,
    changes: step.changes.map((change) => (change[FREE_TEXT] ? { ...change, diff: change[FREE_TEXT] } : change)),
  }));
  return { ...report, result: { ...result, plan: { ...result.plan, steps } } };
}
