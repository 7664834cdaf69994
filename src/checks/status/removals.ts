import { keptAccessFinding, keptAccessIn } from '../../state/removals.ts';
import type { StatusCheck } from './types.ts';

/** Warns of removed people until the keys that they may have are replaced. */
export const removals: StatusCheck = ({ view }) => {
  const kept = keptAccessIn(view);
  return kept === null ? [] : [keptAccessFinding(kept)];
};
