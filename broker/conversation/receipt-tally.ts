/**
 * Counts how many members have received and read each row in a range, in a single pass over the members. A member's
 * markers start at the row where they joined and only move forward, so members who joined after a row would appear to
 * have received and read it. Those members are subtracted from the row's counts.
 */
import { invariant } from '../../core/invariant.ts';
import type { ReceiptCounter, ReceiptCounts, ReceiptSpan } from './contract.ts';
import { getVisibleMarkers } from './frozen-markers.ts';
import type { LiveConversation } from './live-conversation.ts';
import { MEMBER_FLAG } from './member.ts';

export class ReceiptTally implements ReceiptCounter {
  readonly #live: LiveConversation;
  readonly #span: ReceiptSpan;
  readonly #joined: MarkerHistogram;
  readonly #delivered: MarkerHistogram;
  /** Members who share their read receipts. */
  readonly #sharingJoined: MarkerHistogram;
  readonly #read: MarkerHistogram;
  /** Members who are offline. */
  readonly #offlineDelivered: MarkerHistogram;

  /** The tally must not outlive the view it was created for. */
  constructor(live: LiveConversation, span: ReceiptSpan) {
    this.#live = live;
    this.#span = span;
    const tally = (): MarkerHistogram => new MarkerHistogram(span);
    this.#joined = tally();
    this.#delivered = tally();
    this.#sharingJoined = tally();
    this.#read = tally();
    this.#offlineDelivered = tally();
    const slots = live.header.slotCount;
    for (let slot = 0; slot < slots; slot++) this.#add(slot);
  }

  counts(sequence: number, sender: Uint8Array, viewer: Uint8Array): ReceiptCounts {
    const { from, through, isReachable } = this.#span;
    invariant(sequence >= from && sequence <= through, 'receipts.row-in-span', { sequence });
    const { member } = this.#live;
    const seesReads = !this.#live.seekUser(viewer) || !member.has(MEMBER_FLAG.hidesReads);
    const later = this.#joined.countAtLeast(sequence);
    let of = this.#joined.members - later;
    let delivered = this.#delivered.countAtLeast(sequence) - later;
    let read = this.#read.countAtLeast(sequence) - this.#sharingJoined.countAtLeast(sequence);
    let queued = this.#offlineDelivered.members - this.#offlineDelivered.countAtLeast(sequence);
    if (this.#live.seekUser(sender) && member.isPresent && member.joinSequence < sequence) {
      const { deliveredThrough, readThrough } = getVisibleMarkers(this.#live.header, member);
      const hasIt = deliveredThrough >= sequence;
      of -= 1;
      if (hasIt) delivered -= 1;
      else if (isReachable?.(sender) === false) queued -= 1;
      if (readThrough >= sequence && !member.has(MEMBER_FLAG.hidesReads)) read -= 1;
    }
    return { of, queued, delivered, read: seesReads ? read : 0 };
  }

  #add(slot: number): void {
    const { member } = this.#live;
    this.#live.seekMember(slot);
    if (!member.isPresent) return;
    const { joinSequence } = member;
    const { deliveredThrough, readThrough } = getVisibleMarkers(this.#live.header, member);
    this.#joined.add(joinSequence);
    this.#delivered.add(deliveredThrough);
    if (this.#span.isReachable?.(member.user) === false)
      this.#offlineDelivered.add(deliveredThrough);
    if (member.has(MEMBER_FLAG.hidesReads)) return;
    this.#sharingJoined.add(joinSequence);
    this.#read.add(readThrough);
  }
}

/** Counts members by marker position. */
class MarkerHistogram {
  readonly #from: number;
  /**
   * For each row in the span, the number of members whose marker is at that row. Markers above the span count toward
   * its last row.
   */
  readonly #counts: Int32Array;
  #isSummed = false;
  members = 0;

  constructor({ from, through }: ReceiptSpan) {
    this.#from = from;
    this.#counts = new Int32Array(through - from + 1);
  }

  add(mark: number): void {
    this.members += 1;
    const i = Math.min(mark - this.#from, this.#counts.length - 1);
    if (i >= 0) this.#counts[i] = (this.#counts[i] ?? 0) + 1;
  }

  /**
   * Returns the number of members whose marker is at or past the given row. Do not add more markers after calling this
   * method.
   */
  countAtLeast(sequence: number): number {
    if (!this.#isSummed) this.#sum();
    return this.#counts[sequence - this.#from] ?? 0;
  }

  #sum(): void {
    this.#isSummed = true;
    for (let i = this.#counts.length - 2; i >= 0; i--)
      this.#counts[i] = (this.#counts[i] ?? 0) + (this.#counts[i + 1] ?? 0);
  }
}
