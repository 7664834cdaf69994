import type { HostId, Id } from '../model/ids.ts';
import type { Step, StoredParams } from '../steps/lib/types.ts';

/** The name by which the steps of one list refer to each other. Only `add` makes one. */
export type StepKey = Id<'step key'>;

/** A function that lists steps takes the keys of those that they wait for (`after`), and returns the keys of its last ones. */
export type StepKeys = readonly StepKey[];

/** A step that may be needed. The planner keeps only the steps that are needed now. */
export interface Candidate {
  key: StepKey;
  kind: string;
  on: HostId;
  params: StoredParams;
  /** Keys of earlier candidates that must be finished first. */
  needs: StepKeys;
  why: string;
}

/** The params of a step. They may be left out when the step requires none. */
type Given<S> = Record<never, never> extends S ? [params?: S] : [params: S];

/** Adds a step to the list, and returns its key. */
export type AddStep = <S extends StoredParams>(
  step: Step<S>,
  on: HostId,
  needs: StepKeys,
  why: string,
  ...given: Given<S>
) => StepKey;

export function candidateList(): { found: readonly Candidate[]; add: AddStep } {
  const found: Candidate[] = [];
  const add: AddStep = ({ kind }, on, needs, why, ...[given]) => {
    const params: StoredParams = given ?? {};
    const key = `${[kind, ...Object.values(params)].join('-')}@${on}` as StepKey;
    found.push({ key, kind, on, params, needs, why });
    return key;
  };
  return { found, add };
}
