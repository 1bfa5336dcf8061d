/**
 * Coalesces a connection's read and delivery markers before they are sent to the log. Only the highest marker per
 * conversation is sent, at most once every 200 ms (2 s in large groups). Outside large groups, a read is
 * not delayed by an earlier delivery. Markers never decrease, so merging them is
 * lossless and resending them is harmless.
 *
 * The `me` receipt confirms a marker. An unconfirmed marker may have been lost with a Link or rejected by a busy store,
 * so it is resent whenever a feed resumes, and a last time after about five minutes. The number of resends is limited
 * because a marker that changes nothing has no receipt.
 */
import type { ReportedMarker } from '../../../api/methods/contract.ts';
import { EMPTY } from '../../../core/bytes.ts';
import { MARKER_INTERVAL_MS, MARKERS_PER_REPORT_MAX } from '../../../api/validation/limits.ts';
import { encodeMarkerCommand } from '../../../api/conversations/mark-command.ts';

export type MarkerPositions = Pick<ReportedMarker, 'deliveredThrough' | 'readThrough'>;

interface MarkerState {
  /** Empty until this connection reports a marker. */
  conversation: Uint8Array;
  delivered: number;
  read: number;
  /** The positions in the latest `me` receipt, which any of the user's devices may have caused. */
  confirmedDelivered: number;
  confirmedRead: number;
  isPending: boolean;
  /** When the read position last advanced. */
  readMs: number;
  /** When this conversation's next marker may be sent. */
  dueMs: number;
  /** When the unconfirmed marker was sent, or Infinity if no marker needs a resend. */
  sentMs: number;
}

/** When more than this many conversations are tracked, those without a pending or unconfirmed marker are dropped. */
const REMEMBERED_MAX = 256;
/** A prune keeps this many unconfirmed markers. */
const UNCONFIRMED_MAX = MARKERS_PER_REPORT_MAX;
/** A more recent marker may still be in flight, so its last resend waits for the next round. */
const CONFIRM_WITHIN_MS = 10_000;

export class MarkerCoalescer {
  readonly #markers = new Map<string, MarkerState>();
  #nextDueMs = Infinity;
  /** The size that triggers the next prune. It is set to twice the number of entries left after the previous one. */
  #pruneAt = REMEMBERED_MAX;

  /** When the next merged marker may be sent, or Infinity if none is pending. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  get hasUnconfirmed(): boolean {
    for (const { sentMs, isPending } of this.#markers.values())
      if (isPending || sentMs < Infinity) return true;
    return false;
  }

  /** Returns the command if the marker may be sent immediately. Otherwise the marker is either queued or redundant. */
  offer(
    mark: ReportedMarker,
    caller: Uint8Array,
    intervalMs: number,
    nowMs: number,
  ): Uint8Array | undefined {
    const known = this.#getState(mark.conversationId, nowMs);
    if (known.conversation === EMPTY) known.conversation = mark.conversation;
    if (mark.deliveredThrough <= known.delivered && mark.readThrough <= known.read) {
      if (known.isPending || nowMs < known.dueMs) return undefined;
      // A client that repeats a marker may have changed its privacy setting, which the command carries.
      recordSend(known, intervalMs, nowMs);
      return encodeMarkerCommand(
        caller,
        mark.conversation,
        mark.deliveredThrough,
        mark.readThrough,
      );
    }
    // Users often read a message just after its delivery, and the sender is waiting to see that.
    const isRead = mark.readThrough > known.read;
    const isUrgent =
      isRead && intervalMs <= MARKER_INTERVAL_MS && nowMs - known.readMs >= intervalMs;
    if (isRead) known.readMs = nowMs;
    known.delivered = Math.max(known.delivered, mark.deliveredThrough);
    known.read = Math.max(known.read, mark.readThrough);
    if (isConfirmed(known)) return undefined;
    if (!known.isPending && (isUrgent || nowMs >= known.dueMs)) {
      recordSend(known, intervalMs, nowMs);
      // This postpones the resend of an unconfirmed read, so include that read.
      const read = known.read > known.confirmedRead ? known.read : mark.readThrough;
      return encodeMarkerCommand(caller, mark.conversation, mark.deliveredThrough, read);
    }
    known.isPending = true;
    this.#nextDueMs = Math.min(this.#nextDueMs, known.dueMs);
    return undefined;
  }

