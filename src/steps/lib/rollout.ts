import type { KubeObject } from '../../model/kube-object.ts';
import type { WorkloadShape } from '../../model/kube-shapes.ts';
import type { KubeCall, KubeRef } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';

/** How long a rollout may go without progress. The timer restarts whenever fewer pods remain to be rolled out. */
export const ROLLED_MS = 300_000;
const POLL_MS = 1_000;

/** Waits until all pods of a workload are up to date and run. Returns false when the rollout no longer makes progress. */
export async function rollsOut(ctx: StepContext, call: KubeCall, ref: KubeRef): Promise<boolean> {
  const { clock, patience = 1 } = ctx;
  ctx.note(`waiting for the pods of ${ref.kind} ${ref.namespace}/${ref.name}`);
  let [end, least] = [clock.monotonicMs() + ROLLED_MS * patience, Number.POSITIVE_INFINITY];
  for (;;) {
    const got = await ctx.kube.get(call, ref);
    const pending = got.is === 'ok' ? pendingIn(got.object) : Number.POSITIVE_INFINITY;
    if (pending <= 0) return true;
    if (pending < least) [least, end] = [pending, clock.monotonicMs() + ROLLED_MS * patience];
    if (clock.monotonicMs() >= end) return false;
    await clock.sleep(POLL_MS, ctx.idle);
  }
}

/**
 * Returns the progress of a rollout. `begun` says whether the controller has seen the latest spec. `ready` counts only the new pods that are certainly
 * available: the status does not say which pods are unavailable, so all of these are taken to be new.
 */
export function rolloutOf(workload: KubeObject) {
  const { metadata, spec, status = {} } = workload as WorkloadShape;
  const all = status.desiredNumberScheduled ?? status.replicas ?? 0;
  const updated = status.updatedNumberScheduled ?? status.updatedReplicas ?? 0;
  const available = status.numberAvailable ?? status.availableReplicas ?? 0;
  const old = all - updated;
  const wanted = status.desiredNumberScheduled ?? spec?.replicas ?? 1;
  const begun = (status.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  return { begun, all, wanted, available, old, ready: Math.max(0, Math.min(updated, available - old)) };
}

/** Returns how many pods a rollout still waits for: those that are not updated yet, plus those that are unavailable. */
function pendingIn(object: KubeObject): number {
  const { kind, spec, status = {} } = object as KubeObject & WorkloadShape;
  // The strategy `OnDelete` starts no rollout, so there is nothing to wait for. The user has to delete these pods.
  if (spec?.updateStrategy?.type === 'OnDelete') return 0;
  const { begun, old } = rolloutOf(object);
  if (!begun) return Number.POSITIVE_INFINITY;
  if (kind === 'StatefulSet') return pendingInSet(object as WorkloadShape);
  return old + (status.numberUnavailable ?? status.unavailableReplicas ?? 0);
}

/**
 * Returns the number of pods that still need the update, plus the number that are not ready. Both counts start from `spec.replicas`, because a StatefulSet
 * creates its pods one by one and some may not exist yet. Pods with an ordinal below `partition` need no update.
 */
function pendingInSet({ spec: { replicas = 1, updateStrategy } = {}, status = {} }: WorkloadShape): number {
  const toUpdate = replicas - (updateStrategy?.rollingUpdate?.partition ?? 0) - (status.updatedReplicas ?? 0);
  return Math.max(0, toUpdate) + Math.max(0, replicas - (status.readyReplicas ?? 0));
}
