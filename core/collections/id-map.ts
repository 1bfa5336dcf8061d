/**
 * A map from 16-byte IDs to values. It uses open addressing with the keys in one typed array, so each entry adds only
 * one slot for the garbage collector to scan, and lookups do not allocate strings. Removal shifts entries back instead
 * of leaving tombstones, so lookups never degrade. It relies on the trailing bits of an ID being random or hashed.
 *
 * This class is not built on the conversation state machine's IdTable (which maps an ID and scope to a number). Reusing
 * IdTable would halve the amount of code, but would also make inserts and deletes twice as slow.
 */
import { u32At } from '../bytes.ts';
import { ID_BYTES } from '../ids.ts';
import { invariant } from '../invariant.ts';

const SLOTS_AT_FIRST = 64;

export class IdMap<T> {
  #mask = SLOTS_AT_FIRST - 1;
  #keys: Uint32Array = new Uint32Array(SLOTS_AT_FIRST * 4);
  #values: (T | undefined)[] = new Array<T | undefined>(SLOTS_AT_FIRST).fill(undefined);
  #size = 0;
  // The words of the ID that `#locate` last read. They are stored in fields so that a lookup does not allocate.
  #k0 = 0;
  #k1 = 0;
  #k2 = 0;
  #k3 = 0;

  get size(): number {
    return this.#size;
  }

  get(id: Uint8Array): T | undefined {
    return this.#values[this.#locate(id)];
  }

  has(id: Uint8Array): boolean {
    return this.#values[this.#locate(id)] !== undefined;
  }

  /** The value must not be undefined, because undefined marks an empty slot. */
  set(id: Uint8Array, value: T): void {
    let at = this.#locate(id);
    if (this.#values[at] === undefined) {
      if ((this.#size + 1) * 10 > (this.#mask + 1) * 6) {
        this.#grow();
        at = this.#locate(id);
      }
      this.#size++;
      const key = at << 2;
      this.#keys[key] = this.#k0;
      this.#keys[key + 1] = this.#k1;
      this.#keys[key + 2] = this.#k2;
      this.#keys[key + 3] = this.#k3;
    }
    this.#values[at] = value;
  }

  delete(id: Uint8Array): boolean {
    let free = this.#locate(id);
    if (this.#values[free] === undefined) return false;
    this.#size--;
    const keys = this.#keys;
    const values = this.#values;
    const mask = this.#mask;
    for (let at = (free + 1) & mask; values[at] !== undefined; at = (at + 1) & mask) {
      if (((at - this.#homeSlot(at)) & mask) < ((at - free) & mask)) continue;
      keys.copyWithin(free << 2, at << 2, (at << 2) + 4);
      values[free] = values[at];
      free = at;
    }
    values[free] = undefined;
    return true;
  }

  /** Iterates in no particular order. The map must not be modified during iteration. */
  *values(): Generator<T, void, undefined> {
    for (const value of this.#values) if (value !== undefined) yield value;
  }

  clear(): void {
    this.#mask = SLOTS_AT_FIRST - 1;
    this.#keys = new Uint32Array(SLOTS_AT_FIRST * 4);
    this.#values = new Array<T | undefined>(SLOTS_AT_FIRST).fill(undefined);
    this.#size = 0;
  }

  /** Returns the ID's slot, or the free slot where it would be inserted. */
  #locate(id: Uint8Array): number {
    invariant(id.length === ID_BYTES, 'id-map.id-length', () => ({ length: id.length }));
    const k0 = u32At(id, 0);
    const k1 = u32At(id, 4);
    const k2 = u32At(id, 8);
    const k3 = u32At(id, 12);
    this.#k0 = k0;
    this.#k1 = k1;
    this.#k2 = k2;
    this.#k3 = k3;
    const keys = this.#keys;
    const values = this.#values;
    const mask = this.#mask;
    for (let at = mixWords(k0, k1, k3) & mask; ; at = (at + 1) & mask) {
      if (values[at] === undefined) return at;
      const key = at << 2;
      if (keys[key + 3] === k3 && keys[key + 2] === k2 && keys[key + 1] === k1 && keys[key] === k0)
        return at;
    }
  }

  #homeSlot(at: number): number {
    const keys = this.#keys;
    const key = at << 2;
    return mixWords(keys[key] ?? 0, keys[key + 1] ?? 0, keys[key + 3] ?? 0) & this.#mask;
  }

  // Doubles the table in one step. At a million entries, this is a one-time cost of a few ms.
  #grow(): void {
    const keys = this.#keys;
    const values = this.#values;
    const slots = (this.#mask + 1) * 2;
    this.#mask = slots - 1;
    this.#keys = new Uint32Array(slots * 4);
    this.#values = new Array<T | undefined>(slots).fill(undefined);
    for (let from = 0; from < values.length; from++) {
      const value = values[from];
      if (value === undefined) continue;
      const key = from << 2;
      let at = mixWords(keys[key] ?? 0, keys[key + 1] ?? 0, keys[key + 3] ?? 0) & this.#mask;
      while (this.#values[at] !== undefined) at = (at + 1) & this.#mask;
      this.#keys.set(keys.subarray(key, key + 4), at << 2);
      this.#values[at] = value;
    }
  }
}

/** Also used by other tables that are keyed by ID. */
export function hashId(id: Uint8Array): number {
  return mixWords(u32At(id, 0), u32At(id, 4), u32At(id, 12));
}

function mixWords(k0: number, k1: number, k3: number): number {
  const mixed = Math.imul(k3, 0x9e3779b1) ^ Math.imul(k1, 0xc2b2ae35);
  return mixed ^ (mixed >>> 15) ^ k0;
}
