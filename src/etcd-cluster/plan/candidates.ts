import type { Finding } from '../../model/finding.ts';
import { type Digest, KUBERNETES, type StepId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { plannedStep, sealPlan } from '../../plan/make-plan.ts';
import type { Intent, PlannedStep, PlanResult } from '../../plan/types.ts';
import type { FollowUp, Step, StoredParams } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { isReady, podIn } from '../state/set.ts';
import { restartedBy, setRules } from './rules.ts';

export interface Candidate {
  step: Step<StoredParams, EtcdClusterView>;
  params: StoredParams;
  why: string;
  /** Whether the step may run in parallel with the steps before it. Otherwise it waits for all of them. */
  beside?: true;
  /** The expected state after the earlier steps, against which this step is checked. The default is the current state. */
  view?: EtcdClusterView;
}

/** Makes a plan of the steps that are needed, or returns the reasons why there is no plan. */
export function sealed(
  view: EtcdClusterView,
  candidates: readonly Candidate[],
  intent: Intent,
  config: Digest,
  now: string,
  later?: FollowUp,
): PlanResult {
  const steps: PlannedStep[] = [];
  const blocked: Finding[] = [];
  for (const candidate of candidates) {
    const step = planned(candidate, candidate.view ?? view, candidate.beside ? [] : steps.map(({ id }) => id));
    if (step !== null && 'code' in step) blocked.push(step);
    else if (step !== null) steps.push(step);
  }
  // The safety rules are checked here only for the first risky step. The engine checks each later one right before it runs.
  const [first] = steps.filter(({ risk }) => risk !== 'safe');
  if (first !== undefined) blocked.push(...setRules.flatMap((rule) => rule(first, view)));
  if (blocked.length > 0) return { ok: false, refusals: blocked, warnings: [], wanted: steps };
  const besides = steps.length === 0 ? {} : { later };
  return { ok: true, plan: sealPlan(intent, { config, at: now }, steps, besides), warnings: [] };
}

/** Returns the step if it is needed, the finding that blocks it, or null. */
function planned(
  { step, params, why }: Candidate,
  view: EtcdClusterView,
  needs: readonly StepId[],
): PlannedStep | Finding | null {
  const bound = step.bind(params, KUBERNETES);
  const check = bound.judge(view);
  if (check.is === 'satisfied') return null;
  if (check.is === 'blocked') return check.finding;
  const made = plannedStep({ on: KUBERNETES, params, why }, bound, check, needs);
  const pod = restartedBy(made);
  return pod === undefined ? made : { ...made, quorum: marginWithout(pod, view) };
}

/** Returns how many members keep running while one is restarted, and how many the quorum needs. */
function marginWithout(pod: string, view: EtcdClusterView): { stay: number; need: number } {
  const names = podNames(view.desired.config);
  const stay = names.filter((name) => name !== pod && isReady(podIn(view, name))).length;
  return { stay, need: quorumOf(names.length) };
}
