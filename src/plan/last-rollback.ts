import type { View } from '../facts/types.ts';
import { compareVersions, isSameMinor } from '../model/version.ts';
import { isControlPlaneAt, standingControlPlanes } from '../state/upgrade.ts';
import { controlPlaneUpgraded } from '../steps/upgrade/control-plane-upgraded.ts';
import { hopParams } from '../steps/upgrade/hop.ts';
import type { Plan, PlannedStep } from './types.ts';

/**
 * Returns the step that upgrades the last control plane to a newer minor version. After that step, only a backup allows a rollback. Returns undefined if the
 * plan skips a control plane. Also returns undefined if that step is the plan's first control plane upgrade, because confirming the plan is then enough.
 */
export function endsRollback({ steps }: Plan, view: View): PlannedStep | undefined {
  const exchanges = steps.filter(({ kind, risk }) => kind === controlPlaneUpgraded.kind && risk !== 'safe');
  const [first] = exchanges;
  if (first === undefined) return undefined;
  const hop = hopParams(first.params);
  if (isSameMinor(hop.from, hop.to) || compareVersions(hop.to, hop.from) < 0) return undefined;
  const own = exchanges.filter(({ params }) => hopParams(params).to === hop.to);
  const isWhole = standingControlPlanes(view).every(
    ({ host }) => own.some(({ on }) => on === host) || isControlPlaneAt(view, host, hop),
  );
  const step = own.at(-1);
  return isWhole && step !== first ? step : undefined;
}