  /** Records a `me` receipt. */
  confirm(conversationId: string, receipt: MarkerPositions, nowMs: number): void {
    const known = this.#getState(conversationId, nowMs);
    known.confirmedDelivered = receipt.deliveredThrough;
    known.confirmedRead = receipt.readThrough;
    if (!isConfirmed(known)) return;
    known.isPending = false;
    known.sentMs = Infinity;
  }

  /** Returns the commands for all markers that are due. Pass Infinity as `nowMs` to take all pending markers. */
  takeDue(
    nowMs: number,
    caller: Uint8Array,
    intervalOf: (conversation: Uint8Array) => number,
  ): Uint8Array[] {
    const commands: Uint8Array[] = [];
    let next = Infinity;
    for (const mark of this.#markers.values()) {
      if (!mark.isPending) continue;
      if (mark.dueMs > nowMs) {
        next = Math.min(next, mark.dueMs);
        continue;
      }
      mark.isPending = false;
      recordSend(mark, intervalOf(mark.conversation), nowMs);
      commands.push(encodeMarkerCommand(caller, mark.conversation, mark.delivered, mark.read));
    }
    this.#nextDueMs = next;
    return commands;
  }

  /** Returns the commands that resend all unconfirmed markers. */
  getUnconfirmed(caller: Uint8Array): Uint8Array[] {
    const commands: Uint8Array[] = [];
    for (const mark of this.#markers.values())
      if (mark.sentMs < Infinity)
        commands.push(encodeMarkerCommand(caller, mark.conversation, mark.delivered, mark.read));
    return commands;
  }

  /** Returns the commands for the last resend of overdue markers. Markers for unavailable shards keep waiting. */
  takeOverdue(
    nowMs: number,
    caller: Uint8Array,
    isUnavailable: (conversation: Uint8Array) => boolean,
  ): Uint8Array[] {
    const commands: Uint8Array[] = [];
    for (const mark of this.#markers.values()) {
      if (mark.sentMs > nowMs - CONFIRM_WITHIN_MS || isUnavailable(mark.conversation)) continue;
      mark.sentMs = Infinity;
      commands.push(encodeMarkerCommand(caller, mark.conversation, mark.delivered, mark.read));
    }
    return commands;
  }

  #getState(conversationId: string, nowMs: number): MarkerState {
    const known = this.#markers.get(conversationId);
    if (known !== undefined) return known;
    this.#prune(nowMs);
    const state: MarkerState = {
      conversation: EMPTY,
      delivered: 0,
      read: 0,
      confirmedDelivered: 0,
      confirmedRead: 0,
      isPending: false,
      readMs: -Infinity,
      dueMs: -Infinity,
      sentMs: Infinity,
    };
    this.#markers.set(conversationId, state);
    return state;
  }

  #prune(nowMs: number): void {
    if (this.#markers.size < this.#pruneAt) return;
    let unconfirmed = 0;
    // Newest first, so that markers that can never be confirmed do not displace later ones.
    for (const [conversationId, mark] of [...this.#markers].reverse()) {
      if (mark.isPending || mark.dueMs > nowMs) continue;
      if (mark.sentMs === Infinity || ++unconfirmed > UNCONFIRMED_MAX)
        this.#markers.delete(conversationId);
    }
    this.#pruneAt = Math.max(REMEMBERED_MAX, 2 * this.#markers.size);
  }
}

function isConfirmed(state: MarkerState): boolean {
  return state.delivered <= state.confirmedDelivered && state.read <= state.confirmedRead;
}

function recordSend(state: MarkerState, intervalMs: number, nowMs: number): void {
  state.dueMs = nowMs + intervalMs;
  if (!isConfirmed(state)) state.sentMs = nowMs;
}
