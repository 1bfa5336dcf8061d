/** IDs packed into one array and addressed by position. Allocating an object per ID would increase GC pressure. */
import { ID_BYTES } from '../../../core/ids.ts';

const IDS_AT_FIRST = 64;

export class PackedIds {
  #bytes: Uint8Array = new Uint8Array(IDS_AT_FIRST * ID_BYTES);
  #size = 0;
  readonly #free: number[] = [];

  /** The number of positions allocated so far, including those that have been freed. */
  get size(): number {
    return this.#size;
  }

  add(id: Uint8Array): number {
    const place = this.#free.pop() ?? this.#size++;
    if (this.#size * ID_BYTES > this.#bytes.length) {
      const more = new Uint8Array(this.#bytes.length * 2);
      more.set(this.#bytes);
      this.#bytes = more;
    }
    this.#bytes.set(id, place * ID_BYTES);
    return place;
  }

  /** Returns a view that is valid until the position is reused. */
  at(place: number): Uint8Array {
    return this.#bytes.subarray(place * ID_BYTES, (place + 1) * ID_BYTES);
  }

  equalsAt(place: number, id: Uint8Array): boolean {
    const from = place * ID_BYTES;
    for (let i = ID_BYTES - 1; i >= 0; i--) if (this.#bytes[from + i] !== id[i]) return false;
    return true;
  }

  remove(place: number): void {
    this.#free.push(place);
  }

  clear(): void {
    this.#size = 0;
    this.#free.length = 0;
  }
}
