/** A map that calls `onChange` at each write. */
export class WatchedMap<K, V> extends Map<K, V> {
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    super();
    this.#onChange = onChange;
  }

  override set(key: K, value: V): this {
    this.#onChange();
    return super.set(key, value);
  }

  override delete(key: K): boolean {
    this.#onChange();
    return super.delete(key);
  }

  override clear(): void {
    this.#onChange();
    super.clear();
  }

  /** Replaces all entries with those of another map. */
  fill(other: ReadonlyMap<K, V>): void {
    this.clear();
    for (const [key, value] of other) super.set(key, value);
  }
}
