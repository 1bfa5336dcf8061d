/**
 * Decides which of a conversation's sends can be transmitted now, and with which numbers. This module is pure.
 *
 * Send numbers (`clientSeq`) count up from 1 for each outbox and conversation. Each send includes the number of the
 * accepted or pipelined send before it (`after`), so that the server can reject an out-of-order send with OUT_OF_ORDER.
 * Once a send has been transmitted, the server may have accepted it, so until we know the outcome, it is retransmitted
 * with the same number ahead of any new sends.
 *
 * A message fails after waiting for QUEUED_MS_MAX. While the client is running, the wait is measured with a monotonic
 * clock. Time during which the client was closed or the device was asleep can only be measured with wall clocks, which
 * can be adjusted at any point. We use the smaller of the device's and the server's elapsed times, so that a jump in
 * one clock does not cause messages to fail.
 */
import { computeBackoffMs } from '../../../../core/portable/backoff.ts';
import type { ConversationId, Sequence, WireError } from '../protocol/contract.ts';
import { invariant, toKnownReason } from '../protocol/errors.ts';
import type { EventContext } from '../host.ts';
import {
  type LaneRecord,
  getQueuedServerMs,
  type SendNumber,
  withoutNumber,
  getDependencies,
} from './outbox-entry.ts';
import { type PendingSend, QUEUED_MS_MAX } from './pending-send.ts';
import { REASONS } from '../../../../core/portable/reasons.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';

/** If there is no response for this long, the outcome is treated as unknown and the send is retransmitted. */
export const RESPONSE_MS_MAX = 20_000;
export const LANE_IN_FLIGHT_MAX = 16;
/** The limit across all conversations. The server allows 256 in-flight requests of any kind. */
export const IN_FLIGHT_MAX = 192;
/**
 * The maximum number of conversations compared concurrently. Each comparison makes server calls, and the connection
 * limits the number of pending calls.
 */
export const COMPARISONS_MAX = 8;
const WAIT_DEFAULT_MS = 1_000;
const BACKOFF_BASE_MS = 500;
const BACKOFF_MAX_MS = 30_000;

type OutboxNumber = Pick<SendNumber, 'outboxId' | 'clientSeq'>;

export class OutboxLane {
  readonly conversationId: ConversationId;
  /** In creation order. */
  readonly sends: PendingSend[] = [];
  /**
   * True after the server rejected a send as OUT_OF_ORDER or requested a delay. Nothing is transmitted until all
   * in-flight sends have received a response. The remaining sends are then transmitted in order.
   */
  isSettling = false;
  /** True while the lane's doubtful sends are being compared with the server's rows. */
  isComparing = false;
  /** The number of consecutive failed comparisons on this connection. */
  comparisonTries = 0;
  /** True if the conversation is a group that was created offline and does not exist on the server yet. */
  isHeld = false;
  /** The monotonic time before which nothing is transmitted, because of backoff or a server-requested delay. */
  notBeforeMs = 0;
  /** The stored numbering state for the current outbox ID. */
  #record: LaneRecord;
  /** The highest accepted number for each outbox ID, because sends from a previous outbox keep their numbers. */
  readonly #accepted = new Map<string, number>();

  /**
   * True if we know that this lane has a record of every number that the server has accepted from this outbox. A
   * database that was restored from a backup does not know which numbers have been used, so sends are transmitted one
   * at a time until the server accepts a number as new. Otherwise, if a send were rejected because its number was
   * already used, the sends pipelined behind it would end up ahead of it.
   */
  isProven: boolean;

  constructor(record: LaneRecord, isProven: boolean) {
    this.conversationId = record.conversationId;
    this.#record = record;
    this.isProven = isProven;
    this.#accepted.set(record.outboxId, record.lastAccepted);
  }

