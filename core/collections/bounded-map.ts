/**
 * A Map and a Set that hold at most `max` entries. Writing a key makes it the newest entry, and the oldest entry is
 * evicted when the limit is exceeded. Reads do not affect the order.
 */
export class BoundedMap<K, V> extends Map<K, V> {
  readonly #evictor: Evictor<K>;

  constructor(max: number) {
    super();
    this.#evictor = new Evictor(max);
  }

  override set(key: K, value: V): this {
    this.#evictor.makeRoom(this, key);
    return super.set(key, value);
  }
}

export class BoundedSet<K> extends Set<K> {
  readonly #evictor: Evictor<K>;

  constructor(max: number) {
    super();
    this.#evictor = new Evictor(max);
  }

  override add(key: K): this {
    this.#evictor.makeRoom(this, key);
    return super.add(key);
  }
}

class Evictor<K> {
  readonly #max: number;
  /** Kept between evictions, because a new iterator would scan past all deleted entries. */
  #oldest: Iterator<K> | undefined;
  #writesSinceEviction = 0;

  constructor(max: number) {
    this.#max = max;
  }

  makeRoom(entries: Map<K, unknown> | Set<K>, key: K): void {
    entries.delete(key);
    if (entries.size >= this.#max && entries.size > 0) {
      this.#writesSinceEviction = 0;
      entries.delete((this.#oldest ??= entries.keys()).next().value as K);
    }
    // An iterator that does not advance keeps the collection's replaced tables alive.
    else if (++this.#writesSinceEviction > this.#max / 16) this.#oldest = undefined;
  }
}
