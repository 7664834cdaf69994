import type { KubeApi, KubeCall } from '../ports/kube-api.ts';

/**
 * A cluster counts as large once the Kubernetes API lists at least this many objects in one response. Only in a large cluster do identical reads share one
 * request. In a small cluster, sending a separate request is faster than waiting for a shared one.
 */
const LONG = 50;

interface Reading {
  signal: AbortSignal;
  answer: Promise<unknown>;
  /** The same request, queued to be sent again when this one has ended. */
  next?: Promise<unknown>;
}

/**
 * Wraps `kube` so that identical reads share one request in a large cluster. Many steps run at once there, and each reads all Nodes and some thirty other
 * objects.
 * If the same request is already in flight, its response may be outdated for a new caller. New callers therefore wait for it to end, and then share a fresh
 * request.
 */
export function sharingReads(kube: KubeApi): KubeApi {
  let isLarge = false;
  const readings = new Map<string, Reading>();

  /** Calls `read`, or shares an identical request. Set `isFixed` if the response cannot change: a request in flight is then shared at once. */
  function share<T>(call: KubeCall, question: readonly unknown[], read: () => Promise<T>, isFixed = false): Promise<T> {
    if (!isLarge) return read();
    const key = JSON.stringify([call.on, ...question]);
    const running = readings.get(key);
    if (running?.signal === call.signal) {
      if (isFixed) return running.answer as Promise<T>;
      const again = () => share(call, question, read);
      running.next ??= running.answer.then(again, again);
      return running.next as Promise<T>;
    }
    const answer = read().finally(() => readings.get(key)?.answer === answer && readings.delete(key));
    readings.set(key, { signal: call.signal, answer });
    return answer;
  }

  return {
    ...kube,
    get: (call, ref) => share(call, ['get', ref], () => kube.get(call, ref)),
    readyz: (call) => share(call, ['readyz'], () => kube.readyz(call)),
    version: (call) => share(call, ['version'], () => kube.version(call)),
    list: async (call, kind, query) => {
      // A page requested with `continue` comes from the same snapshot as the first page. So the caller can use the answer to an identical request in flight,
      // and needs no fresh request.
      const page = await share(call, [kind, query], () => kube.list(call, kind, query), query.continue !== undefined);
      isLarge ||= page.is === 'ok' && page.objects.length >= LONG;
      return page;
    },
  };
}
