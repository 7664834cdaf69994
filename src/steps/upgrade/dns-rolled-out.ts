import { podTroubles } from '../../diagnosis/pod-trouble.ts';
import { DNS } from '../../facts/kube-dns.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { rolloutOf } from '../lib/rollout.ts';
import { waitUntil } from '../lib/wait.ts';

/** How long to wait for the rollout of CoreDNS. A slow machine may have to pull a new image. */
const ROLLED_MS = 180_000;
/**
 * The pause after the rollout, in which each kube-proxy learns about the new CoreDNS pods. DNS keeps working during the pause, because an old pod still answers
 * for 5 s after it was told to stop.
 */
const LEARNED_MS = 2_000;

/**
 * Waits until all CoreDNS pods have been replaced, so that kube-proxy is not replaced at the same time. kube-proxy must be running to remove stopped pods from
 * the DNS Service. Otherwise DNS queries would go to stopped pods for some seconds.
 *
 * A timeout alone does not fail the upgrade, because the user may have configured more replicas than the cluster can schedule. The upgrade fails only if no new
 * pod is ready, or if fewer pods are available than in `before`, the earlier state of the Deployment.
 */
export async function dnsRolledOut(ctx: StepContext, view: View, call: KubeCall, before: KubeObject): Promise<void> {
  let last = before;
  ctx.note('waiting for the new CoreDNS');
  const late = await waitUntil(ctx, { withinMs: ROLLED_MS, everyMs: 500, mayStop: true }, async () => {
    const got = await ctx.kube.get(call, DNS);
    if (got.is === 'absent') return null;
    if (got.is !== 'ok') return 'the API server does not report the state of CoreDNS';
    last = got.object;
    return missingIn(last);
  });
  if (late !== null) {
    const { wanted, available, ready } = rolloutOf(last);
    // The test `ready === 0` (no new pod is ready) is needed when the user repeats a failed upgrade. The rollout had already stalled when this run read the
    // Deployment (`before`), so comparing the numbers of available pods would show no drop.
    if (available < wanted && (ready === 0 || available < rolloutOf(before).available))
      throw await stalled(ctx, view, call, late);
    ctx.note(`CoreDNS is not complete yet: ${late}`, 'important');
  }
  await ctx.clock.sleep(LEARNED_MS, ctx.idle);
}

function missingIn(deployment: KubeObject): string | null {
  const { begun, wanted, ready, old } = rolloutOf(deployment);
  if (!begun) return 'its pods are not replaced yet';
  return ready >= wanted && old === 0 ? null : `${ready} of ${wanted} new pods are ready`;
}

async function stalled(ctx: StepContext, view: View, call: KubeCall, late: string): Promise<KeelsonError> {
  const troubles = await podTroubles(ctx, view.desired, call.on, 'all');
  const trouble = troubles.find(({ pod }) => pod.startsWith('kube-system/coredns-'));
  const message = `the new CoreDNS does not come up: ${late}${trouble === undefined ? '' : `; ${trouble.why}`}`;
  return new KeelsonError('kube.component-down', message, { action: trouble?.action });
}
