import type { View } from '../facts/types.ts';
import { advise } from '../model/advice.ts';
import type { Finding } from '../model/finding.ts';
import type { StepId } from '../model/ids.ts';
import { joinWords } from '../model/text.ts';
import { situationOf } from '../state/situation.ts';
import type { StepVerdict } from '../steps/lib/types.ts';
import type { Candidate } from './candidate.ts';
import { leavesOut } from './left-out-workers.ts';
import { type Need, needs, unusableIn } from './needs.ts';
import type { Intent, PlannedStep } from './types.ts';

/** Something that a plan has to do without, and the steps that need it. */
export interface Lack {
  finding: Finding;
  needs: readonly Need[];
}

/** A step that cannot run. `holdsOthers` says whether its dependants wait with it. */
export interface Wait {
  step: PlannedStep;
  lacks: readonly Lack[];
  holdsOthers: boolean;
}

/** Returns all that is missing. No step needs a worker that is away, because `plannedView` has taken the worker out of what is desired. */
export function lacksIn(view: View): readonly Lack[] {
  const inputs = Map.groupBy(unusableIn(view), ({ finding }) => finding.message);
  return [
    ...view.desired.away.flatMap(({ why }) => (why === undefined ? [] : [{ finding: leftOut(why), needs: [] }])),
    ...[...inputs.values()].flatMap((same) =>
      same.slice(0, 1).map(
        ({ finding }): Lack => ({
          finding: { ...finding, severity: 'warning', waiting: [] },
          needs: same.flatMap(({ input }) => needs[input]),
        }),
      ),
    ),
  ];
}

function leftOut(why: Finding): Finding {
  return leavesOut(why) ? { ...why, ...advise`${why} keelson still works on all other machines.` } : why;
}

/** Says what a step lacks; null if it has all that it needs. */
export function lackedBy({ kind, on }: Candidate, view: View, all: readonly Lack[]) {
  const applies = ({ steps, when }: Need): boolean =>
    steps.some((step) => step.kind === kind) && (when?.(view, on) ?? true);
  const lacks = all.filter((lack) => lack.needs.some(applies));
  if (lacks.length === 0) return null;
  const unmet = lacks.flatMap((lack) => lack.needs.filter(applies));
  return {
    lacks,
    canJudge: unmet.every(({ isEnough }) => isEnough === undefined),
    holdsOthers: !unmet.every(({ isEnough }) => isEnough?.(view, on)),
  };
}

/** Says how a blocked step waits; null if it refuses the plan. */
export function waitOf(
  { finding, waits }: Extract<StepVerdict, { is: 'blocked' }>,
  candidate: Candidate,
  view: View,
): Omit<Wait, 'step'> | null {
  if (waits === undefined) return null;
  const warning: Finding = { ...finding, severity: 'warning' };
  if (typeof waits !== 'string')
    return lackedBy(candidate, view, [{ finding: warning, needs: needs[waits.asWithout] }]);
  return { lacks: [{ finding: warning, needs: [] }], holdsOthers: waits === 'with-dependants' };
}

/** Takes the steps that wait, and their dependants, out of `ordered`. Each lack becomes a warning that lists them, or a refusal if the rest cannot run alone. */
export function withoutWaits(
  ordered: readonly PlannedStep[],
  { lacks, waits }: { lacks: readonly Lack[]; waits: readonly Wait[] },
  view: View,
  { kind }: Intent,
): { steps: readonly PlannedStep[]; warnings: readonly Finding[]; refusals: readonly Finding[] } {
  const gone = new Set<StepId>();
  const found = [...new Set([...lacks, ...waits.flatMap((wait) => wait.lacks)])].map((lack): Finding => {
    const own = waits.filter((wait) => wait.lacks.includes(lack));
    if (own.length === 0) return lack.finding;
    const titles = new Map(own.map(({ step }) => [step.id, step.title]));
    for (const step of ordered) if (step.needs.some((id) => titles.has(id))) titles.set(step.id, step.title);
    for (const id of titles.keys()) gone.add(id);
    const waiting = [...titles.values()];
    // A part of a bootstrap, an upgrade, a rotation's pass or a restore leaves the cluster worse off than none of it.
    const goesOn = own.some(({ holdsOthers }) => holdsOthers)
      ? kind === 'apply' && situationOf(view).goal === 'converge' && situationOf(view).layout !== 'installer'
      : kind === 'apply' || kind === 'rotate';
    if (!goesOn) return { ...lack.finding, severity: 'error', waiting };
    const named = joinWords(
      waiting.map((title) => `“${title}”`),
      8,
    );
    const action = `${lack.finding.action} Then run keelson apply for ${waiting.length === 1 ? 'the step that waits' : 'the steps that wait'}: ${named}.`;
    return { ...lack.finding, action, waiting };
  });
  return {
    steps: ordered.filter(({ id }) => !gone.has(id)),
    warnings: found.filter(({ severity }) => severity !== 'error'),
    refusals: found.filter(({ severity }) => severity === 'error'),
  };
}
