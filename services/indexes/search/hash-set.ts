/** A reusable set of token hashes. The hashes are keyed and uniform, so their low bits select a slot directly. */
const CAPACITY = 4_096;

export class HashSet {
  #values = new Int32Array(CAPACITY);
  /** Each slot holds a hash, or 0 if it is free. */
  #slots = new Int32Array(2 * CAPACITY);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Valid until the set changes. */
  get values(): Int32Array {
    return this.#values.subarray(0, this.#size);
  }

  add(hash: number): void {
    // Most hashes are duplicates. This check is small enough for V8 to inline.
    if (hash === 0 || this.#slots[hash & (this.#slots.length - 1)] !== hash) this.#insert(hash);
  }

  #insert(hash: number): void {
    if (hash === 0 && this.values.includes(0)) return;
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = hash & mask;
    for (; slots[slot] !== 0; slot = (slot + 1) & mask) if (slots[slot] === hash) return;
    this.#values[this.#size++] = hash;
    slots[slot] = hash;
    if (this.#size < this.#values.length) return;
    const { values } = this;
    this.#allocate(2 * values.length);
    for (const value of values) this.add(value);
  }

  clear(): void {
    if (this.#values.length > CAPACITY) this.#allocate(CAPACITY);
    else if (this.#size > 0) this.#slots.fill(0);
    this.#size = 0;
  }

  #allocate(capacity: number): void {
    this.#values = new Int32Array(capacity);
    this.#slots = new Int32Array(2 * capacity);
    this.#size = 0;
  }
}
