/**
 * Credit-based flow control, shared by both transports. Tracks how many bytes are in flight, when the sender should
 * pause, and when the receiver should return credits. Each slab is counted at its full length.
 */
import { ParleyError } from '../../core/errors.ts';
import { LINK_QUEUE_BYTES_MAX, LINK_WINDOW_BYTES, type Link } from '../../core/wire/link.ts';

/** A Link whose receiver can apply backpressure to the sender. Relays need this. */
export interface RelayLink extends Link {
  /** While enabled, no credits are returned for incoming data. Disabling it returns all outstanding credits. */
  withholdCredits(isOn: boolean): void;
}

/** Credits are returned in batches to keep their overhead negligible. */
const CREDIT_PORTION_BYTES = LINK_WINDOW_BYTES / 8;

export class CreditWindow {
  #inFlight = 0;
  #owed = 0;
  #wasFull = false;
  /** While true, credits are withheld because the bytes have only been forwarded and are still queued downstream. */
  isWithholding = false;

  get bytesUnderWay(): number {
    return this.#inFlight;
  }

  get isWritable(): boolean {
    return this.#inFlight < LINK_WINDOW_BYTES;
  }

  /** If the limit is exceeded, returns the error that the Link should be closed with. */
  recordSent(bytes: number): ParleyError | undefined {
    this.#inFlight += bytes;
    if (this.#inFlight >= LINK_WINDOW_BYTES) this.#wasFull = true;
    if (this.#inFlight <= LINK_QUEUE_BYTES_MAX) return undefined;
    return new ParleyError('SLOW_CONSUMER', 'the peer stopped reading from the link');
  }

  /** Returns true if the window was full and is now writable again. */
  addCredit(bytes: number): boolean {
    this.#inFlight = Math.max(0, this.#inFlight - bytes);
    if (!this.#wasFull || !this.isWritable) return false;
    this.#wasFull = false;
    return true;
  }

  /** Returns the number of bytes to credit to the peer now, or 0 if no credit is due yet. */
  recordConsumed(bytes: number): number {
    this.#owed += bytes;
    if (this.#owed < CREDIT_PORTION_BYTES || this.isWithholding) return 0;
    const portion = this.#owed;
    this.#owed = 0;
    return portion;
  }
}
