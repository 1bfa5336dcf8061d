/**
 * A Map and a Set that hold at most `max` entries. Writing a key makes it the newest entry, and the oldest entry is
 * evicted when the limit is exceeded. Reads do not affect the order. Eviction may have to scan past previously deleted
 * entries, so avoid these classes on paths that insert a new key for every message.
 */
export class BoundedMap<K, V> extends Map<K, V> {
  readonly #max: number;

  constructor(max: number) {
    super();
    this.#max = max;
  }

  override set(key: K, value: V): this {
    makeRoom(this, key, this.#max);
    return super.set(key, value);
  }
}

export class BoundedSet<K> extends Set<K> {
  readonly #max: number;

  constructor(max: number) {
    super();
    this.#max = max;
  }

  override add(key: K): this {
    makeRoom(this, key, this.#max);
    return super.add(key);
  }
}

function makeRoom<K>(entries: Map<K, unknown> | Set<K>, key: K, max: number): void {
  entries.delete(key);
  if (entries.size >= max) entries.delete(entries.keys().next().value as K);
}
