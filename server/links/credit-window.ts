/**
 * The accounting that both carriers share: bytes under way, when the sender should hold back, and when the
 * receiver owes credits. A slab counts with its whole length.
 */
import { ParleyError } from '../../core/errors.ts';
import { LINK_QUEUE_BYTES_MAX, LINK_WINDOW_BYTES, type Link } from '../../core/link.ts';

/** A Link whose receiver can make the sender wait, as a relay must. */
export interface RelayLink extends Link {
  /** While on, what arrives is not credited. Switched off, all that is owed is. */
  withholdCredits(isOn: boolean): void;
}

/** Credits are returned in portions, so that they cost next to nothing. */
const CREDIT_PORTION_BYTES = LINK_WINDOW_BYTES / 8;

export class CreditWindow {
  #underWay = 0;
  #owed = 0;
  #wasFull = false;
  /** No credits are given: the bytes were only passed on, and wait further down. */
  isWithholding = false;

  get bytesUnderWay(): number {
    return this.#underWay;
  }

  get isWritable(): boolean {
    return this.#underWay < LINK_WINDOW_BYTES;
  }

  /** Returns the error to close with when the bound is passed. */
  sent(bytes: number): ParleyError | undefined {
    this.#underWay += bytes;
    if (this.#underWay >= LINK_WINDOW_BYTES) this.#wasFull = true;
    if (this.#underWay <= LINK_QUEUE_BYTES_MAX) return undefined;
    return new ParleyError('SLOW_CONSUMER', 'the other side of a link stopped reading');
  }

  /** True = it has become writable again after having been full. */
  credited(bytes: number): boolean {
    this.#underWay = Math.max(0, this.#underWay - bytes);
    if (!this.#wasFull || !this.isWritable) return false;
    this.#wasFull = false;
    return true;
  }

  /** Bytes to credit to the other side now; 0 = not yet. */
  consumed(bytes: number): number {
    this.#owed += bytes;
    if (this.#owed < CREDIT_PORTION_BYTES || this.isWithholding) return 0;
    const portion = this.#owed;
    this.#owed = 0;
    return portion;
  }
}
