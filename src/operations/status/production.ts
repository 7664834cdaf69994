import { productionDemands } from '../../checks/production/index.ts';
import type { Demand } from '../../checks/production/types.ts';
import { networkManifests } from '../../desired/network.ts';
import { nodesOf } from '../../desired/nodes.ts';
import type { Ports } from '../../engine/types.ts';
import { gatherGrants } from '../../facts/live-grants.ts';
import { gatherLiveUse } from '../../facts/live-use.ts';
import { KeelsonError } from '../../model/errors.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { makePlan, type Subject } from '../run/run.ts';

export type { Demand };

export interface ProductionReport {
  cluster: string;
  /** The time of the report, in ISO 8601. */
  at: string;
  /** The machines that did not answer; absent when all did. */
  unanswered?: readonly string[];
  demands: readonly Demand[];
}

/** Checks the cluster against the requirements on the page "Production environment" of the Kubernetes documentation. Changes nothing. */
export async function readProduction(
  { subject, ports }: { subject: Subject; ports: Ports },
  signal: AbortSignal,
): Promise<ProductionReport> {
  const { config } = subject;
  if (nodesOf(config).length === 0)
    throw new KeelsonError(
      'usage',
      'cluster.yaml lists no control plane: this report is only for Kubernetes clusters',
      {
        action: 'Use keelson status for an etcd without Kubernetes.',
      },
    );
  const { view, result } = await makePlan(subject, ports, { kind: 'apply' }, signal);
  const through = liveCluster(view)?.through;
  const call = through === undefined ? null : { on: through, signal };
  const [use, grants] = await Promise.all([
    call && gatherLiveUse(ports.kube, call, networkManifests(view.desired)).catch(() => null),
    call && gatherGrants(ports.kube, call),
  ]);
  signal.throwIfAborted();
  const waiting = result.ok ? result.plan.steps : (result.wanted ?? []);
  const unanswered = view.desired.machines
    .map(({ id }) => id)
    .filter((id) => view.facts.hosts.get(id)?.machine.is !== 'known');
  const now = ports.clock.now();
  return {
    cluster: config.metadata.name,
    at: now.toISOString(),
    ...(unanswered.length === 0 ? {} : { unanswered }),
    demands: productionDemands({ config, view, use, grants, now, waiting }),
  };
}
