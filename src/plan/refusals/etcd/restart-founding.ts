import { restartProblem } from '../../../steps/etcd/restart-founding.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses to restart a bootstrap unless it is certain that etcd never had a quorum. Data of unknown origin is refused separately, by `founding`. */
export const restartFounding: PlanRefusal<IntentOf<'apply'>> = (view, intent) => {
  if (intent.restartFounding !== true) return [];
  const problem = restartProblem(view);
  return problem === null ? [] : [problem];
};
