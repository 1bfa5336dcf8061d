/**
 * Coalesces a connection's read and delivery markers before they are sent to the log. Only the highest marker per
 * conversation is sent, at most once every 200 ms (2 s in large groups). Outside large groups, a read is
 * not delayed by an earlier delivery. Markers never decrease, so merging them is
 * lossless and resending them is harmless.
 *
 * In a group, a delivery marker is held so that a read can replace it. The hold counts from the commit of the oldest
 * unreported row, as the wait before a push does, so it never adds to the delay of a slow device.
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
  /** When to send the queued marker, or Infinity if none is queued. */
  pendingMs: number;
  /** The sequence number of the latest group row that this connection was sent. */
  lastRow: number;
  /** The earliest end of a hold among the rows that the client has not reported. */
  holdUntilMs: number;
  usedMs: number;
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
/** A settled entry is kept this long, to recognize late reports and those that another device has already made. */
const IDLE_MS = 10_000;

export class MarkerCoalescer {
  readonly #markers = new Map<string, MarkerState>();
  #nextDueMs = Infinity;
  /** The size that triggers the next prune. It is set to twice the number of entries left after the previous one. */
  #pruneAt = REMEMBERED_MAX;

  /** When the next merged marker may be sent, or Infinity if none is pending. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  get isEmpty(): boolean {
    return this.#markers.size === 0;
  }

  get hasUnconfirmed(): boolean {
    for (const state of this.#markers.values()) if (!isSettled(state)) return true;
    return false;
  }

  /** Records a group's row, whose delivery marker may be held until `holdUntilMs`. */
  recordRow(conversationId: string, sequence: number, holdUntilMs: number, nowMs: number): void {
    // After an idle period, the pushes of any unreported rows are already decided.
    const wasIdle = nowMs - (this.#markers.get(conversationId)?.usedMs ?? nowMs) >= IDLE_MS;
    const known = this.#getState(conversationId, nowMs);
    const isOldest =
      wasIdle || Math.max(known.delivered, known.confirmedDelivered) >= known.lastRow;
    known.holdUntilMs = isOldest ? holdUntilMs : Math.min(known.holdUntilMs, holdUntilMs);
    known.lastRow = sequence;
  }

  /** Ends all holds. The markers then wait only for their conversation's interval. */
  releaseHeld(nowMs: number): void {
    for (const state of this.#markers.values()) {
      state.holdUntilMs = -Infinity;
      if (state.pendingMs < Infinity) this.#queue(state, Math.max(state.dueMs, nowMs));
    }
  }

  dropIdle(nowMs: number): void {
    for (const [conversationId, state] of this.#markers)
      if (isSettled(state) && nowMs - state.usedMs >= IDLE_MS) this.#markers.delete(conversationId);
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
    if (isRepeated(mark, known)) {
      if (known.pendingMs < Infinity || nowMs < known.dueMs) return undefined;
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
    const sendMs = isRead ? known.dueMs : Math.max(known.dueMs, known.holdUntilMs);
    if (isUrgent || nowMs >= sendMs) {
      recordSend(known, intervalMs, nowMs);
      // This postpones the resend of an unconfirmed read, so include that read.
      const read = known.read > known.confirmedRead ? known.read : mark.readThrough;
      return encodeMarkerCommand(caller, mark.conversation, known.delivered, read);
    }
    this.#queue(known, sendMs);
    return undefined;
  }

  /** Records a `me` receipt. */
  confirm(conversationId: string, receipt: MarkerPositions, nowMs: number): void {
    const known = this.#getState(conversationId, nowMs);
    known.confirmedDelivered = receipt.deliveredThrough;
    known.confirmedRead = receipt.readThrough;
    if (!isConfirmed(known)) return;
    known.pendingMs = Infinity;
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
      if (mark.pendingMs === Infinity) continue;
      if (mark.pendingMs > nowMs) {
        next = Math.min(next, mark.pendingMs);
        continue;
      }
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

  #queue(state: MarkerState, sendMs: number): void {
    state.pendingMs = Math.min(state.pendingMs, sendMs);
    this.#nextDueMs = Math.min(this.#nextDueMs, sendMs);
  }

  #getState(conversationId: string, nowMs: number): MarkerState {
    const known = this.#markers.get(conversationId);
    if (known !== undefined) {
      known.usedMs = nowMs;
      return known;
    }
    this.#prune(nowMs);
    const state: MarkerState = {
      conversation: EMPTY,
      delivered: 0,
      read: 0,
      confirmedDelivered: 0,
      confirmedRead: 0,
      pendingMs: Infinity,
      lastRow: 0,
      holdUntilMs: -Infinity,
      usedMs: nowMs,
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
      if (mark.pendingMs < Infinity || mark.dueMs > nowMs) continue;
      if (mark.sentMs === Infinity || ++unconfirmed > UNCONFIRMED_MAX)
        this.#markers.delete(conversationId);
    }
    this.#pruneAt = Math.max(REMEMBERED_MAX, 2 * this.#markers.size);
  }
}

/** A confirmed read counts too, because the entry that recorded its first report may have been dropped. */
function isRepeated(
  { deliveredThrough, readThrough }: MarkerPositions,
  state: MarkerState,
): boolean {
  if (deliveredThrough <= state.delivered && readThrough <= state.read) return true;
  return (
    readThrough > 0 &&
    readThrough <= state.confirmedRead &&
    deliveredThrough <= state.confirmedDelivered
  );
}

function isSettled(state: MarkerState): boolean {
  return state.pendingMs === Infinity && state.sentMs === Infinity;
}

function isConfirmed(state: MarkerState): boolean {
  return state.delivered <= state.confirmedDelivered && state.read <= state.confirmedRead;
}

function recordSend(state: MarkerState, intervalMs: number, nowMs: number): void {
  state.pendingMs = Infinity;
  state.dueMs = nowMs + intervalMs;
  if (!isConfirmed(state)) state.sentMs = nowMs;
}
