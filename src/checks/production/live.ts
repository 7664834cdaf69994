import type { LiveUse } from '../../facts/live-use.ts';
import type { ProductionInput, Verdict } from './types.ts';

export const NO_API: Verdict = { is: 'unknown', found: 'the cluster’s API could not be asked' };

/** Wraps a check that needs data from the running cluster. The result is `unknown` when no API server answers. */
export const ofLive =
  (judge: (use: LiveUse, input: ProductionInput) => Verdict) =>
  (input: ProductionInput): Verdict =>
    input.use === null ? NO_API : judge(input.use, input);
