import type { Ports } from '../../engine/types.ts';
import type { Policy } from '../../plan/policy.ts';
import type { Intent } from '../../plan/types.ts';
import { findAuditSpace } from '../machines/audit-space.ts';
import type { MadePlan } from '../run/run.ts';
import { findBeforeDrains } from './drain-findings.ts';
import { findBelowThresholds } from './eviction-findings.ts';
import { findSecondManifests } from './manifest-findings.ts';
import { findBeforeOutage } from './network-findings.ts';
import { findAtOldAddresses } from './old-addresses.ts';
import { findRefusedPaths } from './path-findings.ts';
import { findBeforeRebuild } from './rebuild-findings.ts';
import { asWarning, type CheckedPlan, checkUpgrade } from './upgrade-findings.ts';

/** Runs the checks that the plan's steps need, for `check`, dry runs and runs alike. The preflight checks follow later, because they take seconds. */
export async function checkSteps(
  made: MadePlan,
  intent: Intent,
  ports: Ports,
  signal: AbortSignal,
  policy?: Policy,
): Promise<CheckedPlan> {
  const checked = await checkUpgrade(made, intent, ports, signal, policy);
  const drains = await findBeforeDrains(made, ports, signal);
  const deleted = await findBeforeRebuild(made, ports, signal);
  const outage = await findBeforeOutage(made, ports, signal);
  const copies = await findAtOldAddresses(made, ports, signal);
  const space = await findAuditSpace(made, ports, signal);
  const evictions = await findBelowThresholds(made, ports, signal);
  const refused = await findRefusedPaths(made, ports, signal);
  // These delay no emergency: an audit log needs days to fill a disk, a second manifest may do no harm, and a refused write concerns one machine.
  const isUrgent = made.view.desired.renewal !== undefined || isAfterTheft(intent);
  const lesser = [...space, ...findSecondManifests(made), ...refused];
  const rest = isUrgent ? lesser.map(asWarning) : lesser;
  return { ...checked, found: [...checked.found, ...drains, ...deleted, ...outage, ...copies, ...evictions, ...rest] };
}

export function isAfterTheft(intent: Intent): boolean {
  return intent.kind === 'rotate' && intent.stolen === true;
}
