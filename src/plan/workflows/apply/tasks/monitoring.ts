import type { View } from '../../../../facts/types.ts';
import { endedSockets, metricsPorts } from '../../../../steps/monitoring/metrics-ports.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';

/**
 * Lists the steps that close the metrics ports after `spec.monitoring` was removed. These steps come first, because kubeadm or a component may need such a
 * port now.
 */
export function closeMetrics(view: View, after: StepKeys, add: AddStep): StepKeys {
  const { config, machines } = view.desired;
  if (config.spec.monitoring !== undefined) return [];
  const open = machines.filter(({ id }) => endedSockets(view, id).length > 0);
  return open.map(({ id }) => add(metricsPorts, id, after, 'cluster.yaml has no spec.monitoring'));
}

/** Lists the steps that expose the metrics for `spec.monitoring`. No other step waits for them. */
export function openMetrics({ desired }: View, after: StepKeys, add: AddStep): void {
  if (desired.config.spec.monitoring !== undefined)
    for (const { id } of desired.machines) add(metricsPorts, id, after, 'Prometheus cannot reach a loopback address');
}
