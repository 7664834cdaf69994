import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { situationOf } from '../../../../state/situation.ts';
import { rightsRevoked } from '../../../../steps/access/rights-revoked.ts';
import { type AddStep, type Candidate, candidateList, type StepKeys } from '../../../candidate.ts';

/**
 * Lists the step that revokes permissions. No other step may depend on this one, because a saved plan must still be able to run even if it was saved without
 * this step.
 */
export function revokeRights(view: View, after: StepKeys, add: AddStep): void {
  if (situationOf(view).api === 'answers')
    add(rightsRevoked, OPERATOR, after, 'revoking permissions must not wait for any machine');
}

/** Lists the steps that revoke permissions. `apply` runs them even when the rest of its plan is refused. */
export function revocationCandidates(view: View): readonly Candidate[] {
  const { found, add } = candidateList();
  revokeRights(view, [], add);
  return found;
}
