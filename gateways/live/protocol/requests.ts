/**
 * Handles a live connection's requests to the broker: sends, calls and receipts. It counts in-flight requests, keeps
 * the sends to each conversation in order, and tracks which rows this connection sent.
 */
import { EMPTY, hex, sameBytes } from '../../../core/bytes.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';
import { TransientMap } from '../../../core/collections/transient-map.ts';
import type { MethodName } from '../../../api/methods/method-names.ts';
import { dispatch, type CallOutcome } from '../../../api/dispatch/dispatcher.ts';
import { parseAddress, type Address } from '../../../api/methods/address.ts';
import { METHOD_RULES, parseMethod } from '../../../api/methods/method-table.ts';
import { getShard } from '../../../api/sync/availability.ts';
import { errorFrame } from './server-frames.ts';
import * as bounds from '../../../api/validation/limits.ts';
import { MarkerCoalescer, type MarkerPositions } from './marker-coalescer.ts';
import { reportMediaChange } from '../../../api/media/media-calls.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import {
  toSenderError,
  encodeDecidedSend,
  notifySender,
  type SendDecision,
} from '../../../api/messages/send-checks.ts';
import { prepareSend, type PreparedSend, type SendRequest } from '../../../api/messages/send.ts';
import type { Caller, Commit } from '../../../api/methods/caller.ts';
import type { ClientFrame, GatewayContext } from '../../../api/methods/contract.ts';
import type { Done, Effect, RowEvent } from './contract.ts';
import type { SyncPosition } from '../../../api/sync/sync-token.ts';
import { parseReport } from '../../../api/messages/message-calls.ts';
import { toSendAddress } from '../../../api/policy/direct-access.ts';
import { authorizeSend, needsAuthorization } from '../../../api/messages/send-policy.ts';

type CallFrame = NonNullable<ClientFrame['call']>;
type ReceiptFrame = NonNullable<ClientFrame['receipt']>;

interface RequestsOptions {
  readonly surroundings: GatewayContext;
  readonly caller: () => Caller;
  readonly emit: (effect: Effect) => void;
  /** Returns false once the connection has ended, so that responses are dropped. */
  readonly isOpen: () => boolean;
  readonly onListed: (position: SyncPosition) => void;
}

/** The in-flight sends to one conversation. */
interface Lane {
  inFlight: number;
  /**
   * Sends that are queued, in order, while an earlier send is being checked. If the check looked up the other user in a
   * direct conversation, each callback receives the result as `isUnknown`.
   */
  waiting: ((isUnknown?: boolean) => void)[] | undefined;
}

const OUTBOXES_MAX = 4;
const OWN_SENDS_MAX = 512;
const MARKER_RESEND_MS = 5 * 60_000;
/** The wait before a push. For this long after a gap, a marker may cover a missed row whose push is about to be sent. */
const HOLD_PAUSE_MS = 5_000;
/** If a token expires sooner, its refresh skips the batch, because the client may need the time for retries. */
const URGENT_REFRESH_MS = bounds.AUTH_WARNING_MS / 2;

export class Requests {
  readonly #context: GatewayContext;
  readonly #caller: () => Caller;
  readonly #emit: (effect: Effect) => void;
  readonly #isOpen: () => boolean;
  readonly #onListed: (position: SyncPosition) => void;
  #inFlight = 0;
  /** Reads can wait for their work budget, so they have an in-flight limit of their own. */
  #readsInFlight = 0;
  #pagesInFlight = 0;
  /**
   * Page requests that are waiting for earlier ones to complete. They count toward the in-flight limit, so this queue
   * cannot grow indefinitely.
   */
  #queuedPages: (() => void)[] | undefined;
  #lanes: TransientMap<string, Lane> | undefined;
  #markers: MarkerCoalescer | undefined;
  #markerRate: bounds.TokenBucket | undefined;
  /** When to next resend unconfirmed markers. */
  #resendDueMs = Infinity;
  /** The delivery markers of rows that arrive before this time are not held. */
  #holdsFromMs = 0;
  /** The outboxes that this connection sends from. Their rows are echoed without bodies. */
  #outboxes: readonly Uint8Array[] = [];
  /** The IDs of messages that were sent without an outbox and whose rows have not been pushed yet. */
  #ownMessageIds: Set<string> | undefined;
  #lastRecipient: { readonly to: string; readonly address: Address } | undefined;

