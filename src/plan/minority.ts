import type { View } from '../facts/types.ts';
import type { Finding } from '../model/finding.ts';
import { joinWords } from '../model/text.ts';
import { downAfterRestore, downMinority } from '../state/minority.ts';
import { toRebuild } from '../state/nodes/rebuild.ts';
import { traitsOf } from '../steps/registry.ts';
import type { Stage } from './stage.ts';
import type { Intent, PlanResult } from './types.ts';
import { candidatesWithout, endpointCandidates } from './workflows/apply/minority.ts';
import { withRebuild } from './workflows/apply/rebuild.ts';
import { resealFirst } from './workflows/reseal-first.ts';

/**
 * Returns the part of an `apply` that can run while a minority of the machines is down. `whole` is the result for all machines. It stands if it has any other
 * refusal, or if that part has no work. `planOf` judges steps, and asks the safety rules.
 */
export function withoutMinority(
  whole: PlanResult,
  view: View,
  intent: Intent,
  planOf: (stages: readonly Stage[]) => PlanResult,
): PlanResult {
  if (whole.ok || intent.kind !== 'apply' || intent.restartFounding === true) return whole;
  const minority = downMinority(view);
  const down = minority.length > 0 ? minority : downAfterRestore(view);
  if (down.length === 0) return whole;
  const isOfDown = ({ code, host }: Finding): boolean =>
    (code.startsWith('host.') || code === 'safety.not-mounted') && down.some((one) => one === host);
  if (!whole.refusals.every(isOfDown)) return whole;
  const candidates = minority.length > 0 ? candidatesWithout(view, down) : endpointCandidates(view, down);
  const rebuildsWorker = toRebuild(view, intent.rebuild).every((on) => !view.desired.controlPlanes.has(on));
  const part = planOf(
    resealFirst(view, rebuildsWorker ? withRebuild(view, intent, candidates) : [{ view, candidates }]),
  );
  if (!part.ok) return { ...whole, refusals: [...whole.refusals, ...part.refusals] };
  const { steps } = part.plan;
  if (steps.every((step) => traitsOf(step).onlyWaits === true)) return whole;
  const planned = new Set(steps.map(({ id }) => id));
  const left = (whole.wanted ?? []).filter((step) => !planned.has(step.id) && traitsOf(step).onlyWaits !== true);
  const titles = left.map(({ title }) => title);
  const named = joinWords(
    titles.map((title) => `“${title}”`),
    8,
  );
  const warnings = whole.refusals.map((one) => ({
    ...one,
    severity: 'warning' as const,
    action: left.length === 0 ? one.action : `${one.action} These steps wait: ${named}.`,
    waiting: [`all steps on ${one.host}`, ...titles],
  }));
  return { ...part, warnings: [...warnings, ...part.warnings] };
}
