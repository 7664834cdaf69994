import type { View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import { formerServers, hasNoServer } from '../../state/control-plane/control-plane.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';

/**
 * Refuses to create a new control plane while the old control planes are merely unreachable. They may still use the same etcd, and hold the virtual IP.
 * keelson cannot check this, because it reaches no API server.
 */
export function unreachableControlPlanes(view: View): readonly Finding[] {
  const silent = formerServers(view).filter((host) => isUnreachable(view, host));
  const [first] = silent;
  if (first === undefined || !hasNoServer(view)) return [];
  const message = `${silent.join(', ')} may still serve the cluster: keelson gets no answer there, and reaches no other API server`;
  const action = `Make one of these machines reachable, and list it in cluster.yaml. If all are permanently lost, write a new machine into cluster.yaml under the name ${first}, and run keelson hosts trust --replace ${first}.`;
  return [{ ...refusal('leave.not-dead', message, first), action }];
}
