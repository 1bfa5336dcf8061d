/**
 * Sends the pings of one end of a TLS Link, and detects a silent peer. Each end pings once per second. The accepting end
 * instead sends heartbeats five times per second while the dialing node's router needs them. Recent data replaces both.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { HEARTBEAT_MS } from './link-router.ts';

export const PING_MS = 1000;
/** This timeout is needed because a machine that loses power does not close its connections. */
export const SILENT_MS_MAX = 2500;
/**
 * The timeout while the peer's machine is known to be up: during the handshake, and while the node sends on other Links.
 * An overloaded thread that had to dial again would stay overloaded.
 */
const BUSY_MS_MAX = 15_000;
/** Data replaces a ping only in the last part of the period, because the peer must tolerate a gap of a period plus that part. */
const RECENT_SHARE = 0.25;
/** The value of a ping. Older versions always send 0, and ignore the value. */
const PING_VALUE = { heartbeats: 0, pingsOnly: 1 } as const;

/** The time at which a node last sent data on any Link that this thread has accepted. */
export interface NodeActivity {
  heardMs: number;
}

export interface KeepaliveTime {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
}

interface LinkKeepaliveOptions extends KeepaliveTime {
  /** Absent on the accepting end. Polled once per second. */
  readonly needsHeartbeats: (() => boolean) | undefined;
  /** True until the TCP connection is established. */
  readonly isConnecting: () => boolean;
  /** False while nothing reads from the socket. */
  readonly isReading: () => boolean;
  readonly ping: (value: number) => void;
  readonly onTimeout: () => void;
}

export class LinkKeepalive {
  readonly #options: LinkKeepaliveOptions;
  readonly #checkTimer: Timer;
  #heartbeatTimer: Timer | undefined;
  #isAccepted = false;
  #value: number = PING_VALUE.heartbeats;
  #sentMs = -Infinity;
  #receivedMs: number;
  #checkedMs: number;
  #hasReceived = false;
  #node: NodeActivity = { heardMs: -Infinity };
  #toleratesStalls = false;

  constructor(options: LinkKeepaliveOptions) {
    this.#options = options;
    this.#receivedMs = this.#checkedMs = options.clock.monotonicMs();
    this.#checkTimer = options.timers.every(PING_MS, () => this.#check());
  }

  /** Call on the dialing end after the greeting, which must be the first frame. Pings only if the need has changed. */
  announceNeed(): void {
    const isNeeded = this.#options.needsHeartbeats?.() ?? true;
    const value = isNeeded ? PING_VALUE.heartbeats : PING_VALUE.pingsOnly;
    if (value === this.#value) return;
    this.#value = value;
    this.#options.ping(value);
  }

  /** Call on the accepting end after the greeting. Heartbeats run until the peer declines them. */
  startHeartbeats(): void {
    this.#isAccepted = true;
    this.onPing(PING_VALUE.heartbeats);
  }

  /** With `toleratesStalls`, the Link outlasts a stall of the thread that dialed it while its node sends on other Links. */
  shareActivity(node: NodeActivity, { toleratesStalls }: { toleratesStalls: boolean }): void {
    this.#node = node;
    this.#toleratesStalls = toleratesStalls;
  }

  onSent(): void {
    this.#sentMs = this.#options.clock.monotonicMs();
  }

  onReceived(bytes: number): void {
    this.#receivedMs = this.#node.heardMs = this.#options.clock.monotonicMs();
    this.#hasReceived ||= bytes > 0;
  }

  onPing(value: number): void {
    if (!this.#isAccepted) return;
    if (value === PING_VALUE.pingsOnly) {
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
    this.#heartbeatTimer?.cancel();
  }

  #check(): void {
    const { clock, isReading, onTimeout } = this.#options;
    const nowMs = clock.monotonicMs();
    // A stall of this thread does not count as silence, because the peer's data may be waiting to be read.
    const dueMs = Math.min(nowMs, this.#checkedMs + PING_MS);
    this.#checkedMs = nowMs;
    if (isReading() && dueMs - this.#receivedMs > this.#getTimeoutMs(dueMs)) return onTimeout();
    this.announceNeed();
    this.#pingIfIdle(PING_MS);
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
