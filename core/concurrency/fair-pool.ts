/**
 * Shares a fixed number of slots between owners, such as accounts, addresses or applications. Owners take turns, so a
 * job waits behind at most one queued job of each other owner. A full queue rejects the owner with the most jobs.
 */
import type { Timers } from '../clock.ts';

interface FairPoolOptions {
  readonly slots: number;
  /** A value below `slots` keeps slots free for other owners, which matters when jobs are long. */
  readonly slotsPerOwner?: number;
  readonly waitingMax: number;
  /** Creates the error for a job that does not fit in the queue. */
  readonly createFullError: () => Error;
  /** Rejects a job that has waited for `ms`, by default with the error of a full queue. */
  readonly timeout?: {
    readonly ms: number;
    readonly timers: Timers;
    readonly createError?: () => Error;
  };
}

interface Waiter {
  start(): void;
  reject(error: unknown): void;
}

export class FairPool {
  readonly #options: FairPoolOptions;
  readonly #running = new Map<string, number>();
  /** The owners with waiting jobs, in the order of their turns. */
  readonly #queues = new Map<string, Waiter[]>();
  #runningCount = 0;
  #waitingCount = 0;

  constructor(options: FairPoolOptions) {
    this.#options = options;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  isRunning(owner: string): boolean {
    return this.#running.has(owner);
  }

  /** Runs `work` in a slot. `signal` cancels only the wait, and the call then rejects with the signal's reason. */
  async run<T>(owner: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    if (this.#canStart(owner)) this.#count(owner, 1);
    else await this.#waitForSlot(owner, signal);
    try {
      return await work();
    } finally {
      this.#count(owner, -1);
      this.#startNext();
    }
  }

  rejectWaiting(error: Error): void {
    for (const waiter of [...this.#queues.values()].flat()) waiter.reject(error);
  }

  #waitForSlot(owner: string, signal: AbortSignal | undefined): Promise<void> {
    const queue = this.#queues.get(owner) ?? [];
    if (this.#waitingCount >= this.#options.waitingMax) this.#evictLongerThan(queue.length + 1);
    return new Promise((resolve, reject) => {
      const abort = (): void => waiter.reject(signal?.reason);
      const { timeout, createFullError } = this.#options;
      const timer = timeout?.timers.after(timeout.ms, () =>
        waiter.reject((timeout.createError ?? createFullError)()),
      );
      const leave = (): void => {
        timer?.cancel();
        signal?.removeEventListener('abort', abort);
        queue.splice(queue.indexOf(waiter), 1);
        if (queue.length === 0) this.#queues.delete(owner);
        this.#waitingCount--;
      };
      const waiter: Waiter = {
        start: () => resolve(leave()),
        reject: (error) => {
          leave();
          reject(error);
        },
      };
      signal?.addEventListener('abort', abort);
      queue.push(waiter);
      this.#queues.set(owner, queue);
      this.#waitingCount++;
    });
  }

  /** Rejects the newest job of the longest queue. Throws if no queue has more than `length` jobs. */
  #evictLongerThan(length: number): void {
    let longest: Waiter[] = [];
    for (const queue of this.#queues.values()) if (queue.length > longest.length) longest = queue;
    const error = this.#options.createFullError();
    if (longest.length <= length) throw error;
    longest.at(-1)?.reject(error);
  }

  #startNext(): void {
    for (const [owner, queue] of this.#queues) {
      if (!this.#canStart(owner)) continue;
      this.#count(owner, 1);
      this.#queues.delete(owner);
      this.#queues.set(owner, queue);
      queue[0]?.start();
      return;
    }
  }

  #canStart(owner: string): boolean {
    const { slots, slotsPerOwner = slots } = this.#options;
    return this.#runningCount < slots && (this.#running.get(owner) ?? 0) < slotsPerOwner;
  }

  #count(owner: string, change: number): void {
    this.#runningCount += change;
    const count = (this.#running.get(owner) ?? 0) + change;
    if (count === 0) this.#running.delete(owner);
    else this.#running.set(owner, count);
  }
}
