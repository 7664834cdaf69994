import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { factOf } from '../../../state/fact.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { restartRisk, verdictFor } from '../../lib/compare.ts';
import { defineStep } from '../../lib/types.ts';
import { restartKubelet } from './restart-kubelet.ts';

/**
 * Makes the kubelet of a control plane register its node again after somebody has deleted the Node. The kubelet is restarted, because it registers only at
 * startup, and would otherwise keep running without a Node. A worker joins again instead, with the same result.
 * https://github.com/kubernetes/kubernetes/issues/71398
 */
export const nodeRegistered = defineStep({
  kind: 'node-registered',
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `have the kubelet of ${on} register its node again`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'kube', 'vault'],
  judge: (_params, view, on) => {
    // If the kubelet does not run, another step starts it, and the kubelet then registers its node.
    const runs = factOf(view, on, 'units').get(KUBELET)?.active === 'active';
    const { name } = desiredNode(view, on);
    if (!runs || liveCluster(view) === null || liveNodeNamed(view, name) !== undefined || !isControlPlane(view, on))
      return { is: 'satisfied' };
    const replaces = restartReplacesPods(view, on, configOf(view, on));
    const what = replaces ? 'which replaces the containers of its pods' : 'containers keep running';
    const summary = `restart ${KUBELET} (${what}): the Node ${name} was deleted, and a kubelet registers only when it starts`;
    return verdictFor([{ summary }], replaces ? restartRisk(view, on) : 'safe');
  },
  apply: (_params, ctx, view, on) => restartKubelet(ctx, view, on, configOf(view, on)),
});

function configOf(view: View, on: HostId): string {
  return factOf(view, on, 'files').text.get(paths.nodeKubeletConfig) ?? '';
}
