/** An LRU cache for values that are expensive to create. */
export class LruCache<T> {
  readonly #max: number;
  readonly #entries = new Map<string, T>();

  constructor(max: number) {
    this.#max = max;
  }

  of(name: string, make: () => T): T {
    const held = this.#entries.get(name) ?? make();
    // Reinsert to mark the entry as most recently used.
    this.#entries.delete(name);
    this.#entries.set(name, held);
    const [oldest] = this.#entries.keys();
    if (this.#entries.size > this.#max && oldest !== undefined) this.#entries.delete(oldest);
    return held;
  }
}
