import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { APPLIED, vanishes } from '../../desired/network.ts';
import { keyOf, refOf } from '../../facts/kube-refs.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApplied, KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitUntil } from '../lib/wait.ts';
import { type ApplyOptions, applyManifests } from './apply-manifests.ts';

/** How long to wait until the API server serves the kinds that manifests define. */
const ESTABLISH_MS = 30_000;
/** How long to wait for a webhook or an operator that was just applied. Its image has to be pulled first. */
export const START_MS = 300_000;

/**
 * Returns the manifests whose current content has not been applied to the cluster.
 *
 * A Job with `ttlSecondsAfterFinished` is deleted after it has finished, so its absence proves nothing. keelson therefore includes such Jobs in the digest
 * annotation of the last manifest. If that manifest was applied, the missing Jobs count as applied too.
 */
export function unapplied(
  manifests: readonly KubeManifest[],
  applied: ReadonlyMap<string, string> | undefined,
): readonly KubeManifest[] {
  const all = manifests.filter(({ object }) => applied?.get(keyOf(object)) !== object.metadata.annotations?.[APPLIED]);
  const last = manifests.at(-1);
  if (last !== undefined && all.includes(last)) return all;
  return all.filter(({ object }) => !vanishes(object) || applied?.has(keyOf(object)) === true);
}

export function titleOf({ kind, metadata }: KubeObject): string {
  return `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`;
}

/** Whether the object keeps pods running. */
export function isWorkload({ apiVersion, kind }: KubeObject): boolean {
  return apiVersion === 'apps/v1' && ['DaemonSet', 'Deployment', 'ReplicaSet', 'StatefulSet'].includes(kind);
}

/**
 * Applies manifests, and takes their fields over from other field managers. `earlier` lists the manifests that the step has just applied. If either list has a
 * workload, a failed apply may be retried, because an operator or a webhook may still be starting. Rejects with `kube.refused`.
 */
export async function mustApply(
  ctx: StepContext,
  call: KubeCall,
  manifests: readonly KubeManifest[],
  earlier: readonly KubeManifest[] = [],
): Promise<void> {
  const retry: ApplyOptions['retry'] = async (first, again, objects) => {
    const isStarting = objects.some(isWorkload) || earlier.some(({ object }) => isWorkload(object));
    return isStarting && awaitsProgram(first) ? whenStarted(ctx, first, again) : first;
  };
  const applied = await applyManifests(ctx.kube, call, manifests, {
    clock: ctx.clock,
    establishMs: ESTABLISH_MS * (ctx.patience ?? 1),
    force: true,
    retry,
  });
  if (applied.is === 'ok') return;
  const { where, object } = applied.manifest;
  const why = applied.is === 'late' ? `serve it: ${applied.state}` : `take it: ${applied.answer.message}`;
  const message = `${where}: ${titleOf(object)}: the API server of ${call.on} does not ${why}`;
  const action = applied.is === 'not-applied' && where.includes(':') ? adviceFor(applied.answer, where) : undefined;
  throw new KeelsonError('kube.refused', message, { host: call.on, ...(action === undefined ? {} : { action }) });
}

/**
 * Whether the API server may accept a rejected object later, once new pods have started. An unknown kind may still be defined by an operator. A 5xx error may
 * come from a webhook that is not running yet.
 */
function awaitsProgram(answer: KubeApplied): boolean {
  return answer.is === 'unknown-kind' || (answer.is === 'refused' && answer.status >= 500);
}

/**
 * Resends a manifest while the API server does not know its kind or answers with a 5xx error. An operator that is still starting may soon define the kind, and
 * a 5xx error may come from a webhook that is still starting. Returns the last answer.
 */
async function whenStarted(
  ctx: StepContext,
  first: KubeApplied,
  again: () => Promise<KubeApplied>,
): Promise<KubeApplied> {
  let answer = first;
  await waitUntil(ctx, { withinMs: START_MS, everyMs: 2000, mayStop: true, tells: true }, async () => {
    answer = await again();
    return answer.is !== 'ok' && awaitsProgram(answer) ? `waiting for the new pods: ${answer.message}` : null;
  });
  return answer;
}

function adviceFor(answer: Exclude<KubeApplied, { is: 'ok' }>, where: string): string | undefined {
  if (answer.is === 'unknown-kind')
    return `If an operator defines this kind, check that its pods run. Otherwise correct ${where}. Then run keelson apply again.`;
  return answer.is === 'refused' && answer.status >= 429 ? undefined : `Correct ${where}, and run keelson apply again.`;
}

/** Deletes objects in their order, unless they were created again meanwhile. Rejects with `kube.refused`. */
export async function mustRemove(ctx: StepContext, call: KubeCall, objects: readonly KubeObject[]): Promise<void> {
  for (const object of objects) {
    const { uid } = object.metadata;
    const removed = await ctx.kube.remove(call, refOf(object), uid === undefined ? {} : { uid });
    if (removed.is !== 'ok' && removed.is !== 'absent')
      throw new KeelsonError('kube.refused', `${keyOf(object)} is not removed: ${removed.message}`, { host: call.on });
  }
}
