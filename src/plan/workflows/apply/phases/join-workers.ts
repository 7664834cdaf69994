import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { workerJoin } from '../../../../steps/kubernetes/kubeadm/worker-join.ts';
import { nodeAddress } from '../../../../steps/kubernetes/kubelet/node-address.ts';
import type { StepKey, StepKeys } from '../../../candidate.ts';
import type { JoinedControlPlanes } from './join-control-planes.ts';
import type { PlanContext } from './prepare-hosts.ts';

/** Lists the steps that join the workers in parallel. Returns the key of each worker's join. */
export function joinWorkers(
  { view, add, wasComplete, ready }: Pick<PlanContext, 'view' | 'add' | 'wasComplete' | 'ready'>,
  configured: StepKeys,
  { joined, etcdUpdated }: Pick<JoinedControlPlanes, 'joined' | 'etcdUpdated'>,
): ReadonlyMap<HostId, StepKey> {
  // In a new cluster, workers join in parallel with control planes, because nobody uses the cluster yet.
  const after = wasComplete ? [...joined, ...etcdUpdated] : configured;
  const workers = view.desired.nodes.filter(({ role }) => role === 'worker');
  const before = (on: HostId): StepKeys => {
    const prepared = [...after, ...ready(on)];
    if (view.desired.cluster.seed === null || !hasJoined(view, on)) return prepared;
    return [add(nodeAddress, on, prepared, 'it has survived, and must find the rebuilt cluster')];
  };
  return new Map(workers.map(({ host }) => [host, add(workerJoin, host, before(host), 'pods run there')]));
}

function hasJoined({ facts }: View, on: HostId): boolean {
  return factIfKnown(facts, on, 'node')?.kubeletConfigured === true;
}
