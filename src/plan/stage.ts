import type { View } from '../facts/types.ts';
import type { Candidate } from './candidate.ts';

/** Steps that are planned against the same view (the desired and the observed state). A later stage gets the view that is expected after the earlier stages. */
export interface Stage {
  view: View;
  candidates: readonly Candidate[];
}
