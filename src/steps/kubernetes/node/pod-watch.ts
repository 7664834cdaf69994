import type { Desired } from '../../../desired/types.ts';
import { type PodTrouble, podTroubles } from '../../../diagnosis/pod-trouble.ts';
import type { HostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';

/** Some problems of a system pod will probably not resolve themselves. A step stops waiting once such problems have lasted this long. */
const LASTING_MS = 90_000;
/** How long a pod may take to start before its problems are examined. */
const PATIENCE_MS = 15_000;
const LOOK_MS = 10_000;

interface Seen {
  troubles: readonly PodTrouble[];
  /** Whether the step can stop waiting, because the problem will not resolve itself. */
  hopeless: boolean;
}

/**
 * Returns a function that checks the system pods on the given nodes. A step calls it repeatedly while it waits for these nodes. The function returns null when
 * the next check is not due yet. `through` is the machine whose API server is queried; undefined while no API server answers.
 */
export function watchPods(
  ctx: StepContext,
  desired: Desired,
): (through: HostId | undefined, nodes: readonly string[]) => Promise<Seen | null> {
  let next = ctx.clock.monotonicMs() + PATIENCE_MS;
  let lastingSince: number | null = null;
  let looked = false;
  let renewed = false;
  return async (through, nodes) => {
    const early = ctx.clock.monotonicMs() < next;
    if (early && (looked || through === undefined)) return null;
    looked = true;
    const troubles = through === undefined ? [] : await podTroubles(ctx, desired, through, nodes);
    const now = ctx.clock.monotonicMs();
    // `renew` deletes failing pods, so that they are recreated. Each check calls it until one call has deleted a pod. The first check alone is not enough,
    // because a crash-looping container may look healthy at that moment.
    if (through !== undefined && !renewed) {
      renewed = await renew(ctx, through, troubles);
      if (renewed) next = now + PATIENCE_MS;
      if (renewed || early) return null;
    }
    next = now + LOOK_MS;
    lastingSince = troubles.some(({ lasting }) => lasting) ? (lastingSince ?? now) : null;
    const tooLong = lastingSince !== null && now >= lastingSince + LASTING_MS * (ctx.patience ?? 1);
    return { troubles, hopeless: tooLong || troubles.some(({ certain }) => certain) };
  };
}

/**
 * Deletes failing pods, so that their controllers create new ones at once. The kubelet's back-off would delay the next restart or image pull by up to 5
 * minutes, although the cause may already be fixed. A new pod also has the current settings, and none of the old pod's errors. Returns whether a pod was
 * deleted.
 */
async function renew(ctx: StepContext, through: HostId, troubles: readonly PodTrouble[]): Promise<boolean> {
  let any = false;
  for (const { pod, uid, lasting, certain, owned } of troubles) {
    if (!(lasting || certain) || !owned) continue;
    const [namespace = '', name = ''] = pod.split('/');
    const call = { on: through, signal: ctx.signal };
    const removed = await ctx.kube.remove(call, { apiVersion: 'v1', kind: 'Pod', namespace, name }, { uid });
    if (removed.is !== 'ok') continue;
    any = true;
    ctx.note(`the pod ${pod} did not come up before, and is created again`, 'important');
  }
  return any;
}
