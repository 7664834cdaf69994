import type { View } from '../facts/types.ts';
import { compareVersions, isSameMinor } from '../model/version.ts';
import { isControlPlaneAt, joinedControlPlanes } from '../state/software/upgrade.ts';
import { controlPlaneUpgraded } from '../steps/upgrade/control-plane-upgraded.ts';
import { hopParams } from '../steps/upgrade/hop.ts';
import type { Plan, PlannedStep } from './types.ts';

/**
 * Returns the step that upgrades the last control plane to a newer minor version. keelson asks the user before that step, because afterwards only a backup
 * allows a rollback.
 * Returns undefined if the plan leaves a control plane at the old version. Also returns undefined if the last control plane is the only one that the plan
 * upgrades, because the user's confirmation of the plan makes a second question unnecessary.
 */
export function endsRollback({ steps }: Plan, view: View): PlannedStep | undefined {
  const exchanges = steps.filter(({ kind, risk }) => kind === controlPlaneUpgraded.kind && risk !== 'safe');
  const [first] = exchanges;
  if (first === undefined) return undefined;
  const hop = hopParams(first.params);
  if (isSameMinor(hop.from, hop.to) || compareVersions(hop.to, hop.from) < 0) return undefined;
  const own = exchanges.filter(({ params }) => hopParams(params).to === hop.to);
  const isWhole = joinedControlPlanes(view).every(
    ({ host }) => own.some(({ on }) => on === host) || isControlPlaneAt(view, host, hop),
  );
  const step = own.at(-1);
  return isWhole && step !== first ? step : undefined;
}
