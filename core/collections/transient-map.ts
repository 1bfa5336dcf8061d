/**
 * A Map for short-lived entries. When a V8 Map grows or shrinks, it allocates a new table that the old table points to.
 * Once an old table is promoted to the old generation, every value stored in later tables stays in memory until the
 * next full GC, even after it is removed. This Map therefore holds only numbers, and the values are stored in an array.
 * With a plain Map, each page request left 10 KB of garbage, causing 8 ms pauses six times per second.
 */
export class TransientMap<K extends number | string, V> {
  readonly #indexes = new Map<K, number>();
  readonly #values: (V | undefined)[] = [];
  readonly #free: number[] = [];

  get size(): number {
    return this.#indexes.size;
  }

  get(key: K): V | undefined {
    const place = this.#indexes.get(key);
    return place === undefined ? undefined : this.#values[place];
  }

  set(key: K, value: V): void {
    let place = this.#indexes.get(key);
    if (place === undefined) {
      place = this.#free.pop() ?? this.#values.length;
      this.#indexes.set(key, place);
    }
    this.#values[place] = value;
  }

  delete(key: K): void {
    const place = this.#indexes.get(key);
    if (place === undefined) return;
    this.#indexes.delete(key);
    this.#values[place] = undefined;
    this.#free.push(place);
  }

  clear(): void {
    for (const key of [...this.#indexes.keys()]) this.delete(key);
  }

  /** Yields values in key insertion order. Entries removed during iteration are skipped. */
  *values(): Generator<V> {
    for (const place of this.#indexes.values()) yield this.#values[place] as V;
  }
}
