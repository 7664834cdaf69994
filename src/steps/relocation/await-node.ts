import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { World } from '../../ports/world.ts';
import { clusterOf, nodeOf } from '../../state/cluster-view.ts';
import { waitUntil } from '../lib/wait.ts';

/**
 * Waits until the Node shows its machine's new address. A timeout is no error, because only the next plan can repair a broken node.
 * The pod test runs after that plan.
 */
export async function awaitNode(
  world: World,
  view: View,
  on: HostId,
  who: string,
  isBehind: (node: KubeObject) => boolean,
) {
  const call = { on: clusterOf(view)?.through ?? on, signal: world.signal };
  const wait = { within: view.desired.config.spec.timeouts.nodeReady, everyMs: 2_000, mayStop: true, tells: true };
  await waitUntil(world, wait, async () => {
    const got = await world.kube.get(call, { apiVersion: 'v1', kind: 'Node', name: nodeOf(view, on).name });
    const isDone = got.is === 'absent' || (got.is === 'ok' && !isBehind(got.object));
    return isDone ? null : `${who} has not reported the new address yet`;
  });
}
