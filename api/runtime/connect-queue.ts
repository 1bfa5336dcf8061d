/**
 * Paces the work of connecting, so that it does not delay the users who are already connected (docs/decisions/0171).
 * Entries start in order, while fewer than a window of recent entries are still busy. The window shrinks when sends become
 * slow. An entry that has waited too long is rejected with a retry delay.
 */
import { BoundedQueue } from '../../core/collections/bounded-queue.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { retryError, type ParleyError } from '../../core/errors.ts';
import { RetrySchedule } from './retry-schedule.ts';
import { getDistanceFactor } from './sync-queue.ts';

export interface ConnectEntry {
  /** True if the client is not known to retry, so it should wait much longer instead of being rejected. */
  readonly isPatient: boolean;
  /** True once the client has left. */
  isOver(): boolean;
  /** True while the node is working for a started entry. */
  isBusy(): boolean;
  start(): void;
  reject(retryAfterMs: number): void;
}

interface ConnectPolicy {
  /** The smallest window. Half as many entries start in every interval, however busy the node is. */
  readonly windowMin: number;
  readonly windowBesideSendsMax: number;
  readonly waitMsMax: number;
  readonly retryMsMax: number;
}

interface ConnectQueueOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly limits: { readonly roundTripMs: number };
  /** Counts the consecutive event loop iterations that have accepted a socket. */
  readonly accepts?: { readonly length: number };
}

interface TimedEntry {
  readonly entry: ConnectEntry;
  readonly untilMs: number;
}

/** The SDK tries another transport if its hello has no reply 4 s after it began to connect. */
export const HELLO_POLICY: ConnectPolicy = {
  windowMin: 4,
  windowBesideSendsMax: 32,
  waitMsMax: 2000,
  retryMsMax: 120_000,
};
/** Connected users renew their tokens too, and have a minute to succeed. The SDK abandons a request after 15 s. */
export const RENEWAL_POLICY: ConnectPolicy = {
  windowMin: 32,
  windowBesideSendsMax: 64,
  waitMsMax: 10_000,
  retryMsMax: 15_000,
};

export function renewalsBusyError(retryAfterMs: number): ParleyError {
  return retryError('OVERLOADED', 'too many tokens are being renewed', retryAfterMs);
}

const INTERVAL_MS = 25;
/** The window while nobody sends. */
const WINDOW_MAX = 128;
const WAITING_MAX = 10_000;
const PATIENT_WAIT_MS_MAX = 60_000;
/** An entry counts against the window for at most this long, so a slow client cannot keep its place. */
const COUNTED_MS_MAX = 2000;
const SEND_MEMORY_MS = 5000;
/** The commit is about half of a delivery. */
const SLOW_SEND_MS = 50;
/** The slow sends of one stall halve the window only once. */
const SHRINK_PAUSE_MS = 100;
const GROWTH_PER_SECOND = 10;
/** From this streak, the thread empties the listen backlog first, because clients there wait without a limit or a reply. */
const BACKLOG_STREAK = 32;
/** From this streak, a new client has already used up most of its patience in the listen backlog. */
const FLOOD_STREAK = 2000;
/** The start rate is averaged over about 40 intervals. */
const RATE_DECAY = 0.975;
/** One token is verified among this many clients that are rejected early. */
const CLIENTS_PER_SAMPLE = 32;

