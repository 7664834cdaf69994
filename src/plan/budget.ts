import type { View } from '../facts/types.ts';
import { workersAtOnce, zoneOf } from '../state/nodes/worker-budget.ts';
import { nodeCleared } from '../steps/network/node-cleared.ts';
import { machineRebooted } from '../steps/reboot/machine-rebooted.ts';
import { workerUpgraded } from '../steps/upgrade/worker-upgraded.ts';
import { endsCluster } from './rules/ends-member.ts';
import type { DisruptionBudget, PlannedStep } from './types.ts';
import { joinsWorker } from './workers.ts';

/** Returns the disruption budget that the step shares with steps on other machines; undefined when it has none. */
export function budgetOf(
  step: Pick<PlannedStep, 'kind' | 'params' | 'on' | 'risk'>,
  view: View,
): DisruptionBudget | undefined {
  const { hosts, joins } = view.desired.config.spec.concurrency;
  if (joinsWorker(step)) return { name: 'joins', atOnce: joins };
  // A restore or a reset of the whole cluster stops the cluster anyway. So its steps may stop several machines at the same time.
  if (endsCluster(step)) return { name: 'ends', atOnce: hosts };
  // The pod network is down for all nodes until the last one is cleared.
  if (step.kind === nodeCleared.kind) return { name: 'network', atOnce: hosts };
  const isWorker = view.desired.nodes.some(({ host, role }) => host === step.on && role === 'worker');
  const disturbsWorker = step.kind === workerUpgraded.kind || (step.kind === machineRebooted.kind && isWorker);
  // A worker's upgrade or reboot step is `safe` if it only waits for the worker's pods. Such a step gets no disruption budget, because steps that share a
  // budget may run at the same time. Without a budget, it keeps steps from disturbing other workers until the pods are ready.
  if (!disturbsWorker || step.risk === 'safe') return undefined;
  // Steps with different budgets never run side by side, so one zone is disturbed at a time.
  const zone = zoneOf(view, step.on);
  return { name: zone === '' ? 'workers' : `workers in zone ${zone}`, atOnce: workersAtOnce(view) };
}
