/**
 * Units in the arena: headers, member pages and sender records. Each block has a 32-byte internal prefix followed by
 * the unit's bytes.
 *
 *   Offset  Type      Field
 *   0       u32       length of the unit
 *   4       u8        1 if the unit has changed
 *   5       u8        kind
 *   8       u32       next sender record
 *   12      u32       slot or page number
 *   16      16 bytes  user ID
 */
import { invariant } from '../../core/invariant.ts';
import { Arena } from './arena.ts';
import type { Chunk } from './packed.ts';

export const UNIT_PREFIX_BYTES = 32;
export const UNIT_KIND = { header: 0, page: 1, sender: 2 } as const;

export interface UnitLocation {
  readonly kind: 0 | 1 | 2;
  /** The page number or sender slot. */
  readonly place: number;
}

export class Units {
  readonly arena: Arena = new Arena();

  /** The new unit is not marked as changed, and its bytes are uninitialized. */
  allocate(unit: UnitLocation & { readonly user: Uint8Array }, length: number): number {
    const ref = this.arena.allocate(length + UNIT_PREFIX_BYTES);
    const { bytes, view } = this.arena.getChunk(ref);
    const at = this.arena.getOffset(ref);
    bytes.fill(0, at, at + UNIT_PREFIX_BYTES);
    view.setUint32(at, length, true);
    bytes[at + 5] = unit.kind;
    view.setUint32(at + 12, unit.place, true);
    bytes.set(unit.user, at + 16);
    return ref;
  }

  /** Returns a view of the unit's bytes without copying. */
  getBytes(ref: number): Uint8Array {
    const begin = this.arena.getOffset(ref) + UNIT_PREFIX_BYTES;
    return this.arena.getChunk(ref).bytes.subarray(begin, begin + this.getLength(ref));
  }

  /** Returns a view of the unit's prefix and bytes without copying. */
  getBlock(ref: number): Uint8Array {
    const begin = this.arena.getOffset(ref);
    const end = begin + UNIT_PREFIX_BYTES + this.getLength(ref);
    return this.arena.getChunk(ref).bytes.subarray(begin, end);
  }

  getLength(ref: number): number {
    return this.#getView(ref).getUint32(this.arena.getOffset(ref), true);
  }

  isChanged(ref: number): boolean {
    return this.arena.getChunk(ref).bytes[this.arena.getOffset(ref) + 4] !== 0;
  }

  setChanged(ref: number, isChanged: boolean): void {
    this.arena.getChunk(ref).bytes[this.arena.getOffset(ref) + 4] = isChanged ? 1 : 0;
  }

  getKind(ref: number): 0 | 1 | 2 {
    return this.arena.getChunk(ref).bytes[this.arena.getOffset(ref) + 5] as 0 | 1 | 2;
  }

  /** Returns the page number for a page, or the slot for a sender record. */
  getPosition(ref: number): number {
    return this.#getView(ref).getUint32(this.arena.getOffset(ref) + 12, true);
  }

  getNext(ref: number): number {
    return this.#getView(ref).getUint32(this.arena.getOffset(ref) + 8, true);
  }

  setNext(ref: number, next: number): void {
    this.#getView(ref).setUint32(this.arena.getOffset(ref) + 8, next, true);
  }

  /**
   * Replaces `remove` bytes at the offset with `insert` zero bytes. If this returns a different ref, the caller must
   * free the old one.
   */
  splice(
    ref: number,
    change: { readonly offset: number; readonly remove: number; readonly insert: number },
  ): number {
    const { offset, remove, insert } = change;
    const from = this.arena.getChunk(ref);
    const begin = this.arena.getOffset(ref);
    const length = this.getLength(ref);
    invariant(offset + remove <= length, 'residents.splice-within', { offset, remove, length });
    const tail = begin + UNIT_PREFIX_BYTES + offset;
    const end = begin + UNIT_PREFIX_BYTES + length;
    const grown = length - remove + insert;
    let result = ref;
    let to: Chunk = from;
    let toBegin = begin;
    if (grown + UNIT_PREFIX_BYTES > this.arena.getCapacity(ref)) {
      result = this.arena.allocate(grown + UNIT_PREFIX_BYTES);
      to = this.arena.getChunk(result);
      toBegin = this.arena.getOffset(result);
      to.bytes.set(from.bytes.subarray(begin, tail), toBegin);
      to.bytes.set(
        from.bytes.subarray(tail + remove, end),
        toBegin + UNIT_PREFIX_BYTES + offset + insert,
      );
    } else to.bytes.copyWithin(tail + insert, tail + remove, end);
    const hole = toBegin + UNIT_PREFIX_BYTES + offset;
    to.bytes.fill(0, hole, hole + insert);
    to.view.setUint32(toBegin, grown, true);
    return result;
  }

  #getView(ref: number): DataView {
    return this.arena.getChunk(ref).view;
  }
}
