import { identityOf } from '../../config/fields/kube-manifests.ts';
import type { HelmRelease } from '../../desired/charts.ts';
import { afterUpgrade, confusedPorts, portsByOwner, withPorts } from '../../facts/helm-merge.ts';
import { refOf } from '../../facts/kube-refs.ts';
import type { ReleaseFact } from '../../facts/kube-releases.ts';
import { correctionsRecord, type PortCorrection } from '../../facts/port-corrections.ts';
import type { ReleasePreview } from '../../facts/release-preview.ts';
import { advise, run } from '../../model/advice.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { joinWords } from '../../model/text.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitUntil } from '../lib/wait.ts';
import { mustApply, mustRemove, titleOf } from './manifest-changes.ts';

/** A port may be closed meanwhile, so the correction outlasts conflicts and a short outage of the API server. */
const CORRECTION = { withinMs: 60_000, everyMs: { from: 100, to: 5000 }, mayStop: false };

/** Returns the corrections that will be needed after helm, and records them in the cluster. `revision` is the one that helm will make. */
export async function recordCorrections(
  ctx: StepContext,
  call: KubeCall,
  { id, entry }: HelmRelease,
  preview: ReleasePreview | undefined,
  revision: number,
): Promise<readonly PortCorrection[]> {
  const { changes = [], deployed } = preview ?? {};
  const objects = changes.flatMap(({ sent, live }): PortCorrection[] => {
    const old = deployed?.manifests.find(({ object }) => identityOf(object) === identityOf(sent))?.object ?? {};
    const numbers = live === null ? [] : confusedPorts(live, old, sent);
    if (live === null || numbers.length === 0) return [];
    const { apiVersion, kind, ...metadata } = refOf(live);
    const [before, planned] = [portsByOwner(live), portsByOwner(afterUpgrade(live, old, sent))];
    return [{ object: { apiVersion, kind, metadata }, numbers, before, planned }];
  });
  if (objects.length > 0)
    await mustApply(ctx, call, [{ object: correctionsRecord(entry, { revision, objects }), where: id }]);
  return objects;
}

/** Returns the corrections that an interrupted run has left. They are void if helm never began their revision, or if somebody has made another since. */
export function leftCorrections(fact: ReleaseFact | undefined): readonly PortCorrection[] {
  const [last, left] = [fact?.revisions.at(-1), fact?.corrections];
  const isTheirs = last?.digest !== undefined && last.number === left?.revision;
  return isTheirs && fact?.preview?.takenOver === undefined ? left.objects : [];
}

export function portsNamed({ numbers, object }: PortCorrection): string {
  return `port ${joinWords(numbers)} of ${titleOf(object)}`;
}

/**
 * Gives objects the planned ports where helm confuses TCP and UDP, and then deletes the record. If helm has failed, only the objects whose ports it has changed
 * are corrected.
 */
export async function correctPorts(
  ctx: StepContext,
  call: KubeCall,
  { entry }: HelmRelease,
  corrections: readonly PortCorrection[],
  hasSucceeded: boolean,
): Promise<void> {
  const correct = async ({ object: named, before, planned }: PortCorrection): Promise<string | null> => {
    const got = await ctx.kube.get(call, refOf(named));
    if (got.is !== 'ok') return got.is === 'absent' ? null : got.message;
    const { object } = got;
    if (!hasSucceeded && canonicalJson(withPorts(object, before)) === canonicalJson(object)) return null;
    const { resourceVersion } = object.metadata;
    const patch = { metadata: { resourceVersion }, spec: withPorts(object, planned).spec };
    const patched = await ctx.kube.mergePatch(call, refOf(named), patch);
    return patched.is === 'ok' || patched.is === 'absent' ? null : patched.message;
  };
  const failures: string[] = [];
  for (const one of corrections) {
    const why = await waitUntil(ctx, CORRECTION, () =>
      correct(one).catch((error: unknown) => asKeelsonError(error).message),
    );
    if (why !== null) failures.push(`${portsNamed(one)}: ${why}`);
  }
  const record = correctionsRecord(entry);
  if (failures.length > 0)
    throw new KeelsonError(
      'kube.chart',
      `helm confuses TCP and UDP, and keelson cannot correct ${failures.join('; ')}`,
      advise`Fix that cause, and ${run('apply')}. Or set the ports of helm get manifest with kubectl edit, and delete the ${titleOf(record)}.`,
    );
  await mustRemove(ctx, call, [record]);
}
