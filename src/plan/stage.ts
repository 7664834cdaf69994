import type { View } from '../facts/types.ts';
import type { Candidate, StepKey } from './candidate.ts';

/** Steps that are planned against the same view (the desired and the observed state). A later stage gets the view that is expected after the earlier stages. */
export interface Stage {
  view: View;
  candidates: readonly Candidate[];
  /** Steps of a later plan that this one relies on. They do not run, but a refusal of one refuses this plan. */
  ahead?: readonly Candidate[];
}

/** Makes all steps of the stages wait for the step `first`. */
export function behind(first: StepKey, stages: readonly Stage[]): readonly Stage[] {
  const waiting = (one: Candidate): Candidate => (one.needs.length === 0 ? { ...one, needs: [first] } : one);
  return stages.map((stage) => ({ ...stage, candidates: stage.candidates.map(waiting) }));
}
