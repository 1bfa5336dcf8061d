/**
 * The timers that keep a connection alive or close it: the hello timeout, pings, token expiry and the drain deadline.
 * Times are based on the monotonic clock, and Infinity means that a timer is not set.
 */
import { alignDeadline } from '../../../core/concurrency/align-deadline.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import type { Reason } from '../../../core/errors.ts';
import { AUTH_WARNING_MS, DRAIN_CLOSE_MS, GRACE_CHECK_MS } from '../../../api/validation/limits.ts';

type DeadlineEvent =
  | { readonly is: 'close'; readonly reason: Reason }
  | { readonly is: 'warn'; readonly expiresInMs: number }
  | { readonly is: 'ping' }
  | { readonly is: 'move' };

/** Larger batches would delay messages by more than a few milliseconds. */
const PINGS_AT_ONCE = 160;
/** Clients that are warned together refresh together, so their sessions are updated in few statements. */
const WARNINGS_AT_ONCE = 64;
const USUAL_TOKEN_LIFE_MS = 600_000;

/** Moves a deadline back to a time at which the gateway sends pings. */
export function alignWithPings(dueMs: number, context: GatewayContext): number {
  return alignDeadline(
    dueMs,
    context.limits.pingIntervalMs,
    context.countConnections(),
    PINGS_AT_ONCE,
  );
}

export class ConnectionDeadlines {
  readonly #context: GatewayContext;
  #helloDueMs: number;
  #pingDueMs = Infinity;
  #pongDueMs = Infinity;
  #warnDueMs = Infinity;
  #expiryMs = Infinity;
  /** The expiry time that the client is warned of. During a grace period, `#expiryMs` is only the next check. */
  #endMs = Infinity;
  #isGraceEnding = false;
  #moveDueMs = Infinity;
  #drainDueMs = Infinity;

  constructor(context: GatewayContext, nowMs: number) {
    this.#context = context;
    this.#helloDueMs = nowMs + context.limits.helloTimeoutMs;
  }

  get nextMs(): number {
    return Math.min(
      this.#helloDueMs,
      this.#pingDueMs,
      this.#pongDueMs,
      this.#warnDueMs,
      this.#expiryMs,
      this.#moveDueMs,
      this.#drainDueMs,
    );
  }

  get isMoving(): boolean {
    return this.#drainDueMs !== Infinity;
  }

  /** The hello timeout does not run while the hello waits for its turn. */
  setQueued(isQueued: boolean, nowMs: number): void {
    this.#helloDueMs = isQueued ? Infinity : nowMs + this.#context.limits.helloTimeoutMs;
  }

  onAdmitted(lifeMs: number, nowMs: number): void {
    this.#helloDueMs = Infinity;
    this.#schedulePing(nowMs);
    this.onRenewed(lifeMs, nowMs);
  }

  /** The client is warned 60 to 70 s before its token expires, but never during the first half of the token's lifetime. */
  onRenewed(lifeMs: number, nowMs: number): void {
    this.#expiryMs = nowMs + Math.max(0, lifeMs);
    const periodMs = Math.min(lifeMs, USUAL_TOKEN_LIFE_MS);
    const connections = this.#context.countConnections();
    this.#warnDueMs = Math.max(
      nowMs + Math.max(0, lifeMs) / 2,
      alignDeadline(this.#expiryMs - AUTH_WARNING_MS, periodMs, connections, WARNINGS_AT_ONCE),
    );
    this.#endMs = this.#expiryMs;
    this.#isGraceEnding = false;
  }

  isExpired(nowMs: number): boolean {
    return nowMs >= this.#expiryMs;
  }

  /**
   * Lets the connection outlive its token. The grace period shrinks when the outage ends, so it is granted in short
   * steps. The client is warned again before the end.
   */
  grantGrace(remainingMs: number, nowMs: number): void {
    this.#expiryMs = nowMs + Math.min(remainingMs, GRACE_CHECK_MS);
    this.#endMs = nowMs + remainingMs;
    const isEnding = remainingMs <= AUTH_WARNING_MS;
    if (isEnding && !this.#isGraceEnding) this.#warnDueMs = nowMs;
    this.#isGraceEnding = isEnding;
  }

  /** Any frame from the client shows that it is alive. */
  onFrame(): void {
    this.#pongDueMs = Infinity;
  }

  /** Sets the deadline by which the client must move to a new connection. Infinity means no deadline. */
  setMoveDeadline(dueMs: number): void {
    this.#moveDueMs = dueMs;
  }

  /** Returns the events that are due. A close event is always returned on its own. */
  takeDue(nowMs: number): readonly DeadlineEvent[] {
    const reason = this.#getCloseReason(nowMs);
    if (reason !== undefined) return [{ is: 'close', reason }];
    const events: DeadlineEvent[] = [];
    if (nowMs >= this.#moveDueMs) {
      this.#moveDueMs = Infinity;
      this.#drainDueMs = nowMs + DRAIN_CLOSE_MS;
      events.push({ is: 'move' });
    }
    if (nowMs >= this.#warnDueMs) {
      this.#warnDueMs = Infinity;
      events.push({ is: 'warn', expiresInMs: Math.max(1, Math.round(this.#endMs - nowMs)) });
    }
    if (nowMs >= this.#pingDueMs) {
      this.#schedulePing(nowMs);
      // The timeout runs from the first unanswered ping, even if the ping interval is shorter than the timeout.
      this.#pongDueMs = Math.min(this.#pongDueMs, nowMs + this.#context.limits.pingTimeoutMs);
      events.push({ is: 'ping' });
    }
    return events;
  }

  #schedulePing(nowMs: number): void {
    this.#pingDueMs = alignWithPings(nowMs + this.#context.limits.pingIntervalMs, this.#context);
  }

  #getCloseReason(nowMs: number): Reason | undefined {
    if (nowMs >= this.#helloDueMs) return 'HELLO_TIMEOUT';
    if (nowMs >= this.#pongDueMs) return 'PING_TIMEOUT';
    if (nowMs >= this.#expiryMs) return 'TOKEN_EXPIRED';
    if (nowMs >= this.#drainDueMs) return 'DRAINING';
    return undefined;
  }
}
