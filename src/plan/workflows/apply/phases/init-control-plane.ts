import { lacksControlPlanes } from '../../../../state/control-plane/control-plane.ts';
import { servesRestoredData } from '../../../../state/etcd/restored-data.ts';
import { kubeadmInit } from '../../../../steps/kubernetes/kubeadm/kubeadm-init.ts';
import type { StepKeys } from '../../../candidate.ts';
import { hasLeavingPeer, installBalancer } from '../tasks/load-balancer.ts';
import { storeSecretKeys } from '../tasks/secret-keys.ts';
import { bootstrapMembers } from '../tasks/stacked-etcd.ts';
import type { PlanContext } from './prepare-hosts.ts';

/** Lists the steps for the first control plane, and for the load balancer that it needs. They wait for etcd's members, except right after a restore. */
export function initControlPlane(context: PlanContext, after: StepKeys): StepKeys {
  const { view, add, first, keys, encryption } = context;
  const before = servesRestoredData(view) ? [] : [...after, ...context.repaired.values(), ...context.cleared];
  if (context.replacesAll && !lacksControlPlanes(view)) return [...before, ...encryption.begin([keys, ...before])];
  const placed = context.place(first);
  // The load balancer is not set up yet if old control planes are still to be removed. They keep the virtual IP until the new ones can take over.
  const balanced = hasLeavingPeer(view) ? [] : installBalancer(view, first, context.begin, keys, add);
  const bootstrapped = [...placed, ...bootstrapMembers(context, placed)];
  const etcdRuns = [...bootstrapped, ...before];
  const encrypted = encryption.begin(etcdRuns);
  const keyed = [...storeSecretKeys(context, first, etcdRuns), ...encrypted, ...encryption.give(first, encrypted)];
  return [add(kubeadmInit, first, [...bootstrapped, ...keyed, ...balanced, ...before], 'the cluster begins here')];
}
