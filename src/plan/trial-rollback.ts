import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import { nearestMinor } from '../model/kubernetes/minors.ts';
import { minorOf } from '../model/version.ts';
import { trialOn } from '../state/software/trial.ts';

/** Warns if the plan rolls a trial back, and the older components then disturb workloads. */
export function trialRollbackWarnings(view: View): readonly Finding[] {
  const { controlPlanes, trial, config } = view.desired;
  const [running] = [...controlPlanes.keys()].flatMap((on) => trialOn(view, on) ?? []);
  if (running === undefined || trial !== undefined || minorOf(config.spec.kubernetesVersion) >= minorOf(running.to))
    return [];
  const effect = nearestMinor(running.to).trialRollback;
  if (effect === undefined) return [];
  const action = 'Choose a time at which these workloads may restart.';
  return [finding('upgrade.setting', 'warning', `the rollback of a trial of ${running.to} ${effect}`, { action })];
}
