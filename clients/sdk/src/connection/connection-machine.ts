/**
 * Decides when to connect, which credential to use, and when to give up. This is a pure state machine that takes events
 * and the current time and returns effects. There is only one connection at a time, and the driver ignores events from
 * earlier connections.
 *
 * A credential is requested at startup, when the server warns that the current one is expiring, and after a rejection,
 * but not on every reconnect. Expired credentials are rejected locally, unless the server reports that it cannot renew
 * them right now. The delay between attempts increases with each
 * failure, but is cut short when the network comes back or the user returns to the app.
 */
import { computeBackoffMs } from '../../../../core/portable/backoff.ts';
import type { Phase } from '../client-interface.ts';
import { toKnownReason } from '../protocol/errors.ts';
import type { EventContext } from '../host.ts';
import { REASONS, type Reason } from '../../../../core/portable/reasons.ts';

const SLOW_MS = 5_000;
/** Once a connection has lasted this long, the failure count is reset. */
const STABLE_MS = 5_000;
const NUDGE_MS_MAX = 1_000;
const BASE_MS = 500;
const MAX_MS = 30_000;

const TIMERS = ['retry', 'ready', 'slow', 'stable', 'drain', 'credential'] as const;

export type TimerName = (typeof TIMERS)[number];

export type ConnectionEvent =
  | { readonly is: 'start' }
  | { readonly is: 'stop'; readonly reason?: Reason }
  | { readonly is: 'credential'; readonly token: string; readonly expiresInMs: number }
  /** `token` is the last token, if the credential function supplied it. */
  | {
      readonly is: 'credential-failed';
      readonly reason: Reason;
      readonly retryAfterMs: number;
      readonly token?: string;
    }
  | { readonly is: 'opened' }
  /** A ping got no response. */
  | { readonly is: 'silent' }
  | { readonly is: 'ready'; readonly baseMs: number; readonly maxMs: number }
  | { readonly is: 'caught-up' }
  | { readonly is: 'refused'; readonly reason: Reason; readonly retryAfterMs: number }
  | { readonly is: 'expiring' }
  | { readonly is: 'drain'; readonly reconnectAfterMs: number }
  | { readonly is: 'closed'; readonly code: number; readonly reason: string }
  | { readonly is: 'signal'; readonly signal: 'online' | 'offline' | 'wake' }
  | { readonly is: 'timer'; readonly name: TimerName };

export type ConnectionEffect =
  | { readonly is: 'open' }
  | { readonly is: 'hello'; readonly token: string }
  | { readonly is: 'auth'; readonly token: string }
  | { readonly is: 'ping' }
  /** Close the socket, with a `bye` if the connection was live. */
  | { readonly is: 'close' }
  | { readonly is: 'credential'; readonly why: 'start' | 'expiring' | 'refused' }
  | { readonly is: 'timer'; readonly name: TimerName; readonly ms: number }
  | { readonly is: 'clear'; readonly name: TimerName }
  | { readonly is: 'signed-out'; readonly reason: Reason }
  | { readonly is: 'replaced' };

type Mode = 'stopped' | 'waiting' | 'asking' | 'opening' | 'greeting' | 'catching-up' | 'live';

const SIGNED_OUT: ReadonlySet<Reason> = new Set<Reason>([
  'SESSION_REVOKED',
  'DEVICE_UNKNOWN',
  'ACCOUNT_SUSPENDED',
  'REFRESH_REUSED',
  'LOGIN_FAILED',
  // The credential belongs to a different account than the local data.
  'SENDER_MISMATCH',
]);

export class ConnectionMachine {
  readonly #readyMsMax: number;
  #mode: Mode = 'stopped';
  #effects: ConnectionEffect[] = [];
  #attempts = 0;
  #baseMs = BASE_MS;
  #maxMs = MAX_MS;
  #token = '';
  #tokenExpiryMs = 0;
  #isFetching = false;
  #hasFetched = false;
  /** The number of consecutive failures to get a new credential while connected. */
  #fetchFailures = 0;
  /** The number of consecutive credential rejections without a `ready` in between. */
  #rejections = 0;
  /** The earliest time at which the server allows a new attempt. */
  #notBeforeMs = 0;
  #nextTryAtMs: number | undefined;
  #reason: Reason | undefined;
  #isSlow = false;

