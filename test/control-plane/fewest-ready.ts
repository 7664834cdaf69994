import { POD, type Pod, serves } from './objects.ts';
import { watch } from './requests.ts';
import type { Servers } from './servers.ts';

/**
 * Follows every change of every pod, so that no moment is missed. The returned function ends this, and returns the lowest
 * number of ready pods that each `app` has had.
 */
export async function watchFewestReady(servers: Servers, namespace?: string): Promise<() => Record<string, number>> {
  const ready = new Map<string, Set<string>>();
  const fewest: Record<string, number> = {};
  const { stop } = await watch<Pod>(servers, POD, namespace === undefined ? {} : { namespace }, (pod, isGone) => {
    const { uid = '', labels: { app = '' } = {} } = pod.metadata;
    const own = ready.get(app) ?? new Set();
    ready.set(app, own);
    if (serves(pod) && !isGone) own.add(uid);
    else if (own.delete(uid)) fewest[app] = Math.min(fewest[app] ?? own.size, own.size);
  });
  return () => {
    stop();
    return Object.fromEntries([...ready].map(([app, own]) => [app, fewest[app] ?? own.size]));
  };
}
