import { FIRST_WITH_LOCAL_SOCKET } from '../../../desired/kubernetes-versions.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { minorOf, parseVersion } from '../../../model/version.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import type { Change } from '../../lib/types.ts';

// Up to v1.33, kubeadm records the runtime's socket in an annotation of the Node, in a late phase of `init` and `join`. The
// annotation is missing if that phase has failed, or if the Node was deleted and has registered again. `kubeadm upgrade`
// then refuses the node.

export const SOCKET_ANNOTATION = 'kubeadm.alpha.kubernetes.io/cri-socket';

/** Returns a change when the Node of an older kubelet lacks kubeadm's CRI socket annotation. */
export function socketAnnotationChanges(view: View, on: HostId): readonly Change[] {
  const { name } = desiredNode(view, on);
  const node = liveNodeNamed(view, name);
  if (node === undefined || node.annotations[SOCKET_ANNOTATION] !== undefined) return [];
  const isOld = parseVersion(node.kubeletVersion) !== null && minorOf(node.kubeletVersion) < FIRST_WITH_LOCAL_SOCKET;
  return isOld ? [{ summary: `annotate Node ${name} with ${SOCKET_ANNOTATION}, which kubeadm needs` }] : [];
}

/** Adds kubeadm's CRI socket annotation to the Node if {@link socketAnnotationChanges} says that the Node needs it. */
export async function completeSocketAnnotation(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (socketAnnotationChanges(view, on).length > 0) await annotateSocket(ctx, view, on);
}

/** Adds kubeadm's CRI socket annotation to the Node, if the annotation is missing. */
export async function annotateSocket(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { name } = desiredNode(view, on);
  const [cluster, node] = [liveCluster(view), liveNodeNamed(view, name)];
  if (cluster === null || node === undefined || node.annotations[SOCKET_ANNOTATION] !== undefined) return;
  const patched = await ctx.kube.mergePatch(
    { on: cluster.through, signal: ctx.signal },
    { apiVersion: 'v1', kind: 'Node', name },
    { metadata: { annotations: { [SOCKET_ANNOTATION]: view.desired.criSocket } } },
  );
  if (patched.is === 'ok') return;
  const why = patched.is === 'absent' ? 'it is gone' : patched.message;
  throw new KeelsonError('kube.refused', `the API server refused to annotate Node ${name}: ${why}`, { host: on });
}
