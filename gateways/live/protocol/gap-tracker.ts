/**
 * Tracks the rows that a slow connection misses. While its socket buffer is too full, rows are dropped and recorded as
 * one gap per conversation. Once the socket has drained, the gaps are sent before anything else.
 */
import { GAPS_MAX } from '../../../api/validation/limits.ts';

interface MissedRows {
  readonly conversationId: string;
  readonly epoch: number;
  readonly from: number;
  head: number;
}

export class GapTracker {
  readonly #missed = new Map<string, MissedRows>();
  #hasOverflowed = false;

  get hasMissed(): boolean {
    return this.#hasOverflowed || this.#missed.size > 0;
  }

  recordMiss(row: { conversationId: string; epoch: number; sequence: number; head: number }): void {
    const known = this.#missed.get(row.conversationId);
    if (known !== undefined) {
      known.head = Math.max(known.head, row.head);
      return;
    }
    if (this.#missed.size >= GAPS_MAX) {
      this.#hasOverflowed = true;
      return;
    }
    const { conversationId, epoch, sequence, head } = row;
    this.#missed.set(conversationId, { conversationId, epoch, from: sequence, head });
  }

  /**
   * Returns the gaps and clears them. Returns undefined if there were too many, in which case the caller must send a
   * single gap that covers all conversations.
   */
  take(): readonly MissedRows[] | undefined {
    const missed = [...this.#missed.values()];
    const isTooMuch = this.#hasOverflowed;
    this.#missed.clear();
    this.#hasOverflowed = false;
    return isTooMuch ? undefined : missed;
  }
}
