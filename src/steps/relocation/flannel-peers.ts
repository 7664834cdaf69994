import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { sanitizedLine } from '../../model/text.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { RESTART_FLANNEL } from '../../state/network/flannel-address.ts';
import type { Change } from '../lib/types.ts';

/** flannel describes a node's tunnel in JSON, in one annotation for each IP family. */
const TUNNELS = ['flannel.alpha.coreos.com/backend-data', 'flannel.alpha.coreos.com/backend-v6-data'];

/** The kubelet and flannel write to a moved Node too, so a patch may conflict. */
const ATTEMPTS = 5;

/** Returns the change that `notifyFlannelPeers` makes. Only a dual-stack node needs it. */
export function flannelPeerChanges(view: View, on: HostId): readonly Change[] {
  const annotations = liveNodeNamed(view, desiredNode(view, on).name)?.annotations ?? {};
  const isDualStack = view.desired.podNetwork.isFlannel && TUNNELS.every((key) => key in annotations);
  return isDualStack ? [{ summary: 'annotate the Node, so that flannel on the other nodes reads it again' }] : [];
}

/**
 * Makes flannel on the other nodes notice a dual-stack node's new address. flannel ignores an update of a Node unless both IP families have changed
 * (`handleUpdateLeaseEvent`), and a move changes only one. So keelson puts a space before the JSON of both, which does not change its meaning. If the node's
 * flannel already has the new address, this patch is the update. Otherwise its next start removes the spaces and writes the address, in one patch.
 *
 * A refusal is only a warning, because a webhook may itself wait for the pod network, which the caller is about to repair.
 */
export async function notifyFlannelPeers(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const cluster = liveCluster(view);
  if (cluster === null || flannelPeerChanges(view, on).length === 0) return;
  const refusal = await annotate(ctx, cluster.through, desiredNode(view, on).name).catch((error: unknown) => {
    if (error instanceof KeelsonError && error.code === 'kube.timeout') return error.message;
    throw error;
  });
  if (refusal === null) return;
  const advice = `Afterwards, restart flannel on all nodes: ${RESTART_FLANNEL}`;
  ctx.note(`The Node of ${on} was not annotated: ${sanitizedLine(refusal)}. ${advice}`, 'important');
}

/** Returns why the API server has refused, or null. */
async function annotate(ctx: StepContext, through: HostId, name: string): Promise<string | null> {
  const call = { on: through, signal: ctx.signal };
  const ref = { apiVersion: 'v1', kind: 'Node', name };
  for (let attempt = 1; ; attempt++) {
    const got = await ctx.kube.get(call, ref);
    if (got.is !== 'ok') return got.is === 'absent' ? null : got.message;
    const { annotations: current = {}, resourceVersion } = got.object.metadata;
    const tunnels = Object.entries(current).filter(([key]) => TUNNELS.includes(key));
    const annotations = Object.fromEntries(tunnels.map(([key, json]) => [key, ` ${json}`]));
    const patched = await ctx.kube.mergePatch(call, ref, { metadata: { resourceVersion, annotations } });
    if (patched.is !== 'conflict' || attempt === ATTEMPTS) return 'message' in patched ? patched.message : null;
  }
}
