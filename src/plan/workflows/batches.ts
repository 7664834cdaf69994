import type { View } from '../../facts/types.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { workersAtOnce, zoneOf } from '../../state/nodes/worker-budget.ts';
import { batchBegins } from '../../steps/drain/batch-begins.ts';
import type { AddStep, StepKey, StepKeys } from '../candidate.ts';

export interface WorkerSteps {
  /** The workers, in the order of their upgrade or reboot. All workers in the first worker's zone are handled before any other zone. */
  hosts: readonly HostId[];
  /** Whether the worker still has to be upgraded or rebooted. If not, the most that remains is to wait until its pods are ready again. */
  isDue: (on: HostId) => boolean;
  /** Adds the steps of one worker, and returns the key of the last one. */
  addWorker: (on: HostId, after: StepKeys) => StepKey;
}

/**
 * Lists the steps that upgrade or reboot workers, zone by zone, and returns the key of each worker's last step. Normally the next worker begins as soon as
 * `spec.upgrade.maxUnavailable` allows. If `spec.upgrade` sets `pause` or `beforeBatch`, the workers are handled in fixed batches instead. A batch begins only
 * when all workers of the previous batch are done.
 */
export function inBatches(
  view: View,
  { hosts, isDue, addWorker }: WorkerSteps,
  after: StepKeys,
  add: AddStep,
): ReadonlyMap<HostId, StepKey> {
  const keys = new Map(hosts.filter((on) => !isDue(on)).map((on) => [on, addWorker(on, after)]));
  const zones = [...Map.groupBy(hosts.filter(isDue), (on) => zoneOf(view, on)).values()];
  const { pause, beforeBatch } = view.desired.config.spec.upgrade ?? {};
  // An earlier run may already have upgraded or rebooted some workers. They must be healthy again before any further worker is upgraded or rebooted.
  let last = [...after, ...keys.values()];
  if (pause === undefined && beforeBatch === undefined) {
    for (const on of zones.flat()) keys.set(on, addWorker(on, last));
    return keys;
  }
  const size = workersAtOnce(view);
  const batches = zones.flatMap((zone) =>
    Array.from({ length: Math.ceil(zone.length / size) }, (_, n) => zone.slice(n * size, (n + 1) * size)),
  );
  for (const [n, batch] of batches.entries()) {
    const params = { nodes: batch.join(','), pause: (n === 0 ? undefined : pause) ?? '0s' };
    const begun = [add(batchBegins, OPERATOR, last, 'spec.upgrade says what comes between batches', params)];
    for (const on of batch) keys.set(on, addWorker(on, begun));
    last = batch.flatMap((on) => keys.get(on) ?? []);
  }
  return keys;
}
