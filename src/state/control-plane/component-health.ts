import { type Component, staticPodComponents } from '../../desired/components.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { memberHealth } from '../etcd/member-health.ts';
import { factIfKnown } from '../fact.ts';
import { isControlPlane } from './control-plane.ts';

/** Returns the control planes on which the component does not work, with the reasons. */
export function unhealthyInstances(view: View, component: Component): { host: HostId; why: string }[] {
  return [...view.desired.controlPlanes.keys()]
    .filter((host) => view.facts.hosts.get(host)?.node.is === 'known' && isControlPlane(view, host))
    .flatMap((host) => {
      const why = componentProblem(view, host, component);
      return why === null ? [] : [{ host, why }];
    });
}

/** Returns why a component does not work on the machine; null when it works. */
export function componentProblem({ facts }: View, host: HostId, component: Component): string | null {
  if (component === 'kube-apiserver') {
    const server = facts.kube.is === 'known' ? facts.kube.value.servers.get(host) : undefined;
    if (server === undefined) return 'it was not asked';
    if (server.is === 'failed') return server.message;
    return server.ready ? null : `it is not ready: ${server.failing.join(', ')}`;
  }
  const node = factIfKnown(facts, host, 'node');
  const runs = node !== undefined && (node?.componentArguments.get(component) ?? []).length > 0;
  return runs ? null : 'its process does not run';
}

/** Whether a component of the control plane, or its stacked etcd member, does not work. */
export function isBroken(view: View, on: HostId): boolean {
  const isMember = view.desired.members.some(({ host }) => host === on);
  if (isMember && memberHealth(view, on) !== null) return true;
  return staticPodComponents.some((name) => componentProblem(view, on, name) !== null);
}
