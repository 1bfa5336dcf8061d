/** Maps SHA-256 hashes to 32-bit numbers in 16 bytes per slot, outside the JavaScript heap. A Map needs ten times as much. */

/** Each slot holds the first 96 bits of a hash, and the value plus one. */
const WORDS = 4;
const LOAD_MAX = 0.8;

export class HashIndex {
  #slots = new Uint32Array(1024 * WORDS);
  #count = 0;

  get size(): number {
    return this.#count;
  }

  /** `hash` is hex-encoded. */
  get(hash: string): number | undefined {
    const stored = this.#slots[this.#find(toWords(hash)) + 3] ?? 0;
    return stored === 0 ? undefined : stored - 1;
  }

  has(hash: string): boolean {
    return this.get(hash) !== undefined;
  }

  set(hash: string, value: number): void {
    const key = toWords(hash);
    const at = this.#find(key);
    if (this.#slots[at + 3] === 0) this.#count++;
    this.#slots.set(key, at);
    this.#slots[at + 3] = value + 1;
    if (this.#count * WORDS > this.#slots.length * LOAD_MAX) this.#grow();
  }

  /** Returns the offset of the key's slot, or of the free slot where it belongs. */
  #find(key: ArrayLike<number>): number {
    const slots = this.#slots;
    for (let at = ((key[0] ?? 0) * WORDS) % slots.length; ; at = (at + WORDS) % slots.length) {
      if (slots[at + 3] === 0) return at;
      if (slots[at] === key[0] && slots[at + 1] === key[1] && slots[at + 2] === key[2]) return at;
    }
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(2 * old.length);
    for (let at = 0; at < old.length; at += WORDS) {
      const slot = old.subarray(at, at + WORDS);
      if (slot[3] !== 0) this.#slots.set(slot, this.#find(slot));
    }
  }
}

function toWords(hash: string): readonly number[] {
  return [0, 8, 16].map((at) => Number.parseInt(hash.slice(at, at + 8), 16));
}
