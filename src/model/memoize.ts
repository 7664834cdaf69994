/**
 * Caches the results of a pure function of one string. While keelson waits for a step to take effect, it evaluates the same facts repeatedly, and parsing a
 * certificate or manifest costs far more than a lookup. The cache is emptied when it has `limit` results.
 */
export function memoize<V>(make: (text: string) => V, limit = 1_000): (text: string) => V {
  const known = new Map<string, V>();
  return (text) => {
    const old = known.get(text);
    if (old !== undefined) return old;
    const made = make(text);
    if (known.size >= limit) known.clear();
    known.set(text, made);
    return made;
  };
}

/** Caches the results of a pure function of one object, for as long as that object exists. The object must never change. */
export function rememberedByIdentity<K extends object, V>(make: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>();
  return (key) => {
    const old = known.get(key);
    if (old !== undefined) return old;
    const made = make(key);
    known.set(key, made);
    return made;
  };
}
