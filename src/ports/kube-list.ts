import type { KubeKind, KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall, KubePage, KubeSelection } from './kube-api.ts';

/** The number of objects in a page, the same as in kubectl. A Node object has some 10 KiB, so a page stays far below the size limit of an answer. */
const PAGE = 500;
/**
 * The number of attempts to read a list whose `continue` token expires before the last page. If the token expires every time, the list is growing faster than
 * keelson can read it.
 */
const ATTEMPTS = 3;

export type KubeListed<T = KubeObject> = { is: 'ok'; objects: readonly T[] } | Exclude<KubePage, { is: 'ok' }>;

/**
 * Reads all objects of a kind, and keeps them in memory with all their fields. For kinds that can have very many objects, such as pods, use `listFacts`
 * instead.
 */
export function listAll(
  api: Pick<KubeApi, 'list'>,
  call: KubeCall,
  kind: KubeKind,
  selection: KubeSelection = {},
): Promise<KubeListed> {
  return listFacts(api, call, kind, selection, (object) => [object]);
}

/**
 * Reads all objects of a kind page by page, and keeps only what `factsOf` returns for each, so that a single page is in
 * memory at a time. Starts again when a page has expired. Each page has the timeout of a whole call.
 */
export async function listFacts<T>(
  api: Pick<KubeApi, 'list'>,
  call: KubeCall,
  kind: KubeKind,
  selection: KubeSelection,
  factsOf: (object: KubeObject) => readonly T[],
): Promise<KubeListed<T>> {
  async function once(): Promise<KubeListed<T>> {
    const objects: T[] = [];
    let next: string | null = null;
    do {
      const from = next === null ? {} : { continue: next };
      const page: KubePage = await api.list(call, kind, { ...selection, limit: PAGE, ...from });
      if (page.is !== 'ok') return page;
      for (const object of page.objects) objects.push(...factsOf(object));
      next = page.continue;
    } while (next !== null);
    return { is: 'ok', objects };
  }

  for (let attempt = 1; ; attempt++) {
    const listed = await once();
    if (listed.is !== 'expired' || attempt === ATTEMPTS) return listed;
  }
}
