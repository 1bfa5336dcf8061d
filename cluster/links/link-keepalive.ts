/**
 * Sends the pings of one end of a TLS Link, and detects a silent peer. Each end pings once per second. The accepting end
 * instead sends heartbeats five times per second while the dialing node's router needs them. Recent data replaces both.
 *
 * On a quiet Link, the dialing end pings after 15 s without sending, or 30 s while its node hears the peer on other Links.
 * The accepting end only answers: with a ping, if it has no data to send. The dialing end counts silence from its first
 * unanswered frame, so a Link in use fails as fast as any other.
 *
 * A quiet background Link waits 60 s instead, unless its node has stopped hearing the peer.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { HEARTBEAT_MS } from './link-router.ts';
import { LinkTicker, TICK_MS, type LinkCheck } from './link-ticker.ts';

export const PING_MS: number = TICK_MS;
export const QUIET_PING_MS = 15_000;
const BACKGROUND_PING_MS = 60_000;
/** The accepting end of a quiet Link closes after this many periods of silence. */
const QUIET_PERIODS_MAX = 2.5;
/** This timeout is needed because a machine that loses power does not close its connections. */
export const SILENT_MS_MAX = 2500;
/**
 * The timeout while the peer's machine is known to be up: during the handshake, and while the node sends on other Links.
 * An overloaded thread that had to dial again would stay overloaded.
 */
const BUSY_MS_MAX = 15_000;
/** Data replaces a ping only in the last part of the period, because the peer must tolerate a gap of a period plus that part. */
const RECENT_SHARE = 0.25;
/** The value of the dialing end's pings. */
const PING_VALUE = { heartbeats: 0, pingsOnly: 1, quiet: 2, background: 3 } as const;
/** The value of the accepting end's pings. A 0.7.0 node uses neither quiet period until it has received `alive`. */
const ANSWER_VALUE = { challenge: 2, alive: 3 } as const;

/** The time at which a node last sent data on any Link that this thread has accepted. */
export interface NodeActivity {
  heardMs: number;
  suspectedMs?: number;
  checks?: Set<LinkCheck>;
}

/** Makes the node's quiet Links prove that they are alive. */
export function challengeNode(node: NodeActivity, nowMs: number): void {
  node.suspectedMs = nowMs;
  for (const check of node.checks ?? []) check.wake();
}

export interface KeepaliveTime {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
}

interface LinkKeepaliveOptions extends KeepaliveTime {
  /** Absent on the accepting end. Polled once per second. */
  readonly needsHeartbeats: (() => boolean) | undefined;
  /** Whether the dialing end may be quiet while it needs no heartbeats. Polled once per second. */
  readonly isQuiet?: (() => boolean) | undefined;
  /** Whether no client waits for pushes on the Link. Polled once per second. */
  readonly isBackground?: (() => boolean) | undefined;
  /** Returns the peer's activity on the Links that this thread has accepted. */
  readonly getInboundActivity?: (() => NodeActivity | undefined) | undefined;
  /** Lets an idle quiet Link skip its polls. Call `LinkTicker.wakeAll` when their results may have changed. */
  readonly canSleep?: boolean;
  /** True until the TCP connection is established. */
  readonly isConnecting: () => boolean;
  /** False while nothing reads from the socket. */
  readonly isReading: () => boolean;
  readonly ping: (value: number) => void;
  readonly onTimeout: () => void;
}

export class LinkKeepalive {
  readonly #options: LinkKeepaliveOptions;
  readonly #ticker: LinkTicker;
  readonly #checkTimer: LinkCheck;
  #heartbeatTimer: Timer | undefined;
  #isAccepted = false;
  #value: number = PING_VALUE.heartbeats;
  #isQuiet = false;
  /** The announced period of a quiet Link. */
  #quietMs = QUIET_PING_MS;
  /** A Link becomes quiet only after the accepting end's first ping. */
  #isAnswered = false;
  /** Since when this end has been waiting for data. Undefined while a quiet Link expects none. */
  #awaitedMs: number | undefined;
  /** The arrival of the first data since this end last sent any. */
  #unansweredMs: number | undefined;
  #sentMs = -Infinity;
  #quietPingMs: number | undefined;
  #receivedMs: number;
  #checkedMs: number;
  #hasReceived = false;
  #node: NodeActivity = { heardMs: -Infinity };
  #toleratesStalls = false;

