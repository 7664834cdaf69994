import { drainFindings } from '../checks/drain/index.ts';
import type { Ports } from '../engine/types.ts';
import { gatherWorkloads } from '../facts/upgrade/gather.ts';
import type { Finding } from '../model/finding.ts';
import { type HostId, hostId } from '../model/ids.ts';
import type { PlannedStep } from '../plan/types.ts';
import { isClosed } from '../state/cordoned.ts';
import { nodeDrain } from '../steps/kubernetes/node/node-drain.ts';
import { movingNode } from '../steps/reboot/leave-machine.ts';
import { machineRebooted } from '../steps/reboot/machine-rebooted.ts';
import type { MadePlan } from './run.ts';

/** Runs the checks for the drains of a reboot, and of nodes that leave. The checks of an upgrade include its own drains. */
export async function findBeforeDrains(
  { result, view }: MadePlan,
  { kube }: Pick<Ports, 'kube'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (!result.ok) return [];
  const drainedBy = ({ kind, on, risk, params }: PlannedStep): readonly (readonly [string, HostId])[] => {
    const node = kind === machineRebooted.kind && risk !== 'safe' ? movingNode(view, on) : undefined;
    if (node !== undefined) return [[node.name, on]];
    const { host = '', machine } = params as { host?: string; machine?: string };
    return kind === nodeDrain.kind && machine !== 'away' ? [[host, hostId(host)]] : [];
  };
  const nodes = new Map(result.plan.steps.flatMap(drainedBy));
  if (nodes.size === 0) return [];
  const purpose = result.plan.intent.kind === 'reboot' ? 'reboot' : 'removal';
  const hasBegun = view.desired.nodes.some(({ host }) => isClosed(view, host));
  return drainFindings({ view, purpose, nodes, hasBegun }, await gatherWorkloads(view, kube, signal));
}
