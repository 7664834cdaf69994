import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import { nearestMinor } from '../model/kubernetes/minors.ts';
import { isLeavingTrial, trialOn } from '../state/software/trial.ts';

/** Warns if the plan rolls a trial back, and the older components then disturb workloads. */
export function trialRollbackWarnings(view: View): readonly Finding[] {
  const leaving = [...view.desired.controlPlanes.keys()].filter((on) => isLeavingTrial(view, on));
  const [running] = leaving.flatMap((on) => trialOn(view, on) ?? []);
  if (running === undefined) return [];
  const effect = nearestMinor(running.to).trialRollback;
  if (effect === undefined) return [];
  const action = 'Choose a time at which these workloads may restart.';
  return [finding('upgrade.setting', 'warning', `the rollback of a trial of ${running.to} ${effect}`, { action })];
}