  constructor(options: LinkKeepaliveOptions) {
    this.#options = options;
    this.#awaitedMs = this.#receivedMs = this.#checkedMs = options.clock.monotonicMs();
    this.#ticker = LinkTicker.get(options.timers);
    this.#checkTimer = this.#ticker.add((turn) => {
      this.#check(turn);
      return this.#countIdleTicks(turn);
    });
  }

  /** Call on the dialing end after the greeting, which must be the first frame. Pings only if the need has changed. */
  announceNeed(): void {
    const { needsHeartbeats, isQuiet, isBackground } = this.#options;
    if (needsHeartbeats === undefined) return;
    const canBeQuiet = this.#isAnswered && isQuiet?.() === true;
    const quietValue = isBackground?.() === true ? PING_VALUE.background : PING_VALUE.quiet;
    const idleValue = canBeQuiet ? quietValue : PING_VALUE.pingsOnly;
    const value = needsHeartbeats() ? PING_VALUE.heartbeats : idleValue;
    if (value === this.#value) return;
    this.#value = value;
    this.#setPeriod(value);
    this.#options.ping(value);
  }

  /** Call on the accepting end after the greeting. Heartbeats run until the peer declines them. */
  startHeartbeats(): void {
    this.#isAccepted = true;
    this.#value = ANSWER_VALUE.alive;
    this.onPing(PING_VALUE.heartbeats);
    this.#options.ping(this.#value);
  }

  /** With `toleratesStalls`, the Link outlasts a stall of the thread that dialed it while its node sends on other Links. */
  shareActivity(node: NodeActivity, { toleratesStalls }: { toleratesStalls: boolean }): void {
    this.#node = node;
    (node.checks ??= new Set()).add(this.#checkTimer);
    this.#toleratesStalls = toleratesStalls;
  }

  onSent(): void {
    this.#sentMs = this.#options.clock.monotonicMs();
    this.#unansweredMs = undefined;
    if (this.#isAccepted) return;
    this.#checkTimer.wake();
    this.#awaitedMs ??= this.#sentMs;
  }

  onReceived(bytes: number): void {
    this.#checkTimer.wake();
    this.#recordReceipt(bytes);
  }

  /** Replaces `onReceived` and `onPing` for a ping that arrives alone. An idle quiet Link answers without a check. */
  onLonePing(bytes: number, value: number): void {
    const quietMs = this.#quietMs;
    this.#recordReceipt(bytes);
    this.onPing(value);
    if (this.#isAccepted && this.#isQuiet && this.#quietMs === quietMs)
      this.#options.ping(this.#value);
    else this.#checkTimer.wake();
  }

  #recordReceipt(bytes: number): void {
    this.#receivedMs = this.#node.heardMs = this.#options.clock.monotonicMs();
    this.#unansweredMs ??= this.#receivedMs;
    this.#awaitedMs = this.#isQuiet ? undefined : this.#receivedMs;
    this.#hasReceived ||= bytes > 0;
  }

  onPing(value: number): void {
    if (!this.#isAccepted) {
      this.#isAnswered = true;
      if (value === ANSWER_VALUE.challenge) this.#options.ping(this.#value);
      return;
    }
    this.#setPeriod(value);
    this.#awaitedMs = this.#isQuiet ? undefined : this.#receivedMs;
    if (value !== PING_VALUE.heartbeats) {
      this.#heartbeatTimer?.cancel();
      this.#heartbeatTimer = undefined;
    } else
      this.#heartbeatTimer ??= this.#options.timers.every(HEARTBEAT_MS, () =>
        this.#pingIfIdle(HEARTBEAT_MS),
      );
  }

  stop(): void {
    this.#isAccepted = false;
    this.#checkTimer.cancel();
    this.#node.checks?.delete(this.#checkTimer);
    this.#heartbeatTimer?.cancel();
  }

  #setPeriod(value: number): void {
    this.#isQuiet = value === PING_VALUE.quiet || value === PING_VALUE.background;
    this.#quietMs = value === PING_VALUE.background ? BACKGROUND_PING_MS : QUIET_PING_MS;
  }

  /** The period of pings while the node hears the peer on other Links. */
  get #relaxedMs(): number {
    return Math.max(2 * QUIET_PING_MS, this.#quietMs);
  }

  #check(turn: number): void {
    const { clock, isReading, onTimeout } = this.#options;
    const nowMs = clock.monotonicMs();
    // A stall of this thread does not count as silence, because the peer's data may be waiting to be read.
    const dueMs = Math.min(nowMs, this.#checkedMs + PING_MS);
    this.#checkedMs = nowMs;
    if (isReading() && this.#hasTimedOut(dueMs)) {
      if (!this.#isAccepted && this.#hasReceived) {
        this.#ticker.timedOutMs = nowMs;
        this.#ticker.wakeAll();
      }
      // Background Links would otherwise keep a vanished node listed as linked for minutes.
      if (this.#isAccepted) challengeNode(this.#node, nowMs);
      return onTimeout();
    }
    this.announceNeed();
    if (!this.#isQuiet) this.#pingIfIdle(PING_MS);
    else if (this.#isAccepted) this.#answer(nowMs);
    // After one timeout, all Links are checked, because this node may be the one that is cut off.
    else if (this.#ticker.timedOutMs > this.#sentMs) this.#options.ping(this.#value);
    else this.#pingQuietLink(turn, nowMs);
  }

  #pingQuietLink(turn: number, nowMs: number): void {
    const { getInboundActivity, ping } = this.#options;
    const idleMs = nowMs - this.#sentMs;
    const isDue = (periodMs: number): boolean =>
      idleMs > periodMs - PING_MS / 2 ||
      // Links that stay idle return to their own turns, so that their pings do not come in bursts.
      (this.#quietPingMs === this.#sentMs && turn % (periodMs / PING_MS) === 0);
    if (!isDue(getInboundActivity === undefined ? this.#quietMs : QUIET_PING_MS)) return;
    const isPeerUp = nowMs - (getInboundActivity?.()?.heardMs ?? -Infinity) <= QUIET_PING_MS;
    if (isPeerUp && !isDue(this.#relaxedMs)) return;
    ping(this.#value);
    this.#quietPingMs = this.#sentMs;
  }

  /** Returns how soon the next check can have work, unless the Link is used or woken. */
  #countIdleTicks(turn: number): number {
    const { canSleep = false, getInboundActivity } = this.#options;
    if (!canSleep || !this.#isQuiet || this.#awaitedMs !== undefined) return 1;
    const countUntil = (timeMs: number): number => (timeMs - this.#checkedMs) / TICK_MS;
    if (this.#isAccepted) return this.#unansweredMs === undefined ? countUntil(this.#closesMs) : 1;
    const heardMs = Math.min(
      getInboundActivity?.()?.heardMs ?? -Infinity,
      this.#sentMs + this.#relaxedMs - QUIET_PING_MS,
    );
    const periodMs = getInboundActivity === undefined ? this.#quietMs : QUIET_PING_MS;
    const turns = periodMs / TICK_MS;
    const untilPing = Math.round(countUntil(Math.max(this.#sentMs, heardMs) + periodMs));
    return Math.min(turns - (turn % turns), untilPing);
  }

  #answer(nowMs: number): void {
    const { suspectedMs = -Infinity } = this.#node;
    if (suspectedMs > this.#receivedMs && this.#awaitedMs === undefined) {
      this.#awaitedMs = nowMs;
      this.#options.ping(ANSWER_VALUE.challenge);
    } else if (nowMs - (this.#unansweredMs ?? nowMs) >= PING_MS * RECENT_SHARE)
      this.#options.ping(this.#value);
  }

  #hasTimedOut(atMs: number): boolean {
    if (this.#awaitedMs !== undefined) return atMs - this.#awaitedMs > this.#getTimeoutMs(atMs);
    return this.#isAccepted && atMs > this.#closesMs;
  }

  /** When the accepting end of a quiet Link closes unless it receives data. */
  get #closesMs(): number {
    return this.#receivedMs + QUIET_PERIODS_MAX * this.#quietMs;
  }

  #getTimeoutMs(atMs: number): number {
    const isShakingHands = !this.#hasReceived && !this.#options.isConnecting();
    const isStalled = this.#toleratesStalls && atMs - this.#node.heardMs <= SILENT_MS_MAX;
    return isShakingHands || isStalled ? BUSY_MS_MAX : SILENT_MS_MAX;
  }

  #pingIfIdle(periodMs: number): void {
    const { clock, ping } = this.#options;
    if (clock.monotonicMs() - this.#sentMs >= periodMs * RECENT_SHARE) ping(this.#value);
  }
}
