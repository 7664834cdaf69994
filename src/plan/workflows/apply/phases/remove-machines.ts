import { isNodeRole } from '../../../../desired/nodes.ts';
import type { Leaving } from '../../../../desired/types.ts';
import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { lacksControlPlanes } from '../../../../state/control-plane/control-plane.ts';
import { removedFirst } from '../../../../state/etcd/leaving-members.ts';
import { isUnreachable } from '../../../../state/nodes/leaving-machine.ts';
import { situationOf } from '../../../../state/situation.ts';
import { etcdMemberRemove } from '../../../../steps/etcd/etcd-member-remove.ts';
import { nodeDeleted } from '../../../../steps/kubernetes/node/node-deleted.ts';
import { nodeDrain } from '../../../../steps/kubernetes/node/node-drain.ts';
import type { StoredNode } from '../../../../steps/kubernetes/node/node-params.ts';
import { resetHost } from '../../../../steps/machine/reset-host.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { publishKeys } from '../tasks/key-rotation.ts';
import { balancerLosesMachine, removeFromBalancer } from '../tasks/load-balancer.ts';
import { reachableLeavers } from '../tasks/machines.ts';
import type { PlanContext } from './prepare-hosts.ts';

/**
 * Lists the removals from a Kubernetes cluster. They wait until the load balancer has dropped the machines. Unless a control plane leaves, they also wait until
 * pods have the keys of a rotation.
 */
export function removeNodes(context: PlanContext, verified: StepKeys, after: StepKeys): StepKeys {
  const { view, add } = context;
  // `initControlPlane` leaves the load balancer alone while the old control planes are being replaced.
  const isLeft = context.replacesAll && !lacksControlPlanes(view);
  const dropped = balancerLosesMachine(view) || isLeft ? removeFromBalancer(context, verified) : [];
  return removeMachines(view, [...publishKeys(view, verified, add), ...dropped, ...after], add);
}

/**
 * Lists the steps that remove broken etcd members. These steps come before any join, because a broken member still raises the size of the quorum. Returns the
 * keys of the last steps.
 */
export function removeDeadMembers(view: View, role: Leaving['role'], after: StepKeys, add: AddStep): StepKeys {
  let last = after;
  if (situationOf(view).etcd === 'stopped') return last;
  for (const machine of view.desired.leaving)
    if (machine.role === role && removedFirst(view, machine)) last = [removeMember(machine, last, add)];
  return last;
}

/** Lists the steps that remove all traces of dead machines from the cluster. They come before any join. Returns the keys of the last steps. */
export function removeDeadMachines(view: View, after: StepKeys, add: AddStep): StepKeys {
  const { goal, etcd, api } = situationOf(view);
  if (goal === 'bootstrap' || etcd === 'stopped' || api !== 'answers') return after;
  let last = removeDeadMembers(view, 'control-plane', after, add);
  for (const machine of view.desired.leaving) {
    const { host, role } = machine;
    // Only dead control planes and workers have a Node to delete here.
    if (!isNodeRole(role) || !isUnreachable(view, host)) continue;
    const params = { ...paramsOf(machine), machine: 'away' as const };
    const drained = add(nodeDrain, OPERATOR, last, 'its pods are created again elsewhere', params);
    last = [removeNode(machine, [drained], add)];
  }
  return last;
}

/**
 * Lists the steps that remove working machines, one at a time. For each machine, keelson drains the node, removes the etcd member, resets the machine, and
 * deletes the Node. The Node is deleted last, because a running kubelet would create it again. Earlier steps have already taken the machine out of the load
 * balancer. Returns the keys of the last steps.
 */
export function removeMachines(view: View, after: StepKeys, add: AddStep): StepKeys {
  let last = after;
  for (const machine of reachableLeavers(view)) {
    const { host, role } = machine;
    const why = 'cluster.yaml no longer lists it';
    const drained = isNodeRole(role)
      ? [add(nodeDrain, OPERATOR, last, 'it is drained while it still runs', { host })]
      : last;
    const votes = machine.member !== null && !removedFirst(view, machine);
    const out = votes ? [removeMember(machine, drained, add)] : drained;
    const reset = add(resetHost, host, out, why, { scope: 'leaving' });
    last = [isNodeRole(role) ? removeNode(machine, [reset], add) : reset];
  }
  return last;
}

/** Returns the step parameters for a leaving machine. A replaced machine is identified by its machine-id too, because its replacement has the same name. */
function paramsOf({ host, machineId, replaced }: Leaving): StoredNode {
  return replaced ? { host, machineId } : { host };
}

function removeMember(machine: Leaving, after: StepKeys, add: AddStep): StepKey {
  const why = 'it has a vote as long as it is a member';
  return add(etcdMemberRemove, OPERATOR, after, why, paramsOf(machine));
}

function removeNode(machine: Leaving, after: StepKeys, add: AddStep): StepKey {
  return add(nodeDeleted, OPERATOR, after, 'the cluster forgets it', paramsOf(machine));
}
