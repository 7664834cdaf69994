import type { HostId } from '../../model/ids.ts';
import { workerUpgraded } from '../../steps/upgrade/worker-upgraded.ts';
import type { Target } from '../target.ts';

/**
 * Wraps a target so that its plans skip the upgrades of workers. The `apply` that follows a restore uses this, because that `apply` runs without asking the
 * user for confirmation.
 */
export function sparingWorkers(target: Target): Target {
  const held: HostId[] = [];
  const plan: Target['plan'] = async (wanted, request) => {
    const isHolding = wanted.kind === 'apply' && held.length > 0;
    const planned = await target.plan(isHolding ? { ...wanted, held: [...held] } : wanted, request);
    const { result } = planned.report;
    const upgraded = result.ok ? result.plan.steps.filter(({ kind }) => kind === workerUpgraded.kind) : [];
    if (upgraded.length === 0) return planned;
    held.push(...upgraded.map(({ on }) => on));
    return plan(wanted, request);
  };
  return { ...target, plan };
}