  constructor(options: RequestsOptions) {
    this.#context = options.surroundings;
    this.#caller = options.caller;
    this.#emit = options.emit;
    this.#isOpen = options.isOpen;
    this.#onListed = options.onListed;
  }

  get isIdle(): boolean {
    return this.#inFlight === 0 && this.#readsInFlight === 0;
  }

  get nextMs(): number {
    return Math.min(this.#resendDueMs, this.#markers?.nextDueMs ?? Infinity);
  }

  send(id: number, request: SendRequest): void {
    if (id <= 0) throw badField('id', 'is required: every send gets a reply');
    this.#checkInFlight(this.#inFlight);
    this.#context.admitFrame('Messages.Send', this.#caller());
    const address = toSendAddress(this.#parseRecipient(request.to), this.#caller(), this.#context);
    const send = prepareSend(request, this.#caller(), this.#context, address);
    const lane = this.#getLane(send.conversationId);
    if (lane.inFlight >= this.#context.limits.inflightSendsMax)
      throw inFlightExceeded('sends to this conversation');
    this.#trackOwnSend(send);
    lane.inFlight++;
    this.#inFlight++;
    const begin = (isUnknown?: boolean): void => this.#beginSend(id, send, lane, isUnknown);
    if (lane.waiting !== undefined) lane.waiting.push(begin);
    else begin();
  }

  call(id: number, call: CallFrame): void {
    if (id <= 0) throw badField('id', 'is required: every call gets a reply');
    const method = parseMethod(call.method);
    const { isRead, paged: isOfPages } = METHOD_RULES[method];
    this.#checkInFlight(isRead ? this.#readsInFlight : this.#inFlight);
    const caller = this.#caller();
    this.#context.admitFrame(method, caller);
    const request = this.#context.readRequest(method, call.request);
    const routine = dispatch(method, request, caller, this.#context);
    if (isRead) this.#readsInFlight++;
    else this.#inFlight++;
    const refresh = method === 'Auth.Refresh' ? this.#classifyRefresh(caller) : undefined;
    const begin = (): void =>
      this.#emit({
        is: 'run',
        routine,
        refresh,
        isRead,
        done: (outcome) => {
          if (isRead) this.#readsInFlight--;
          else this.#inFlight--;
          if (!this.#isOpen()) return;
          if (outcome instanceof ParleyError) this.#reject(id, outcome);
          else this.#respond(id, method, outcome as CallOutcome);
          if (isOfPages) this.#endPage();
        },
      });
    if (isOfPages) this.#beginPage(begin);
    else begin();
  }

  #classifyRefresh({ expiresAtMs }: Caller): 'batched' | 'urgent' {
    return expiresAtMs - this.#context.wallMs() > URGENT_REFRESH_MS ? 'batched' : 'urgent';
  }

  reportReceipts(id: number, report: ReceiptFrame, nowMs: number): void {
    const caller = this.#caller();
    const marks = parseReport(report, caller, this.#context.epoch());
    this.#markers ??= new MarkerCoalescer();
    this.#chargeMarkers(marks.length, nowMs);
    this.#emit({ is: 'reported', marks });
    if (this.#resendDueMs === Infinity) this.#resendDueMs = nowMs + getResendDelayMs(caller.user);
    for (const mark of marks) {
      const intervalMs = this.#getMarkerInterval(mark.conversation);
      const command = this.#markers.offer(mark, caller.user, intervalMs, nowMs);
      if (command !== undefined) this.#emit({ is: 'mark', command });
    }
    if (id > 0) this.#emit({ is: 'result', id, method: undefined, response: EMPTY });
  }

  #chargeMarkers(count: number, nowMs: number): void {
    this.#markerRate ??= new bounds.TokenBucket(
      bounds.MARKERS_PER_SECOND_MAX,
      bounds.MARKERS_BURST_MAX,
      nowMs,
    );
    const retryAfterMs = this.#markerRate.take(nowMs, count);
    if (retryAfterMs > 0)
      throw retryError('RATE_LIMITED', 'too many markers per second', retryAfterMs);
  }

  /** Flushes the merged markers that are due by `untilMs`. */
  flushMarkers(untilMs: number): void {
    if (this.#markers === undefined || this.#markers.nextDueMs > untilMs) return;
    const { user } = this.#caller();
    for (const command of this.#markers.takeDue(untilMs, user, (id) => this.#getMarkerInterval(id)))
      this.#emit({ is: 'mark', command });
  }

  /** Records a row that the client is expected to report as delivered. */
  expectMarker({ conversationId, sequence, hold, device }: RowEvent): void {
    if (hold === undefined || sameBytes(device, this.#caller().device)) return;
    const untilMs = hold.fromMs < this.#holdsFromMs ? -Infinity : hold.untilMs;
    (this.#markers ??= new MarkerCoalescer()).recordRow(
      conversationId,
      sequence,
      untilMs,
      hold.fromMs,
    );
  }

  /** Releases the held delivery markers, and holds none for a while. */
  pauseHolds(nowMs: number, extraMs = 0): void {
    this.#holdsFromMs = Math.max(this.#holdsFromMs, Math.ceil(nowMs + extraMs + HOLD_PAUSE_MS));
    this.#markers?.releaseHeld(nowMs);
  }

  /** Needs no timer, because pings wake an idle connection. The rate limit has refilled by the time it is dropped. */
  dropIdleMarkers(nowMs: number): void {
    this.#markers?.dropIdle(nowMs);
    if (this.#markers?.isEmpty !== true) return;
    this.#markers = undefined;
    this.#markerRate = undefined;
    this.#resendDueMs = Infinity;
  }

  confirmMarkers(conversationId: string, receipt: MarkerPositions, nowMs: number): void {
    (this.#markers ??= new MarkerCoalescer()).confirm(conversationId, receipt, nowMs);
  }

  /** Resends unconfirmed markers when due, because a busy store may have rejected them. */
  resendMarkersIfDue(nowMs: number): void {
    if (nowMs < this.#resendDueMs || this.#markers === undefined) return;
    const { user } = this.#caller();
    const isUnavailable = (conversation: Uint8Array): boolean =>
      this.#context.isShardUnavailable(getShard(conversation, this.#context));
    for (const command of this.#markers.takeOverdue(nowMs, user, isUnavailable))
      this.#emit({ is: 'mark', command });
    this.#resendDueMs = this.#markers.hasUnconfirmed ? nowMs + getResendDelayMs(user) : Infinity;
  }

  /** Resends unconfirmed markers, because any that were in flight on a failed Link are lost. */
  resendMarkers(): void {
    if (this.#markers === undefined) return;
    for (const command of this.#markers.getUnconfirmed(this.#caller().user))
      this.#emit({ is: 'mark', command });
  }

  /** Frees the state of completed sends, because most connections send rarely. */
  dropIdleLanes(): void {
    if (this.#lanes?.size === 0) this.#lanes = undefined;
    this.#lastRecipient = undefined;
  }

  /** Whether this connection sent the row, and therefore has its body. */
  isOwnRow(row: RowEvent): boolean {
    if (this.#outboxes.length === 0 && this.#ownMessageIds === undefined) return false;
    if (!sameBytes(row.device, this.#caller().device)) return false;
    for (const outbox of this.#outboxes) if (sameBytes(outbox, row.outbox)) return true;
    return this.#ownMessageIds?.delete(hex(row.clientMessageId)) ?? false;
  }

  /**
   * Keeps the last address, because deriving a DM's ID takes a hash. The address depends only on the text and on the
   * connection's user, who never changes. It grants no access.
   */
  #parseRecipient(to: string): Address {
    if (this.#lastRecipient?.to !== to)
      this.#lastRecipient = { to, address: parseAddress(to, this.#caller().user, 'to') };
    return this.#lastRecipient.address;
  }

  /** Runs the checks that the log cannot perform, then proposes the message. Subsequent sends are queued in the meantime. */
  #beginSend(id: number, send: PreparedSend, lane: Lane, isUnknown: boolean | undefined): void {
    const { peer } = send;
    if (needsAuthorization(send, this.#caller(), this.#context)) {
      lane.waiting = [];
      this.#emit({
        is: 'run',
        routine: authorizeSend(send, this.#caller(), this.#context),
        done: (judgement) => {
          const goOn = (): void => this.#resumeLane(lane);
          if (judgement instanceof ParleyError) this.#onSendResult(id, send, judgement);
          else if ((judgement as SendDecision).changed !== undefined)
            // A later send may edit this message, so it must wait until the sender has been notified of the change.
            return this.#propose(id, send, judgement as SendDecision, goOn);
          else this.#propose(id, send, judgement as SendDecision);
          goOn();
        },
      });
    } else if (
      peer === undefined ||
      isUnknown !== undefined ||
      this.#context.isKnownUser?.(peer) === true
    )
      this.#propose(
        id,
        send,
        isUnknown === true && peer !== undefined ? { veto: 'USER_UNKNOWN' } : {},
      );
    else this.#lookUpPeer(peer, lane, (isMissing) => this.#beginSend(id, send, lane, isMissing));
  }

  /** On the first send to a direct conversation, checks whether the other user exists. */
  #lookUpPeer(peer: Uint8Array, lane: Lane, go: (isUnknown: boolean) => void): void {
    lane.waiting = [];
    this.#emit({
      is: 'unknown-users',
      users: [peer],
      done: (outcome) => {
        // If the user lookup is unavailable, let the send proceed. At worst, the log ends up with a direct conversation
        // with a nonexistent user.
        const isUnknown = !(outcome instanceof ParleyError) && outcome.length > 0;
        go(isUnknown);
        this.#resumeLane(lane, isUnknown);
      },
    });
  }

  #resumeLane(lane: Lane, isUnknown?: boolean): void {
    const waiting = lane.waiting ?? [];
    lane.waiting = undefined;
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      next(isUnknown);
      // That send also started a check, so the remaining sends queue behind it.
      const later = (lane as Lane).waiting;
      if (later !== undefined) return void later.push(...waiting);
    }
  }

  /** For a message that was modified, `onNotified` is called once the sender has been notified of the outcome. */
  #propose(id: number, send: PreparedSend, judgement: SendDecision, onNotified?: () => void): void {
    const command = encodeDecidedSend(send, judgement);
    const respond = this.#createResponder(id, send, judgement);
    const done: Done<Commit> =
      onNotified === undefined
        ? respond
        : (outcome) => {
            respond(outcome);
            if (outcome instanceof ParleyError) onNotified();
            else this.#notifySender(send, judgement, { commit: outcome, onNotified });
          };
    this.#emit({ is: 'send', command, done });
    if (send.changes > 0)
      this.#emit({ is: 'run', routine: reportMediaChange(send), done: () => undefined });
  }

  /** The callback does not keep `send` alive, because copying in-flight messages would dominate garbage collection. */
  #createResponder(
    id: number,
    { conversation, conversationId, content }: PreparedSend,
    judgement: SendDecision,
  ): (outcome: Commit | ParleyError) => void {
    const sealed = content?.sealed === undefined ? undefined : content;
    return (outcome) =>
      this.#onSendResult(
        id,
        { conversation, conversationId },
        outcome instanceof ParleyError
          ? toSenderError(judgement, outcome, { content: sealed })
          : outcome,
      );
  }

  /** If this fails, the only effect is that the sending device shows the original text until it refetches the message. */
  #notifySender(
    send: PreparedSend,
    judgement: SendDecision,
    { commit, onNotified }: { readonly commit: Commit; readonly onNotified: () => void },
  ): void {
    const context = { commit, caller: this.#caller(), surroundings: this.#context };
    const routine = notifySender(send, judgement, context);
    this.#emit({ is: 'run', routine, done: onNotified });
  }

  #onSendResult(id: number, send: Omit<Address, 'peer'>, outcome: Commit | ParleyError): void {
    const { conversation, conversationId } = send;
    this.#inFlight--;
    this.#releaseLane(conversationId);
    if (!this.#isOpen()) return;
    if (outcome instanceof ParleyError) this.#reject(id, outcome);
    else this.#emit({ is: 'commit', id, conversation, conversationId, commit: outcome });
  }

  #respond(id: number, method: MethodName, { response, position }: CallOutcome): void {
    this.#emit({ is: 'result', id, method, response });
    if (position !== undefined) this.#onListed(position);
  }

  #beginPage(begin: () => void): void {
    if (this.#pagesInFlight >= bounds.PAGES_IN_FLIGHT_MAX) {
      (this.#queuedPages ??= []).push(begin);
      return;
    }
    this.#pagesInFlight++;
    begin();
  }

  #endPage(): void {
    this.#pagesInFlight--;
    const next = this.#queuedPages?.shift();
    if (next !== undefined) this.#beginPage(next);
  }

  #reject(id: number, error: ParleyError): void {
    this.#emit({ is: 'frame', frame: errorFrame(id, error) });
  }

  #checkInFlight(count: number): void {
    if (count >= this.#context.limits.inflightRequestsMax) throw inFlightExceeded('requests');
  }

  #getLane(conversationId: string): Lane {
    this.#lanes ??= new TransientMap();
    let lane = this.#lanes.get(conversationId);
    if (lane === undefined) {
      lane = { inFlight: 0, waiting: undefined };
      this.#lanes.set(conversationId, lane);
    }
    return lane;
  }

  #releaseLane(conversationId: string): void {
    const lane = this.#lanes?.get(conversationId);
    if (lane === undefined) return;
    lane.inFlight--;
    if (lane.inFlight === 0) this.#lanes?.delete(conversationId);
  }

  #trackOwnSend(send: PreparedSend): void {
    const { outbox } = send;
    if (outbox === undefined) {
      this.#ownMessageIds ??= new Set();
      if (this.#ownMessageIds.size >= OWN_SENDS_MAX) this.#ownMessageIds.clear();
      this.#ownMessageIds.add(hex(send.clientMessageId));
      return;
    }
    if (this.#outboxes.some((known) => sameBytes(known, outbox))) return;
    this.#outboxes = [...this.#outboxes, outbox].slice(-OUTBOXES_MAX);
  }

  #getMarkerInterval(conversation: Uint8Array): number {
    return this.#context.isLargeGroup(conversation)
      ? bounds.MARKER_INTERVAL_LARGE_MS
      : bounds.MARKER_INTERVAL_MS;
  }
}

function inFlightExceeded(what: string): ParleyError {
  return retryError('IN_FLIGHT_EXCEEDED', `too many pending ${what}`, 100);
}

/**
 * Staggers marker resends across users. After a gateway or store starts, all users connect at once. If they also resent
 * their markers at once, a busy store would reject some markers a second time, and those markers would be lost.
 */
function getResendDelayMs(user: Uint8Array): number {
  const share = (((user[14] ?? 0) << 8) | (user[15] ?? 0)) % bounds.MARKER_RESEND_SPREAD_MS;
  return MARKER_RESEND_MS + share;
}
