import { type HostId, OPERATOR } from '../model/ids.ts';
import { etcdMemberReplace } from '../steps/etcd/etcd-member-join.ts';
import { endpointLeft } from '../steps/kubernetes/control-plane/endpoint-left.ts';
import { traitsOf } from '../steps/registry.ts';
import { isOfUpgrade } from './follow-up.ts';
import type { PlannedStep, PlanResult } from './types.ts';

/** A group of steps that repair differences from cluster.yaml in one place: on a machine, in the cluster, or in the vault. */
export interface Drift {
  in: 'machine' | 'cluster' | 'vault';
  steps: readonly [PlannedStep, ...PlannedStep[]];
}

/**
 * Returns the differences between the cluster and its configuration, as groups of steps. This works even if the plan is refused. `kubeAsked` says whether an
 * API server answered. If none did, steps that depend on the API are left out, because their result is unknown.
 */
export function driftIn(result: PlanResult, kubeAsked: boolean, withoutUpgrade = false): Drift[] {
  const wanted = result.ok ? result.plan.steps : (result.wanted ?? []);
  const steps = wanted.filter(
    (step) =>
      // A member that has lost its data is reported by a separate finding.
      step.kind !== etcdMemberReplace.kind &&
      // This step only looks, and changes nothing.
      step.kind !== endpointLeft.kind &&
      // A step with no changes of its own is planned only to handle the side effects of earlier steps, so it does not count as drift from cluster.yaml.
      step.changes.length > 0 &&
      !(withoutUpgrade && isOfUpgrade(step)) &&
      traitsOf(step).onlyWaits !== true &&
      (kubeAsked || traitsOf(step).seenByApi !== true),
  );
  const groups = Map.groupBy(steps, (step) => `${placeOf(step)} ${step.on}`);
  return [...groups.values()].flatMap(([first, ...more]) =>
    first === undefined ? [] : [{ in: placeOf(first), steps: [first, ...more] }],
  );
}

/** Whether the plan can run, and does more on this machine than to wait. */
export function changesMachine(result: PlanResult, host: HostId): boolean {
  const steps = result.ok ? result.plan.steps : [];
  return steps.some((step) => step.on === host && step.changes.length > 0 && traitsOf(step).onlyWaits !== true);
}

function placeOf(step: PlannedStep): Drift['in'] {
  if (step.on !== OPERATOR) return 'machine';
  return traitsOf(step).changesCluster === true ? 'cluster' : 'vault';
}