export class ConnectQueue {
  readonly #options: ConnectQueueOptions;
  readonly #policy: ConnectPolicy;
  readonly #retries: RetrySchedule;
  /** The lanes take turns, so that patient entries cannot starve the others. */
  readonly #lanes = [
    new BoundedQueue<TimedEntry>(WAITING_MAX),
    new BoundedQueue<TimedEntry>(WAITING_MAX),
  ] as const;
  #nextLane: 0 | 1 = 0;
  #started: TimedEntry[] = [];
  #intervalStartMs = -Infinity;
  #freeStarts = 0;
  #isScheduled = false;
  #sendMs = -Infinity;
  #shrinkMs = -Infinity;
  #shrunkWindow = 0;
  #recentStarts = 0;
  #recentMs = 1;
  #unverifiedCount = 0;

  constructor(options: ConnectQueueOptions, policy: ConnectPolicy) {
    this.#options = options;
    this.#policy = policy;
    this.#retries = new RetrySchedule(policy.retryMsMax);
  }

  get waitingCount(): number {
    return this.#lanes[0].size + this.#lanes[1].size;
  }

  /** True if an impatient entry has used half of its wait, so a new one is unlikely to start in time. */
  get isBehind(): boolean {
    const untilMs = this.#lanes[0].peek()?.untilMs ?? Infinity;
    return untilMs - this.#options.clock.monotonicMs() <= this.#policy.waitMsMax / 2;
  }

  /** Starts the entry at once if there is room. Calls at most one of `start` and `reject`. */
  add(entry: ConnectEntry): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (!this.#isScheduled) {
      if (nowMs - this.#intervalStartMs >= INTERVAL_MS) this.#beginInterval(nowMs);
      if (this.#freeStarts > 0) return this.#start(entry, nowMs);
    }
    const untilMs = nowMs + (entry.isPatient ? PATIENT_WAIT_MS_MAX : this.#policy.waitMsMax);
    const lane = this.#lanes[entry.isPatient ? 1 : 0];
    const isLate = !entry.isPatient && this.#streak >= FLOOD_STREAK && lane.size >= WINDOW_MAX;
    if (!isLate && lane.push({ entry, untilMs })) this.#schedule(nowMs);
    else entry.reject(this.takeRetryMs());
  }

  /** Records a send that was committed at `nowMs`. */
  recordSend(tookMs: number, nowMs: number): void {
    this.#sendMs = nowMs;
    const isSlow = tookMs > SLOW_SEND_MS + 2 * this.#options.limits.roundTripMs;
    if (!isSlow || nowMs - this.#shrinkMs < SHRINK_PAUSE_MS) return;
    this.#shrunkWindow = Math.max(this.#policy.windowMin, this.#getWindow(nowMs) / 2);
    this.#shrinkMs = nowMs;
  }

  /** Returns the delay for a client that is rejected now, which places it behind those rejected earlier. */
  takeRetryMs(count: number = 1): number {
    const perSecond = (1000 * this.#recentStarts) / this.#recentMs;
    return this.#retries.takeDelayMs(this.#options.clock.monotonicMs(), perSecond, count);
  }

  /**
   * Returns the delay for a client whose token has not been verified. Calls `verify` for a sample of these clients. Each
   * valid sample reserves times for its whole group, so clients without a valid token do not lengthen the delays.
   */
  takeUnverifiedRetryMs(verify: (onValid: () => void) => void): number {
    if (++this.#unverifiedCount % CLIENTS_PER_SAMPLE === 0)
      verify(() => void this.takeRetryMs(CLIENTS_PER_SAMPLE));
    return this.takeRetryMs(0);
  }

  get #streak(): number {
    return this.#options.accepts?.length ?? 0;
  }

  #getWindow(nowMs: number): number {
    if (nowMs - this.#sendMs >= SEND_MEMORY_MS) return WINDOW_MAX;
    const grown = this.#shrunkWindow + ((nowMs - this.#shrinkMs) * GROWTH_PER_SECOND) / 1000;
    return Math.min(this.#policy.windowBesideSendsMax, grown);
  }

  #beginInterval(nowMs: number): void {
    this.#intervalStartMs = nowMs;
    this.#started = this.#started.filter(
      ({ entry, untilMs }) => untilMs > nowMs && !entry.isOver(),
    );
    let free = Math.floor(this.#getWindow(nowMs)) * getDistanceFactor(this.#options.limits);
    for (const { entry } of this.#started) if (entry.isBusy()) free--;
    if (this.#streak >= BACKLOG_STREAK) free = 0;
    this.#freeStarts = Math.max(free, this.#policy.windowMin / 2);
  }

  #start(entry: ConnectEntry, nowMs: number): void {
    this.#freeStarts--;
    this.#started.push({ entry, untilMs: nowMs + COUNTED_MS_MAX });
    entry.start();
  }

  #schedule(nowMs: number): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const waitMs = Math.max(1, this.#intervalStartMs + INTERVAL_MS - nowMs);
    this.#options.timers.after(waitMs, () => this.#startBatch());
  }

  #startBatch(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#recentMs = this.#recentMs * RATE_DECAY + (nowMs - this.#intervalStartMs);
    this.#beginInterval(nowMs);
    this.#recentStarts = this.#recentStarts * RATE_DECAY + this.#freeStarts;
    for (let entry = this.#takeNext(nowMs); entry !== undefined; entry = this.#takeNext(nowMs))
      this.#start(entry, nowMs);
    this.#isScheduled = false;
    if (this.waitingCount > 0) this.#schedule(nowMs);
  }

  #takeNext(nowMs: number): ConnectEntry | undefined {
    for (const lane of this.#lanes) this.#dropStale(lane, nowMs);
    if (this.#freeStarts <= 0) return undefined;
    const otherLane = this.#nextLane === 0 ? 1 : 0;
    const next = this.#lanes[this.#nextLane].shift() ?? this.#lanes[otherLane].shift();
    this.#nextLane = otherLane;
    return next?.entry;
  }

  #dropStale(lane: BoundedQueue<TimedEntry>, nowMs: number): void {
    for (let first = lane.peek(); first !== undefined; first = lane.peek()) {
      const isOver = first.entry.isOver();
      if (!isOver && first.untilMs > nowMs) return;
      lane.shift();
      if (!isOver) first.entry.reject(this.takeRetryMs());
    }
  }
}
