import { KeelsonError } from '../model/errors.ts';
import { type HostId, OPERATOR, type StepId } from '../model/ids.ts';
import type { PlannedStep } from '../plan/types.ts';
import type { EngineLimits } from './types.ts';

/**
 * Returns the first step, in the plan's order, that may start now. A step that is not safe runs alone, or together with steps that share its disruption budget.
 * The budget limits how many of these steps run at the same time.
 */
export function nextToStart(
  waiting: readonly PlannedStep[],
  running: readonly PlannedStep[],
  done: ReadonlySet<StepId>,
  limits: Pick<EngineLimits, 'steps' | 'stepsPerHost'>,
): PlannedStep | undefined {
  if (running.length >= limits.steps || running.some((s) => s.risk !== 'safe' && s.budget === undefined))
    return undefined;
  const byBudget = Map.groupBy(running, (s) => s.budget?.name);
  const sharing = ({ budget }: PlannedStep): number =>
    budget === undefined ? 0 : (byBudget.get(budget.name)?.length ?? 0);
  const isReady = (s: PlannedStep): boolean =>
    sharing(s) < (s.budget?.atOnce ?? 1) && s.needs.every((id) => done.has(id));
  const safe = waiting.find((s) => s.risk === 'safe' && isReady(s) && mayJoin(s.on, running, limits.stepsPerHost));
  return safe ?? waiting.find((s) => s.risk !== 'safe' && isReady(s) && sharing(s) === running.length);
}

function mayJoin(on: HostId, running: readonly PlannedStep[], perHost: number): boolean {
  const beside = running.filter((s) => s.on === on).length;
  return beside < (on === OPERATOR ? 1 : perHost);
}

/**
 * Refuses a plan that could never run to its end: it contains a step twice, a step depends on a step that is not in the plan, or steps depend on each other.
 */
export function assertRunnable(steps: readonly PlannedStep[]): void {
  const ids = new Set(steps.map((s) => s.id));
  if (ids.size < steps.length) throw new KeelsonError('internal', 'the plan holds a step twice');
  for (const step of steps) {
    for (const need of step.needs) {
      if (!ids.has(need))
        throw new KeelsonError('internal', `the step “${step.title}” needs one that is not in the plan`);
    }
  }
  const done = new Set<StepId>();
  let left = steps;
  while (left.length > 0) {
    for (const step of left) if (step.needs.every((id) => done.has(id))) done.add(step.id);
    const next = left.filter(({ id }) => !done.has(id));
    if (next.length === left.length)
      throw new KeelsonError('internal', `the plan’s steps need each other: ${left[0]?.title}`);
    left = next;
  }
}
