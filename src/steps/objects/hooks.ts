import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { skippedHook } from '../../desired/hooks.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import type { Change } from '../lib/types.ts';
import { titleOf } from './manifest-changes.ts';

/**
 * Returns the Jobs and pods that an older version of keelson created from Helm or Argo CD hooks. The current version skips those hooks. Callers delete these
 * objects before they apply the manifests, because a pending hook could still run.
 */
export function startedHooks(view: View, listed: readonly KubeManifest[]): readonly KubeObject[] {
  return listed.flatMap(({ object }) => liveCluster(view)?.hooks?.get(keyOf(object)) ?? []);
}

/**
 * Returns `changes` with a line for each Helm or Argo CD hook in `listed` that keelson skips. If an older keelson has started the hook, the line says "delete".
 * Otherwise it says "skip". A "skip" line changes nothing, so it is added only if `changes` is not empty.
 */
export function withHooks(view: View, listed: readonly KubeManifest[], changes: readonly Change[]): readonly Change[] {
  const [deleted, skipped]: [Change[], Change[]] = [[], []];
  for (const { object, where } of listed) {
    const events = skippedHook(object);
    if (events === null) continue;
    const hook = `${titleOf(object)} of ${where}: it is a ${events} hook`;
    if (liveCluster(view)?.hooks?.has(keyOf(object)) !== true) skipped.push({ summary: `skip ${hook}` });
    else deleted.push({ summary: `delete ${hook}, which an earlier keelson has started` });
  }
  return [...deleted, ...changes, ...(changes.length === 0 ? [] : skipped)];
}
