import type { KubeApi, KubePage } from '../ports/kube-api.ts';

/** A list of fewer objects is read faster than it is waited for. */
const LONG = 50;

interface Reading {
  signal: AbortSignal;
  page: Promise<KubePage>;
  /** The reading that begins when this one has ended. */
  next?: Promise<KubePage>;
}

/**
 * Returns an API whose callers share their readings of long lists. Each step reads all Nodes, and a large cluster runs many steps at once. Those who ask during a
 * reading share the next one, so nobody gets an answer that is older than the question.
 */
export function sharingLists(kube: KubeApi): KubeApi {
  const longKinds = new Set<string>();
  const readings = new Map<string, Reading>();
  const list: KubeApi['list'] = (call, kind, query) => {
    const key = JSON.stringify([call.on, kind, query]);
    const running = readings.get(key);
    if (running?.signal === call.signal && longKinds.has(kind.kind)) {
      // A further page belongs to the moment of the first page, whenever it is read.
      if (query.continue !== undefined) return running.page;
      const again = () => list(call, kind, query);
      running.next ??= running.page.then(again, again);
      return running.next;
    }
    const page = kube.list(call, kind, query).finally(() => readings.get(key)?.page === page && readings.delete(key));
    readings.set(key, { signal: call.signal, page });
    return page.then((read) => {
      if (read.is === 'ok' && read.objects.length >= LONG) longKinds.add(kind.kind);
      return read;
    });
  };
  return { ...kube, list };
}
