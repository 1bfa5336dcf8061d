/**
 * Handles a live connection's requests to the broker: sends, calls and receipts. It counts in-flight requests, keeps
 * the sends to each conversation in order, and tracks which rows this connection sent.
 */
import { EMPTY, hex, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { methodOf, PUBLIC_METHODS, type MethodName } from '../api/method-names.ts';
import {
  dispatch,
  dispatchPublic,
  isPage,
  parseReport,
  type CallOutcome,
} from '../api/dispatcher.ts';
import { errorFrame } from './frames-out.ts';
import * as bounds from '../api/limits.ts';
import { MarkMerger } from './marks.ts';
import { markCommand } from '../api/mark-command.ts';
import { mediaChanged } from '../api/media-calls.ts';
import { badField } from '../api/refusals.ts';
import {
  inWordsOf,
  isJudged,
  judgementOf,
  tellSender,
  type Judgement,
} from '../api/judged-send.ts';
import { prepareSend, type PreparedSend, type SendRequest } from '../api/send.ts';
import type { Caller, Commit } from '../api/caller.ts';
import type { ClientFrame, Surroundings } from '../api/contract.ts';
import type { Effect, RowEvent } from './contract.ts';
import type { Position } from '../api/sync-token.ts';

type CallFrame = NonNullable<ClientFrame['call']>;
type ReceiptFrame = NonNullable<ClientFrame['receipt']>;

interface RequestsOptions {
  readonly surroundings: Surroundings;
  readonly caller: () => Caller;
  readonly emit: (effect: Effect) => void;
  /** Returns false once the connection has ended, so that responses are dropped. */
  readonly isOpen: () => boolean;
  readonly listed: (position: Position) => void;
}

/** The in-flight sends to one conversation. */
interface Lane {
  inFlight: number;
  /**
   * Sends that are queued, in order, behind a check on an earlier send. If the check looked up the other user in a
   * direct conversation, each callback receives the result as `isUnknown`.
   */
  waiting: ((isUnknown?: boolean) => void)[] | undefined;
}

const OUTBOXES_MAX = 4;
const OWN_SENDS_MAX = 512;

export class Requests {
  readonly #surroundings: Surroundings;
  readonly #caller: () => Caller;
  readonly #emit: (effect: Effect) => void;
  readonly #isOpen: () => boolean;
  readonly #listed: (position: Position) => void;
  #unanswered = 0;
  #pagesUnderWay = 0;
  /** Page requests that are waiting for earlier page requests to complete. They count as in flight, which limits their number. */
  #laterPages: (() => void)[] | undefined;
  readonly #lanes = new Map<string, Lane>();
  #marks: MarkMerger | undefined;
  #markRate: bounds.TokenBucket | undefined;
  /** The time at which to resend the markers that were sent since the last resend. */
  #repeatDueMs = Infinity;
  #repeatedMs = -Infinity;
  /** The outboxes that this connection sends from. Their rows are echoed without bodies. */
  readonly #outboxes: Uint8Array[] = [];
  /** The IDs of sends without an outbox whose rows have not been pushed yet. */
  #ownNames: Set<string> | undefined;

  constructor(options: RequestsOptions) {
    this.#surroundings = options.surroundings;
    this.#caller = options.caller;
    this.#emit = options.emit;
    this.#isOpen = options.isOpen;
    this.#listed = options.listed;
  }

  get nextMs(): number {
    return Math.min(this.#repeatDueMs, this.#marks?.nextDueMs ?? Infinity);
  }

  send(id: number, request: SendRequest): void {
    if (id <= 0) throw badField('id', 'is required: every send gets a reply');
    this.#checkUnanswered();
    this.#charge('live');
    const send = prepareSend(request, this.#caller(), this.#surroundings);
    const lane = this.#lane(send.conversationId);
    if (lane.inFlight >= this.#surroundings.limits.inflightSendsMax)
      throw tooMany('sends to this conversation');
    this.#remember(send);
    lane.inFlight++;
    this.#unanswered++;
    const begin = (isUnknown?: boolean): void => this.#begin(id, send, lane, isUnknown);
    if (lane.waiting !== undefined) lane.waiting.push(begin);
    else begin();
  }

  call(id: number, call: CallFrame): void {
    if (id <= 0) throw badField('id', 'is required: every call gets a reply');
    this.#checkUnanswered();
    const method = methodOf(call.method);
    this.#charge(method.startsWith('Auth.') ? 'requests' : 'live');
    const request = this.#surroundings.readRequest(method, call.request);
    const caller = this.#caller();
    const routine = PUBLIC_METHODS.has(method)
      ? dispatchPublic(method, request as object, this.#surroundings)
      : dispatch(method, request, caller, this.#surroundings);
    this.#unanswered++;
    const isOfPages = isPage(method);
    const begin = (): void =>
      this.#emit({
        is: 'run',
        routine,
        done: (outcome) => {
          this.#unanswered--;
          if (!this.#isOpen()) return;
          if (outcome instanceof ParleyError) this.#refuse(id, outcome);
          else this.#answer(id, method, outcome as CallOutcome);
          if (isOfPages) this.#endPage();
        },
      });
    if (isOfPages) this.#beginPage(begin);
    else begin();
  }

  report(id: number, report: ReceiptFrame, nowMs: number): void {
    const caller = this.#caller();
    const marks = parseReport(report, caller, this.#surroundings.epoch());
    this.#marks ??= new MarkMerger();
    this.#chargeMarks(marks.length, nowMs);
    this.#emit({ is: 'reported', marks });
    if (this.#repeatDueMs === Infinity) this.#repeatDueMs = nowMs + repeatAfterMs(caller.user);
    for (const mark of marks)
      if (this.#marks.offer(mark, this.#intervalOf(mark.conversation), nowMs))
        this.#emit({
          is: 'mark',
          command: markCommand(
            caller.user,
            mark.conversation,
            mark.deliveredThrough,
            mark.readThrough,
          ),
        });
    if (id > 0) this.#emit({ is: 'result', id, method: undefined, response: EMPTY });
  }

  #charge(limit: 'live' | 'requests'): void {
    const { isGranted, resetMs } = this.#surroundings.takeRequest(limit, this.#caller().userId);
    if (isGranted) return;
    const retryAfterMs = Math.ceil(resetMs);
    throw new ParleyError('RATE_LIMITED', 'too many requests per minute', {}, { retryAfterMs });
  }

  #chargeMarks(count: number, nowMs: number): void {
    this.#markRate ??= new bounds.TokenBucket(
      bounds.MARKS_PER_SECOND_MAX,
      bounds.MARKS_BURST_MAX,
      nowMs,
    );
    const retryAfterMs = this.#markRate.take(nowMs, count);
    if (retryAfterMs > 0)
      throw new ParleyError('RATE_LIMITED', 'too many markers per second', {}, { retryAfterMs });
  }

  /** Flushes the merged markers that are due by `untilMs`. */
  flushMarks(untilMs: number): void {
    if (this.#marks === undefined || this.#marks.nextDueMs > untilMs) return;
    const { user } = this.#caller();
    for (const command of this.#marks.due(untilMs, user, (id) => this.#intervalOf(id)))
      this.#emit({ is: 'mark', command });
  }

  /** Resends recent markers when due, because a busy store may have rejected some. */
  repeatMarksWhenDue(nowMs: number): void {
    if (nowMs < this.#repeatDueMs) return;
    this.#repeatDueMs = Infinity;
    this.repeatMarks();
    this.#repeatedMs = nowMs;
  }

  /** Resends recent markers, because any that were in flight on a failed Link are lost. */
  repeatMarks(): void {
    if (this.#marks === undefined) return;
    const { user } = this.#caller();
    for (const command of this.#marks.toldSince(this.#repeatedMs, user))
      this.#emit({ is: 'mark', command });
  }

  /** Whether this connection sent the row, and therefore has its body. */
  isOwn(row: RowEvent): boolean {
    if (this.#outboxes.length === 0 && this.#ownNames === undefined) return false;
    if (!sameBytes(row.device, this.#caller().device)) return false;
    for (const outbox of this.#outboxes) if (sameBytes(outbox, row.outbox)) return true;
    return this.#ownNames?.delete(hex(row.clientMessageId)) ?? false;
  }

  /** Runs the checks that the log cannot perform, then proposes the send. Later sends wait in the meantime. */
  #begin(id: number, send: PreparedSend, lane: Lane, isUnknown: boolean | undefined): void {
    const { peer, forwardOf, mediaIds, commit } = send;
    const isAsked = send.isVariantReaction || isJudged(this.#caller(), this.#surroundings);
    if (forwardOf !== undefined || mediaIds.length > 0 || commit !== undefined || isAsked) {
      lane.waiting = [];
      this.#emit({
        is: 'run',
        routine: judgementOf(send, this.#caller(), this.#surroundings),
        done: (judgement) => {
          const goOn = (): void => this.#goOn(lane);
          if (judgement instanceof ParleyError) this.#answered(id, send, judgement);
          else if ((judgement as Judgement).changed !== undefined)
            // A later send may edit this message, so it must wait until the sender has been notified of the change.
            return this.#propose(id, send, judgement as Judgement, goOn);
          else this.#propose(id, send, judgement as Judgement);
          goOn();
        },
      });
    } else if (peer === undefined || isUnknown !== undefined)
      this.#propose(
        id,
        send,
        isUnknown === true && peer !== undefined ? { veto: 'USER_UNKNOWN' } : {},
      );
    else this.#askAbout(peer, lane, (isNobody) => this.#begin(id, send, lane, isNobody));
  }

  /** The first send to a direct conversation checks whether the other user exists. */
  #askAbout(peer: Uint8Array, lane: Lane, go: (isUnknown: boolean) => void): void {
    lane.waiting = [];
    this.#emit({
      is: 'unknown-users',
      users: [peer],
      done: (outcome) => {
        // If the user lookup is unavailable, the send proceeds. At worst, the log holds a direct conversation with a
        // nonexistent user.
        const isUnknown = !(outcome instanceof ParleyError) && outcome.length > 0;
        go(isUnknown);
        this.#goOn(lane, isUnknown);
      },
    });
  }

  #goOn(lane: Lane, isUnknown?: boolean): void {
    const waiting = lane.waiting ?? [];
    lane.waiting = undefined;
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      next(isUnknown);
      // That send also started a check, so the remaining sends queue behind it.
      const later = (lane as Lane).waiting;
      if (later !== undefined) return void later.push(...waiting);
    }
  }

  /** For a message that was modified, `told` is called once the sender has been notified of the outcome. */
  #propose(id: number, send: PreparedSend, judgement: Judgement, told?: () => void): void {
    this.#emit({
      is: 'send',
      command: send.command(judgement.veto, judgement.changed),
      done: (outcome) => {
        const isRefused = outcome instanceof ParleyError;
        this.#answered(id, send, isRefused ? inWordsOf(judgement, outcome, send) : outcome);
        if (told === undefined) return;
        if (isRefused) told();
        else this.#tell(send, judgement, { commit: outcome, told });
      },
    });
    if (send.changes > 0)
      this.#emit({ is: 'run', routine: mediaChanged(send), done: () => undefined });
  }

  /** If this fails, the only effect is that the sending device shows the original text until it refetches the message. */
  #tell(
    send: PreparedSend,
    judgement: Judgement,
    { commit, told }: { readonly commit: Commit; readonly told: () => void },
  ): void {
    const context = { commit, caller: this.#caller(), surroundings: this.#surroundings };
    const routine = tellSender(send, judgement, context);
    this.#emit({ is: 'run', routine, done: told });
  }

  #answered(id: number, send: PreparedSend, outcome: Commit | ParleyError): void {
    const { conversation, conversationId } = send;
    this.#unanswered--;
    this.#leave(conversationId);
    if (!this.#isOpen()) return;
    if (outcome instanceof ParleyError) this.#refuse(id, outcome);
    else this.#emit({ is: 'commit', id, conversation, conversationId, commit: outcome });
  }

  #answer(id: number, method: MethodName, { response, position }: CallOutcome): void {
    this.#emit({ is: 'result', id, method, response });
    if (position !== undefined) this.#listed(position);
  }

  #beginPage(begin: () => void): void {
    if (this.#pagesUnderWay >= bounds.PAGES_UNDER_WAY_MAX) {
      (this.#laterPages ??= []).push(begin);
      return;
    }
    this.#pagesUnderWay++;
    begin();
  }

  #endPage(): void {
    this.#pagesUnderWay--;
    const next = this.#laterPages?.shift();
    if (next !== undefined) this.#beginPage(next);
  }

  #refuse(id: number, error: ParleyError): void {
    this.#emit({ is: 'frame', frame: errorFrame(id, error) });
  }

  #checkUnanswered(): void {
    if (this.#unanswered >= this.#surroundings.limits.inflightRequestsMax)
      throw tooMany('requests');
  }

  #lane(conversationId: string): Lane {
    let lane = this.#lanes.get(conversationId);
    if (lane === undefined) {
      lane = { inFlight: 0, waiting: undefined };
      this.#lanes.set(conversationId, lane);
    }
    return lane;
  }

  #leave(conversationId: string): void {
    const lane = this.#lanes.get(conversationId);
    if (lane === undefined) return;
    lane.inFlight--;
    if (lane.inFlight === 0) this.#lanes.delete(conversationId);
  }

  #remember(send: PreparedSend): void {
    const { outbox } = send;
    if (outbox === undefined) {
      this.#ownNames ??= new Set();
      if (this.#ownNames.size >= OWN_SENDS_MAX) this.#ownNames.clear();
      this.#ownNames.add(hex(send.clientMessageId));
      return;
    }
    if (this.#outboxes.some((known) => sameBytes(known, outbox))) return;
    if (this.#outboxes.length >= OUTBOXES_MAX) this.#outboxes.shift();
    this.#outboxes.push(outbox);
  }

  #intervalOf(conversation: Uint8Array): number {
    return this.#surroundings.isLargeGroup(conversation)
      ? bounds.MARK_INTERVAL_LARGE_MS
      : bounds.MARK_INTERVAL_MS;
  }
}

function tooMany(what: string): ParleyError {
  return new ParleyError(
    'IN_FLIGHT_EXCEEDED',
    `too many pending ${what}`,
    {},
    { retryAfterMs: 100 },
  );
}

/**
 * Staggers marker resends across users. After a gateway or store starts, all users connect at once. If they also resent
 * their markers at once, a busy store would reject some markers a second time, and those markers would be lost.
 */
function repeatAfterMs(user: Uint8Array): number {
  const share = (((user[14] ?? 0) << 8) | (user[15] ?? 0)) % bounds.MARK_REPEAT_SPREAD_MS;
  return bounds.CHECK_INTERVAL_MS + share;
}
