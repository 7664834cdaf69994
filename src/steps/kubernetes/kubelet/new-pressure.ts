import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import { joinWords } from '../../../model/text.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { addedPressures } from '../../drain/added-pressures.ts';
import { liveNode } from '../../drain/displaced-pods.ts';
import { previousFiles, rollBack } from '../../lib/service.ts';
import { waitUntil } from '../../lib/wait.ts';
import { kubeletUnit } from './restart-kubelet.ts';

/** A kubelet compares its thresholds every 10 s, and reports its conditions as often. */
const REPORTED_MS = 20_000;

/** Watches a node whose kubelet has started with new eviction thresholds. If it reports a new pressure, puts back the files in `written`, and rejects. */
export async function rollBackAtPressure(
  ctx: StepContext,
  view: View,
  on: HostId,
  written: readonly FileSpec[],
): Promise<void> {
  if (liveNode(view, on) === undefined) return;
  let added: readonly string[] = [];
  await waitUntil(ctx, { withinMs: REPORTED_MS, everyMs: 1_000, mayStop: false, tells: true }, async () => {
    added = await addedPressures(ctx, view, on);
    return added.length > 0 ? null : 'watching whether the new eviction thresholds put the node under pressure';
  });
  if (added.length === 0) return;
  const after = await rollBack(ctx, view, kubeletUnit, previousFiles(view, on, written));
  const message = `the kubelet on ${on} evicts pods with its new thresholds: ${joinWords(added)}. ${after}`;
  const action = `Lower the thresholds in the kubelet’s settings, or free that resource on ${on}. Then run keelson apply again.`;
  throw new KeelsonError('kubelet.ends', message, { host: on, action });
}
