import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { KubeObject } from '../model/kube-object.ts';

/**
 * The annotations that make an object a hook, each with the hook events that keelson skips. `helm template` prints all hooks of a chart, including the Job
 * that uninstalls the chart. https://helm.sh/docs/topics/charts_hooks/
 */
const NOT_AT_INSTALL: Readonly<Record<string, RegExp>> = {
  'helm.sh/hook': /^(?:(?:pre|post)-(?:delete|rollback)|test(?:-success|-failure)?)$/i,
  'argocd.argoproj.io/hook': /^(?:PreDelete|PostDelete|SyncFail)$/,
};

/**
 * If the object is a Helm or Argo CD hook that runs only on deletion, rollback or test, returns the events in its annotation, such as `pre-delete`. Returns
 * null for any other object.
 */
export function skippedHook({ metadata }: KubeObject): string | null {
  for (const [annotation, pattern] of Object.entries(NOT_AT_INSTALL)) {
    const events = metadata.annotations?.[annotation]?.split(',').map((event) => event.trim());
    if (events?.every((event) => pattern.test(event)) === true) return events.join(', ');
  }
  return null;
}

export function withoutHooks(manifests: readonly KubeManifest[]): readonly KubeManifest[] {
  return manifests.filter(({ object }) => skippedHook(object) === null);
}

/** Returns the Helm and Argo CD hooks that keelson skips, but only the Jobs and Pods. These would run if they were applied. */
export function hooksThatRun(manifests: readonly KubeManifest[]): readonly KubeManifest[] {
  return manifests.filter(({ object }) => ['Job', 'Pod'].includes(object.kind) && skippedHook(object) !== null);
}
