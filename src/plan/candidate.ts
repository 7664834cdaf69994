import type { HostId } from '../model/ids.ts';
import type { Step, StoredParams } from '../steps/lib/types.ts';

/** A step that may be needed. The planner keeps only the steps that are needed now. */
export interface Candidate {
  /** The name by which other candidate steps in the same list refer to this one in `needs`. */
  key: string;
  kind: string;
  on: HostId;
  params: StoredParams;
  /** Keys of earlier candidates that must be finished first. */
  needs: readonly string[];
  why: string;
}

/** The params of a step. They may be left out when the step requires none. */
type Given<S> = Record<never, never> extends S ? [params?: S] : [params: S];

/** Adds a step to the list, and returns its key. */
export type AddStep = <S extends StoredParams>(
  step: Step<S>,
  on: HostId,
  needs: readonly string[],
  why: string,
  ...given: Given<S>
) => string;

export function candidateList(): { found: readonly Candidate[]; add: AddStep } {
  const found: Candidate[] = [];
  const add: AddStep = ({ kind }, on, needs, why, ...[given]) => {
    const params: StoredParams = given ?? {};
    const key = `${[kind, ...Object.values(params)].join('-')}@${on}`;
    found.push({ key, kind, on, params, needs, why });
    return key;
  };
  return { found, add };
}
