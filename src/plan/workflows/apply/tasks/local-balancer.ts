import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { replacements } from '../../../../state/control-plane/lost-control-plane.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { isRelocating } from '../../../../state/network/relocation.ts';
import { localBalancer } from '../../../../steps/load-balancer/local-balancer.ts';
import { packages } from '../../../../steps/machine/packages.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';

/** Lists the step for a node's own load balancer, which must run before kubeadm does. `installs` is set if no earlier step installs the node's packages. */
export function runLocalBalancer(view: View, on: HostId, after: StepKeys, installs: boolean, add: AddStep): StepKeys {
  if (view.desired.localBalancer === null) return [];
  const installed =
    installs && view.desired.software.source === 'packages'
      ? [add(packages, on, after, 'spec.software.source is packages', { for: 'load-balancer' })]
      : after;
  return [add(localBalancer, on, installed, 'the node reaches the API through it')];
}

/** Lists that step for the existing nodes, in the modes that do not prepare them. An upgrade prepares the machines that replace lost control planes. */
export function reconcileLocalBalancers(view: View, after: StepKeys, add: AddStep): StepKeys {
  const prepared = isRelocating(view) ? [] : replacements(view);
  return view.desired.nodes
    .filter(({ host }) => isKnown(view, host) && !prepared.includes(host))
    .flatMap(({ host }) => runLocalBalancer(view, host, after, true, add));
}

/** Lists the steps in which all nodes stop using the control planes that leave. One node goes first, so that the others need not each wait for all of `after`. */
export function dropLeavingServers(view: View, after: StepKeys, add: AddStep): StepKeys {
  const [first, ...others] = view.desired.nodes;
  if (view.desired.localBalancer === null || first === undefined) return [];
  const drop = (on: HostId, before: StepKeys) =>
    add(localBalancer, on, before, 'requests must move to other API servers before one stops', { former: 'drop' });
  const begun = drop(first.host, after);
  return [begun, ...others.map(({ host }) => drop(host, [begun]))];
}
