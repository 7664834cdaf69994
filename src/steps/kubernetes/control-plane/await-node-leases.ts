import type { View } from '../../../facts/types.ts';
import { isMap } from '../../../model/fields.ts';
import type { HostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { componentProblem } from '../../../state/control-plane/component-health.ts';
import { machineFacts } from '../../../state/nodes/reboot.ts';
import { waitUntil } from '../../lib/wait.ts';

const LEASE = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease' };
/**
 * The age at which a kubelet's Lease counts as overdue, just above the renewal interval of 10 s. It is also the longest wait for a renewal: after a failed
 * renewal, a kubelet tries again within 7 s.
 */
const LATE_MS = 12_000;
/** The node controller marks a node and its pods as not ready after this time without a renewal. */
const LOST_MS = 50_000;

/**
 * Waits until kubelets have renewed their overdue Leases. This is called before keelson stops the cluster's only API server. A rotation of keys restarts that
 * server several times within a minute. Without this wait, all nodes would become NotReady, and Services would lose their endpoints.
 */
export async function awaitNodeLeases(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (view.desired.controlPlanes.size > 1 || componentProblem(view, on, 'kube-apiserver') !== null) return;
  const now = ctx.clock.now().getTime() + (machineFacts(view, on)?.clockSkewMs ?? 0);
  const query = { namespace: 'kube-node-lease', limit: 5_000 };
  // If this wait times out, the API server is restarted anyway. A kubelet may need that restart before it can renew its Lease again.
  await waitUntil(ctx, { withinMs: LATE_MS, everyMs: 500, mayStop: false, tells: true }, async () => {
    const page = await ctx.kube.list({ on, signal: ctx.signal }, LEASE, query).catch(() => null);
    const ages = (page?.is === 'ok' ? page.objects : []).map(
      ({ spec }) => now - Date.parse(String(isMap(spec) ? spec.renewTime : '')),
    );
    return ages.some((age) => age > LATE_MS && age < LOST_MS) ? 'waiting for the kubelets to report' : null;
  });
}
