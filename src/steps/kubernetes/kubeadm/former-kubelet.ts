import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { systemctl } from '../../../ports/commands/services.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { waitUntil } from '../../lib/wait.ts';
import { kubeletReports } from '../kubelet/kubelet-reports.ts';

/** How long to wait until the control plane marks the node as not ready. The node controller does so after 50 s. */
const MISSED_MS = 90_000;
const POLL_MS = 1_000;

/**
 * Waits until the cluster notices that the old kubelet of a wiped machine has stopped. Until then the Node is Ready, and kubeadm refuses to join a machine
 * under the name of a Ready Node. If the old kubelet still runs although its files are gone, this function stops it. The Node object is kept,
 * also in a restore on new machines, because pods and volumes depend on its labels.
 */
export async function awaitFormerKubelet(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { name } = desiredNode(view, on);
  const cluster = liveCluster(view);
  const isCleared = factOf(view, on, 'node')?.kubeletConfigured !== true;
  if (cluster === null || !isCleared || liveNodeNamed(view, name)?.ready !== true) return;
  await runOrThrow(ctx, systemctl('stop', [KUBELET]));
  const wait = { withinMs: MISSED_MS, everyMs: POLL_MS, mayStop: true, tells: true };
  const late = await waitUntil(ctx, wait, async () =>
    (await kubeletReports(ctx.kube, { on: cluster.through, signal: ctx.signal }, name)) === 'ready'
      ? `waiting: the cluster still counts ${name} as Ready, from before the machine was cleared`
      : null,
  );
  if (late !== null)
    throw new KeelsonError('node.not-ready', `the Node ${name} is still Ready, although no kubelet runs on ${on}`, {
      host: on,
      action: `Check whether another machine has registered as ${name}: kubectl describe node ${name}. Then run the same command again.`,
    });
}
