import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { waitUntil } from '../lib/wait.ts';

/**
 * Waits until the Node shows its machine's new address. A timeout is no error, because only the next plan can repair a broken node.
 * The pod test runs after that plan.
 */
export async function awaitNode(
  ctx: StepContext,
  view: View,
  on: HostId,
  who: string,
  isBehind: (node: KubeObject) => boolean,
) {
  const call = { on: liveCluster(view)?.through ?? on, signal: ctx.signal };
  const wait = { within: view.desired.config.spec.timeouts.nodeReady, everyMs: 2_000, mayStop: true, tells: true };
  await waitUntil(ctx, wait, async () => {
    const got = await ctx.kube.get(call, { apiVersion: 'v1', kind: 'Node', name: desiredNode(view, on).name });
    const isDone = got.is === 'absent' || (got.is === 'ok' && !isBehind(got.object));
    return isDone ? null : `${who} has not reported the new address yet`;
  });
}
