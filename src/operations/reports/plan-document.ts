import { type Document, document } from './document.ts';
import type { PlanReport } from './plan-report.ts';

/**
 * Returns the document for `plan -o json` and `plan --out`. A refused plan has no digest and no steps. If only preflight checks have failed, the document has
 * digest and steps, and lists the failures as `refusals`.
 */
export function planDocument({ cluster, intent, basis, result, unfit, changes }: PlanReport): Document {
  const head = { cluster, intent };
  if (result.ok) {
    const { digest, basis: own, leaving, later, steps } = result.plan;
    return document('Plan', {
      ...head,
      digest,
      basis: own,
      ...(changes === undefined ? {} : { changes }),
      ...(leaving === undefined ? {} : { leaving }),
      ...(later === undefined ? {} : { later }),
      steps,
      warnings: result.warnings,
      refusals: unfit,
    });
  }
  return document('Plan', {
    ...head,
    digest: null,
    basis,
    steps: [],
    warnings: result.warnings,
    refusals: result.refusals,
  });
}
