import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { CONTROL_PLANE_LABEL } from '../../../state/control-plane/control-plane.ts';

const EXCLUDED_LABEL = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** Sets a control plane's labels, as kubeadm's phase mark-control-plane does. The taints are set with the node's other settings. */
export async function markControlPlane(ctx: StepContext, through: HostId, name: string): Promise<void> {
  const ref = { apiVersion: 'v1', kind: 'Node', name };
  const labels = { [CONTROL_PLANE_LABEL]: '', [EXCLUDED_LABEL]: '' };
  const patched = await ctx.kube.mergePatch({ on: through, signal: ctx.signal }, ref, { metadata: { labels } });
  if (patched.is === 'ok') return;
  const why = patched.is === 'absent' ? 'it is gone' : patched.message;
  throw new KeelsonError('kube.refused', `the API server refused to change the node ${name}: ${why}`, {
    host: through,
  });
}
