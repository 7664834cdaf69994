import { restartProblem } from '../../../steps/etcd/restart-founding.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * `--restart-founding` starts etcd's bootstrap again. This check refuses that flag unless it is certain that etcd never had a quorum. A separate check,
 * `founding`, refuses etcd data of unknown origin.
 */
export const restartFounding: PlanRefusal<IntentOf<'apply'>> = (view, intent) => {
  if (intent.restartFounding !== true) return [];
  const problem = restartProblem(view);
  return problem === null ? [] : [problem];
};
