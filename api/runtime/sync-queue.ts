/**
 * Admits resumes and checks in order of arrival. In a reconnect storm, early clients finish early instead of all finishing
 * late, and a send or call waits behind only one batch. The syncs of a batch also share slabs and quorum rounds.
 */
import { BoundedQueue } from '../../core/collections/bounded-queue.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { retryError, type ParleyError } from '../../core/errors.ts';

interface SyncQueueOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly limits: { readonly roundTripMs: number };
}

/** Starts a sync, which calls `endTurn` when it has finished. */
type StartSync = (endTurn: () => void) => void;

/** This many syncs per batch interval start without waiting. */
const IMMEDIATE_MAX = 2;
const BATCH_INTERVAL_MS = 25;
const RUNNING_MAX = 256;
const RUNNING_BESIDE_SENDS_MAX = 64;
/** Between regions, a sync mostly waits for the network, so the limits grow by up to this factor. */
const DISTANCE_FACTOR_MAX = 4;
/** The lower limit applies for this long after a send. */
const SEND_MEMORY_MS = 1000;
/** A sync that waits for a slow client or an election stops counting after this time, so that others can start. */
const TURN_MS_MAX = 1000;
const WAITING_MAX = 131_072;

export function getDistanceFactor({ roundTripMs }: SyncQueueOptions['limits']): number {
  return Math.min(1 + Math.floor(roundTripMs / BATCH_INTERVAL_MS), DISTANCE_FACTOR_MAX);
}

export class SyncQueue {
  readonly #options: SyncQueueOptions;
  readonly #waiting = new BoundedQueue<StartSync>(WAITING_MAX);
  /** Oldest first. */
  readonly #turns = new Set<{ readonly endMs: number }>();
  readonly #companions = new Set<() => void>();
  #isScheduled = false;
  #intervalEndMs = -Infinity;
  #immediateCount = 0;
  #hasNewSend = false;
  #sendsUntilMs = -Infinity;

  constructor(options: SyncQueueOptions) {
    this.#options = options;
  }

  /** Runs for every send, so it does not read the clock. */
  onSend(): void {
    this.#hasNewSend = true;
  }

  add(start: StartSync, reject: (error: ParleyError) => void): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs >= this.#intervalEndMs) {
      this.#intervalEndMs = nowMs + BATCH_INTERVAL_MS;
      this.#immediateCount = 0;
    }
    const isQuiet = !this.#isScheduled && this.#immediateCount++ < IMMEDIATE_MAX;
    if (isQuiet && this.#countFreeTurns(nowMs) > 0) this.#start(start, nowMs);
    else if (this.#waiting.push(start)) this.#schedule();
    else reject(retryError('OVERLOADED', 'too many clients are reconnecting'));
  }

  /** Runs other work for new connections with the next batch, or soon if there is no storm. */
  runWithBatch(work: () => void): void {
    if (this.#isScheduled) this.#companions.add(work);
    else this.#options.timers.soon(work);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.timers.after(BATCH_INTERVAL_MS, () => this.#startBatch());
  }

  #startBatch(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isBusy = this.#waiting.size > 0;
    for (let free = this.#countFreeTurns(nowMs); free > 0; free--) {
      const start = this.#waiting.shift();
      if (start === undefined) break;
      this.#start(start, nowMs);
    }
    this.#isScheduled = false;
    for (const work of this.#companions) work();
    this.#companions.clear();
    if (isBusy) this.#schedule();
  }

  #countFreeTurns(nowMs: number): number {
    for (const turn of this.#turns) {
      if (turn.endMs > nowMs) break;
      this.#turns.delete(turn);
    }
    if (this.#hasNewSend) this.#sendsUntilMs = nowMs + SEND_MEMORY_MS;
    this.#hasNewSend = false;
    const limit = nowMs < this.#sendsUntilMs ? RUNNING_BESIDE_SENDS_MAX : RUNNING_MAX;
    return limit * getDistanceFactor(this.#options.limits) - this.#turns.size;
  }

  #start(start: StartSync, nowMs: number): void {
    const turn = { endMs: nowMs + TURN_MS_MAX };
    this.#turns.add(turn);
    start(() => void this.#turns.delete(turn));
  }
}