  /** Writes the lane's stored record. */
  put(): StorePut<OwnTable> {
    return { table: 'lanes', key: [this.conversationId], value: this.#record };
  }

  get inFlightCount(): number {
    return this.sends.filter(({ step }) => step === 'numbering' || step === 'in-flight').length;
  }

  /** The sends that must be compared with the server's rows before anything in this conversation is transmitted. */
  get doubtful(): readonly PendingSend[] {
    return this.sends.filter(
      ({ doubt, step }) =>
        (doubt === 'earlier-run' || doubt === 'number-used') && step !== 'failed',
    );
  }

  /** A comparison waits until all in-flight sends have received a response. */
  canCompare(nowMs: number): boolean {
    return !this.isComparing && this.inFlightCount === 0 && nowMs >= this.notBeforeMs;
  }

  /** Marks a number as taken because a stored send is already using it. */
  reserve(number: OutboxNumber): void {
    if (number.outboxId !== this.#record.outboxId || number.clientSeq < this.#record.next) return;
    this.#record = { ...this.#record, next: number.clientSeq + 1 };
  }

  /** Records that the server accepted a send with this number, regardless of how the client found out. */
  accepted(number: OutboxNumber): void {
    const known = this.#accepted.get(number.outboxId) ?? 0;
    this.setLastAccepted(number.outboxId, Math.max(known, number.clientSeq));
  }

  /** Records that the server accepted this number as new, which means that it has not seen any higher number either. */
  confirm(number: OutboxNumber): void {
    if (number.outboxId === this.#record.outboxId) this.isProven = true;
  }

  /** Applies the last accepted number as reported by the server. */
  setLastAccepted(outboxId: string, lastAccepted: Sequence): void {
    this.#accepted.set(outboxId, lastAccepted);
    const ofLane = this.#accepted.get(this.#record.outboxId) ?? 0;
    const next = Math.max(this.#record.next, ofLane + 1);
    if (next !== this.#record.next || ofLane !== this.#record.lastAccepted)
      this.#record = { ...this.#record, lastAccepted: ofLane, next };
  }

  /** Restarts numbering at 1 with a new outbox ID. */
  reset(outboxId: string): void {
    if (this.#record.outboxId === outboxId) return;
    this.#record = { conversationId: this.conversationId, outboxId, next: 1, lastAccepted: 0 };
    this.#accepted.set(outboxId, 0);
    this.isProven = true;
  }

  /** Now that we know the server's time, we can use both clocks to compute how long each send has been waiting. */
  connected(serverMs: number, moment: EventContext): void {
    this.notBeforeMs = 0;
    this.comparisonTries = 0;
    for (const each of this.sends) {
      if (!each.isDated) continue;
      const byDeviceMs = moment.nowMs - each.entry.queuedTimeMs;
      const byServerMs = serverMs - getQueuedServerMs(each.entry);
      const leftMs = QUEUED_MS_MAX - Math.min(byDeviceMs, byServerMs);
      each.dueMs = Math.min(each.dueMs, moment.monotonicMs + leftMs);
    }
  }

  /** Delays the lane after a transient error. The server may have specified how long to wait. */
  delay(send: PendingSend, error: WireError, moment: EventContext): void {
    const shouldWait = REASONS[toKnownReason(error.reason)].retry === 'wait';
    const waitMs = shouldWait ? WAIT_DEFAULT_MS : computeRetryDelayMs(send.tries, moment);
    send.tries += 1;
    this.waitUntil(moment.monotonicMs + Math.max(error.retryAfterMs ?? 0, waitMs));
    this.isSettling = true;
  }

  /**
   * Discards this send's ciphertext, which is no longer valid. This send and all sends after it are assigned new
   * numbers. The server will not accept any of them under their old numbers, and renumbering preserves their order.
   */
  reencrypt(send: PendingSend, error: WireError, moment: EventContext): void {
    const { outboxId, clientSeq = 0 } = send.entry.number ?? {};
    for (const each of this.sends) {
      const { number } = each.entry;
      if (number?.outboxId === outboxId && (number?.clientSeq ?? 0) >= clientSeq)
        each.entry = withoutNumber(each.entry);
    }
    this.delay(send, error, moment);
  }

  /** If the lane is already waiting, the later deadline wins. */
  waitUntil(monotonicMs: number): void {
    this.notBeforeMs = Math.max(this.notBeforeMs, monotonicMs);
  }

  /** Returns the monotonic time at which this lane may next need a tick, or infinity if no timer is needed. */
  nextTickMs(isLive: boolean): number {
    let next = Number.POSITIVE_INFINITY;
    if (this.sends.length === 0) return next;
    // Include the deadline even if it has already passed, because a tick is the only event that checks every lane
    // regardless of activity in other lanes.
    if (isLive && this.notBeforeMs > 0) next = this.notBeforeMs;
    for (const each of this.sends) {
      if (each.step === 'in-flight') next = Math.min(next, each.sentAtMs + RESPONSE_MS_MAX);
      else if (each.step !== 'failed') next = Math.min(next, each.dueMs);
    }
    return next;
  }

  /** Returns the sends that are next in line but still need to be encrypted. */
  listUnencrypted(space: number, nowMs: number): PendingSend[] {
    if (!this.#canSend(nowMs)) return [];
    return this.#listInOrder()
      .slice(0, Math.min(space, LANE_IN_FLIGHT_MAX))
      .filter(({ entry, isSealing }) => entry.body === undefined && !isSealing);
  }

  #canSend(nowMs: number): boolean {
    return nowMs >= this.notBeforeMs && !(this.isSettling && this.inFlightCount > 0);
  }

  /**
   * Picks at most `space` sends that can be transmitted now, and assigns a number to any that do not have one. Call
   * this only while the conversation is not held and has no doubtful sends.
   */
  pick(space: number, nowMs: number): PendingSend[] {
    if (!this.#canSend(nowMs)) return [];
    this.isSettling = false;
    const picked: PendingSend[] = [];
    let free = Math.min(space, LANE_IN_FLIGHT_MAX - this.inFlightCount);
    for (const each of this.#listInOrder()) {
      if (free === 0 || each.entry.body === undefined) break;
      const outboxId = each.entry.number?.outboxId ?? this.#record.outboxId;
      const ahead = this.#findNewestInFlight();
      const isProven = this.isProven && outboxId === this.#record.outboxId;
      if (!isProven && ahead !== undefined) break;
      // The server only guarantees ordering within a single outbox, so first wait for the responses to any sends from
      // another outbox.
      if (ahead !== undefined && ahead.outboxId !== outboxId) break;
      this.#assignNumber(each, outboxId, ahead);
      each.step = 'numbering';
      picked.push(each);
      free -= 1;
    }
    return picked;
  }

  /** Returns numbered sends in numeric order, with those from a previous outbox first, followed by new sends in creation order. */
  #listInOrder(): PendingSend[] {
    const waiting = this.sends.filter(({ step }) => step === 'queued');
    const numbered = waiting.filter(({ entry }) => entry.number !== undefined);
    numbered.sort((a, b) => {
      const isOldA = a.entry.number?.outboxId !== this.#record.outboxId;
      const isOldB = b.entry.number?.outboxId !== this.#record.outboxId;
      if (isOldA !== isOldB) return isOldA ? -1 : 1;
      return (a.entry.number?.clientSeq ?? 0) - (b.entry.number?.clientSeq ?? 0);
    });
    const fresh = waiting.filter(
      ({ entry }) =>
        entry.number === undefined &&
        entry.hasFiles !== true &&
        getDependencies(entry).length === 0,
    );
    return [...numbered, ...fresh];
  }

  #assignNumber(each: PendingSend, outboxId: string, ahead: SendNumber | undefined): void {
    const after = Math.max(ahead?.clientSeq ?? 0, this.#accepted.get(outboxId) ?? 0);
    let number = each.entry.number;
    if (number === undefined) {
      number = { outboxId, clientSeq: this.#record.next, after };
      this.#record = { ...this.#record, next: this.#record.next + 1 };
      each.hasLeft = false;
    } else if (after < number.clientSeq) number = { ...number, after };
    // Otherwise a later number was accepted, so this send's outcome is already decided and the server will simply
    // report it again.
    invariant(number.after < number.clientSeq, 'outbox.after-below-number');
    each.entry = { ...each.entry, number };
  }

  #findNewestInFlight(): SendNumber | undefined {
    let newest: SendNumber | undefined;
    for (const { step, entry } of this.sends) {
      if (step !== 'numbering' && step !== 'in-flight') continue;
      const { number } = entry;
      if (number !== undefined && (newest === undefined || number.clientSeq > newest.clientSeq))
        newest = number;
    }
    return newest;
  }
}

/** Capped exponential backoff with jitter. */
export function computeRetryDelayMs(tries: number, { chance: jitter }: EventContext): number {
  return (0.5 + jitter / 2) * computeBackoffMs(tries, BACKOFF_BASE_MS, BACKOFF_MAX_MS);
}
