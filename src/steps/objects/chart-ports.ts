import { identityOf } from '../../config/fields/kube-manifests.ts';
import { afterUpgrade, confusedPorts, withPortsOf } from '../../facts/helm-merge.ts';
import { refOf } from '../../facts/kube-refs.ts';
import type { ReleasePreview } from '../../facts/release-preview.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { joinWords } from '../../model/text.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitUntil } from '../lib/wait.ts';
import { titleOf } from './manifest-changes.ts';

/** No later plan shows wrong ports, so the correction outlasts conflicts and a short outage of the API server. */
const CORRECTION = { withinMs: 60_000, everyMs: { from: 100, to: 5000 }, mayStop: false };

/** Gives objects the planned ports where helm confuses TCP and UDP. If helm has failed, only the objects whose ports it has changed are corrected. */
export async function correctPorts(
  ctx: StepContext,
  call: KubeCall,
  preview: ReleasePreview | undefined,
  hasSucceeded: boolean,
): Promise<void> {
  const correct = async (live: KubeObject, planned: KubeObject): Promise<string | null> => {
    const got = await ctx.kube.get(call, refOf(live));
    if (got.is !== 'ok') return got.is === 'absent' ? null : got.message;
    const { object } = got;
    if (!hasSucceeded && canonicalJson(withPortsOf(object, live)) === canonicalJson(object)) return null;
    const { resourceVersion } = object.metadata;
    const patch = { metadata: { resourceVersion }, spec: withPortsOf(object, planned).spec };
    const patched = await ctx.kube.mergePatch(call, refOf(live), patch);
    return patched.is === 'ok' || patched.is === 'absent' ? null : patched.message;
  };
  const { changes = [], deployed } = preview ?? {};
  const failures: string[] = [];
  for (const { sent, live } of changes) {
    const before = deployed?.manifests.find(({ object }) => identityOf(object) === identityOf(sent))?.object ?? {};
    const ports = live === null ? [] : confusedPorts(live, before, sent);
    if (live === null || ports.length === 0) continue;
    const why = await waitUntil(ctx, CORRECTION, () =>
      correct(live, afterUpgrade(live, before, sent)).catch((error: unknown) => asKeelsonError(error).message),
    );
    if (why !== null) failures.push(`port ${joinWords(ports)} of ${titleOf(sent)}: ${why}`);
  }
  if (failures.length > 0)
    throw new KeelsonError(
      'kube.chart',
      `helm confuses TCP and UDP, and keelson cannot correct ${failures.join('; ')}`,
      {
        action: 'Compare these ports with those of helm get manifest, and correct them with kubectl edit.',
      },
    );
}