  /** `readyMsMax` is the timeout for one attempt. */
  constructor(readyMsMax: number) {
    this.#readyMsMax = readyMsMax;
  }

  get phase(): Phase {
    if (this.#mode === 'waiting') return 'offline';
    if (this.#mode === 'asking' || this.#mode === 'opening' || this.#mode === 'greeting')
      return 'connecting';
    return this.#mode;
  }

  get reason(): Reason | undefined {
    return this.#reason;
  }

  get isSlow(): boolean {
    return this.#isSlow;
  }

  /** The time of the next attempt, as a wall-clock time. */
  get nextTryAtMs(): number | undefined {
    return this.#nextTryAtMs;
  }

  /** Whether frames other than hello may be sent. */
  get isReady(): boolean {
    return this.#mode === 'catching-up' || this.#mode === 'live';
  }

  step(event: ConnectionEvent, moment: EventContext): readonly ConnectionEffect[] {
    this.#effects = [];
    this.#handle(event, moment);
    return this.#effects;
  }

  #handle(event: ConnectionEvent, moment: EventContext): void {
    switch (event.is) {
      case 'start':
        if (this.#mode === 'stopped') this.#start(moment);
        return;
      case 'stop':
        return this.#stop(event.reason);
      case 'credential':
        return this.#onCredential(event, moment);
      case 'credential-failed':
        return this.#onCredentialError(event, moment);
      case 'opened':
        if (this.#mode !== 'opening') return;
        this.#mode = 'greeting';
        this.#effects.push({ is: 'hello', token: this.#token });
        return;
      case 'silent':
        if (this.isReady) this.#backOff('PING_TIMEOUT', 0, moment);
        return;
      case 'ready':
        return this.#onReady(event);
      case 'caught-up':
        if (this.#mode !== 'catching-up') return;
        this.#mode = 'live';
        this.#clearSlow();
        return;
      case 'refused':
        return this.#onEnd(event.reason, event.retryAfterMs, moment);
      case 'expiring':
        return this.#requestCredential('expiring');
      case 'drain':
        // Add jitter, so that clients do not all hit the next server at once when their server shuts down.
        return this.#setTimer('drain', moment.chance * event.reconnectAfterMs);
      case 'closed':
        return this.#onClose(event.code, event.reason, moment);
      case 'signal':
        return this.#onSignal(event.signal, moment);
      case 'timer':
        return this.#onTimeout(event.name, moment);
    }
  }

  #start(moment: EventContext): void {
    this.#reason = undefined;
    this.#attempts = 0;
    this.#rejections = 0;
    this.#notBeforeMs = 0;
    this.#setTimer('slow', SLOW_MS);
    this.#connect(moment);
  }

  #stop(reason: Reason | undefined): void {
    const wasOpen = this.#hasSocket();
    this.#mode = 'stopped';
    this.#reason = reason;
    this.#nextTryAtMs = undefined;
    this.#isSlow = false;
    for (const name of TIMERS) this.#effects.push({ is: 'clear', name });
    if (wasOpen) this.#effects.push({ is: 'close' });
  }

  #connect(moment: EventContext): void {
    this.#nextTryAtMs = undefined;
    if (this.#token !== '' && moment.monotonicMs < this.#tokenExpiryMs) return this.#open();
    this.#mode = 'asking';
    const why = this.#rejections > 0 ? 'refused' : this.#hasFetched ? 'expiring' : 'start';
    this.#requestCredential(why);
  }

  #open(): void {
    this.#mode = 'opening';
    this.#effects.push({ is: 'open' });
    this.#setTimer('ready', this.#readyMsMax);
  }

  #requestCredential(why: 'start' | 'expiring' | 'refused'): void {
    if (this.#isFetching) return;
    this.#isFetching = true;
    this.#hasFetched = true;
    this.#effects.push({ is: 'credential', why });
  }

  #onCredential(
    event: { readonly token: string; readonly expiresInMs: number },
    moment: EventContext,
  ): void {
    this.#isFetching = false;
    if (event.expiresInMs <= 0) {
      // Reject an expired credential locally, since the server would reject it too.
      if (this.#mode === 'asking') this.#backOff('TOKEN_EXPIRED', 0, moment);
      else this.#retryCredential(0, moment);
      return;
    }
    this.#fetchFailures = 0;
    this.#token = event.token;
    this.#tokenExpiryMs = moment.monotonicMs + event.expiresInMs;
    if (this.#mode === 'asking') this.#open();
    else if (this.isReady) this.#effects.push({ is: 'auth', token: event.token });
  }

  #onCredentialError(
    event: { readonly reason: Reason; readonly retryAfterMs: number; readonly token?: string },
    moment: EventContext,
  ): void {
    this.#isFetching = false;
    if (this.#mode === 'stopped') return;
    // If a refresh fails with one of these errors, the session has ended. The same errors for an access token only mean
    // that the token needs to be refreshed.
    const isOver =
      SIGNED_OUT.has(event.reason) ||
      event.reason === 'TOKEN_INVALID' ||
      event.reason === 'TOKEN_EXPIRED';
    if (isOver) return this.#signOut(event.reason);
    if (this.#mode !== 'asking') return this.#retryCredential(event.retryAfterMs, moment);
    this.#token = event.token ?? this.#token;
    // A retry delay shows that the server responded. While its database is unavailable, the server accepts the last
    // token and immediately warns of its expiry, which restarts the renewal.
    if (this.#token === '' || event.retryAfterMs === 0)
      return this.#backOff(event.reason, event.retryAfterMs, moment);
    this.#tokenExpiryMs = 0;
    this.#notBeforeMs = moment.monotonicMs + event.retryAfterMs;
    this.#open();
  }

  /** Retries the credential request with backoff, because the current token expires soon. */
  #retryCredential(retryAfterMs: number, moment: EventContext): void {
    if (!this.isReady) return;
    const spread = computeBackoffMs(Math.min(this.#fetchFailures, 16), this.#baseMs, this.#maxMs);
    this.#fetchFailures += 1;
    this.#setTimer('credential', Math.max(retryAfterMs, moment.chance * spread));
  }

  #onReady(event: { readonly baseMs: number; readonly maxMs: number }): void {
    if (this.#mode !== 'greeting') return;
    this.#mode = 'catching-up';
    this.#reason = undefined;
    this.#rejections = 0;
    if (event.baseMs > 0) this.#baseMs = event.baseMs;
    if (event.maxMs > 0) this.#maxMs = event.maxMs;
    this.#effects.push({ is: 'clear', name: 'ready' });
    this.#setTimer('stable', STABLE_MS);
  }

  #onClose(code: number, text: string, moment: EventContext): void {
    if (!this.#hasSocket()) return;
    const named = (Object.keys(REASONS) as Reason[]).find(
      (reason) => code >= 4000 && REASONS[reason].close === code,
    );
    const reason = named ?? (text in REASONS ? toKnownReason(text) : 'BACKEND_UNAVAILABLE');
    this.#mode = 'waiting';
    if (named === undefined && code >= 4500 && code <= 4999)
      return this.#stop('PROTOCOL_UNSUPPORTED');
    this.#onEnd(reason, 0, moment);
  }

  /** Called when the connection closes or its hello is rejected. */
  #onEnd(reason: Reason, retryAfterMs: number, moment: EventContext): void {
    if (this.#mode === 'stopped') return;
    if (SIGNED_OUT.has(reason)) return this.#signOut(reason);
    if (reason === 'REPLACED') {
      this.#stop('REPLACED');
      this.#effects.push({ is: 'replaced' });
      return;
    }
    if (reason === 'TOKEN_INVALID' || reason === 'TOKEN_EXPIRED') {
      // The rejection of a token that could not be renewed does not show that the session has ended.
      const wasRenewed = this.#tokenExpiryMs > 0;
      this.#tokenExpiryMs = 0;
      this.#rejections += 1;
      if (reason === 'TOKEN_INVALID' && this.#rejections > 1 && wasRenewed)
        return this.#signOut(reason);
      // After the first rejection, request a new credential immediately, unless a failed renewal set a retry delay.
      // After further rejections, wait before retrying.
      const waitMs = this.#notBeforeMs - moment.monotonicMs;
      if (!wasRenewed && waitMs > 0) return this.#backOff(reason, waitMs, moment);
      if (this.#rejections === 1) {
        this.#drop();
        return this.#connect(moment);
      }
    } else if (REASONS[reason].close >= 4500) return this.#stop(reason);
    this.#backOff(reason, retryAfterMs, moment);
  }

  #signOut(reason: Reason): void {
    this.#token = '';
    this.#stop(reason);
    this.#effects.push({ is: 'signed-out', reason });
  }

  #backOff(reason: Reason, retryAfterMs: number, moment: EventContext): void {
    this.#drop();
    this.#mode = 'waiting';
    this.#reason = reason;
    const spread = computeBackoffMs(Math.min(this.#attempts, 16), this.#baseMs, this.#maxMs);
    const delayMs = Math.max(retryAfterMs, moment.chance * spread);
    this.#attempts += 1;
    this.#notBeforeMs = moment.monotonicMs + retryAfterMs;
    this.#retryIn(delayMs, moment);
    if (!this.#isSlow) this.#setTimer('slow', SLOW_MS);
  }

  #retryIn(ms: number, moment: EventContext): void {
    this.#nextTryAtMs = moment.nowMs + ms;
    this.#setTimer('retry', ms);
  }

  /** Closes the current socket, if any. */
  #drop(): void {
    if (this.#hasSocket()) this.#effects.push({ is: 'close' });
    for (const name of ['ready', 'stable', 'drain', 'credential'] as const)
      this.#effects.push({ is: 'clear', name });
    this.#mode = 'waiting';
  }

  #onSignal(signal: 'online' | 'offline' | 'wake', moment: EventContext): void {
    if (this.#mode === 'waiting' && signal !== 'offline') {
      const allowedInMs = Math.max(0, this.#notBeforeMs - moment.monotonicMs);
      this.#retryIn(allowedInMs + moment.chance * NUDGE_MS_MAX, moment);
    } else if (this.isReady) {
      this.#effects.push({ is: 'ping' });
      if (this.#fetchFailures > 0) this.#setTimer('credential', moment.chance * NUDGE_MS_MAX);
    }
  }

  #onTimeout(name: TimerName, moment: EventContext): void {
    switch (name) {
      case 'retry':
        if (this.#mode === 'waiting') this.#connect(moment);
        return;
      case 'ready':
        if (this.#mode === 'opening' || this.#mode === 'greeting')
          this.#backOff('HELLO_TIMEOUT', 0, moment);
        return;
      case 'credential':
        if (this.isReady) this.#requestCredential('expiring');
        return;
      case 'slow':
        this.#isSlow = this.#mode !== 'live' && this.#mode !== 'stopped';
        return;
      case 'stable':
        this.#attempts = 0;
        return;
      case 'drain':
        if (!this.isReady) return;
        this.#drop();
        return this.#connect(moment);
    }
  }

  #clearSlow(): void {
    this.#isSlow = false;
    this.#effects.push({ is: 'clear', name: 'slow' });
  }

  #hasSocket(): boolean {
    return this.#mode === 'opening' || this.#mode === 'greeting' || this.isReady;
  }

  #setTimer(name: TimerName, ms: number): void {
    this.#effects.push({ is: 'timer', name, ms });
  }
}
