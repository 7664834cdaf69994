import type { KubeApi, KubeCall } from '../ports/kube-api.ts';

/** A cluster is large if one of its lists has so many objects. In a smaller one, a caller reads faster than it waits for another caller. */
const LONG = 50;

interface Reading {
  signal: AbortSignal;
  answer: Promise<unknown>;
  /** The reading that begins when this one has ended. */
  next?: Promise<unknown>;
}

/**
 * Returns an API whose callers share their readings in a large cluster. Many steps run at once there, and each reads all Nodes and some thirty other objects.
 * Callers that ask during a reading share the next one, so no answer is older than its question.
 */
export function sharingReads(kube: KubeApi): KubeApi {
  let isLarge = false;
  const readings = new Map<string, Reading>();

  /** `isFixed` says that the answer is the same whenever it is read. */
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
      // A further page belongs to the moment of the first page.
      const page = await share(call, [kind, query], () => kube.list(call, kind, query), query.continue !== undefined);
      isLarge ||= page.is === 'ok' && page.objects.length >= LONG;
      return page;
    },
  };
}
