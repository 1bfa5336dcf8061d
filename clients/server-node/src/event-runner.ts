/** Runs a consumer's handler for several keys at once, and for each key in order. A failed event delays only its own key. */
import { computeBackoffMs } from '../../../core/portable/backoff.ts';
import { ParleyError } from './errors.ts';
import { currentEvents, Progress } from './progress.ts';
import { sleep } from './retries.ts';

interface EventRunnerOptions<Event, Origin> {
  readonly concurrency: number;
  readonly maxAttempts: number;
  readonly progressTimeoutMs: number;
  readonly handleEvent: (event: Event) => unknown;
  readonly onFailure: ((event: Event, error: unknown) => unknown) | undefined;
  readonly onRetry: ((error: ParleyError) => void) | undefined;
  /** No attempt starts while this returns false. Call `fillSlots` when that changes. */
  readonly canStart: () => boolean;
  /** Called once for each event, unless it causes a fatal error. */
  readonly onEnd: (origin: Origin, isDone: boolean) => void;
  /** Receives an error that must end the consumer. */
  readonly onFatal: (error: unknown) => void;
  /** Called when a handler has ended or started to wait. */
  readonly onChange: () => void;
}

interface Task<Event, Origin> {
  readonly event: Event;
  readonly origin: Origin;
  /** The elapsed part of the queue's delays when the event was added. */
  readonly delayedBeforeMs: number;
  /** When the event was dropped, although its handler had started. */
  droppedMs?: number;
  isOutOfTime?: boolean;
}

interface Queue<Event, Origin> {
  readonly key: string;
  waiting: Task<Event, Origin>[];
  current?: Task<Event, Origin> | undefined;
  /** The sum of this key's retry delays, including the current delay. */
  delayedMs: number;
  /** When the current delay ends. */
  delayEndMs: number;
}

const BACKOFF_MS_MIN = 1_000;
const BACKOFF_MS_MAX = 60_000;
/** Limits an event's retry delays plus those of the events ahead of it. It allows for ten minutes of slow mode. */
const DELAY_MS_MAX = 900_000;
/** The same limit for an event that keeps the consumer from reading. It allows for the default attempts. */
const BLOCKING_DELAY_MS_MAX = 30_000;
/** An admin can turn slow mode off, so a send is repeated this often without using an attempt. */
const RECHECK_MS = 60_000;
/** These two limits bound the memory of a consumer whose events pile up behind slow or failing ones. */
const UNFINISHED_MAX = 10_000;
const DELAYED_MAX = 1_000;

export class EventRunner<Event extends { readonly eventId: string }, Origin> {
  readonly #options: EventRunnerOptions<Event, Origin>;
  readonly #queues = new Map<string, Queue<Event, Origin>>();
  /** The events that count toward `concurrency`. An event that waits for a retry does not. */
  readonly #running = new Set<Progress>();
  /** The queues that need a slot, each with the function that continues it. */
  readonly #ready = new Map<Queue<Event, Origin>, () => void>();
  readonly #delays = new Map<Queue<Event, Origin>, AbortController>();
  #unfinished = 0;

  constructor(options: EventRunnerOptions<Event, Origin>) {
    this.#options = options;
  }

  get hasRoom(): boolean {
    return (
      this.#running.size < this.#options.concurrency &&
      this.#unfinished < UNFINISHED_MAX &&
      this.#delays.size < DELAYED_MAX
    );
  }

  get isIdle(): boolean {
    return this.#queues.size === 0;
  }

  /** True if only `canStart` keeps an event from starting. */
  get isWaitingToStart(): boolean {
    return this.#ready.size > 0 && this.#running.size < this.#options.concurrency;
  }

  get isStalled(): boolean {
    return [...this.#running].some(({ isStalled }) => isStalled);
  }

  /** Returns the origin of each unfinished event, except for events that were dropped more than `graceMs` ago. */
  listUnfinished(graceMs: number): Origin[] {
    const sinceMs = performance.now() - graceMs;
    return [...this.#queues.values()]
      .flatMap(({ current, waiting }) => (current ? [current, ...waiting] : waiting))
      .filter(({ droppedMs = Infinity }) => droppedMs > sinceMs)
      .map(({ origin }) => origin);
  }

  add(key: string, event: Event, origin: Origin): void {
    this.#unfinished++;
    const known = this.#queues.get(key);
    const queue = known ?? { key, waiting: [], delayedMs: 0, delayEndMs: 0 };
    queue.waiting.push({ event, origin, delayedBeforeMs: getElapsedDelayMs(queue) });
    if (known !== undefined) return;
    this.#queues.set(key, queue);
    this.#schedule(queue);
    this.fillSlots();
  }

  /** Drops the matching events. A running handler finishes, but is not retried. */
  drop(matches: (origin: Origin) => boolean): void {
    for (const queue of this.#queues.values()) {
      const { current, waiting } = queue;
      queue.waiting = waiting.filter(({ origin }) => !matches(origin));
      for (const task of waiting) if (matches(task.origin)) this.#end(task, false);
      if (current === undefined) this.#schedule(queue);
      else if (matches(current.origin)) {
        current.droppedMs ??= performance.now();
        this.#delays.get(queue)?.abort();
        this.#ready.get(queue)?.();
        this.#ready.delete(queue);
      }
    }
    this.#options.onChange();
  }

  /** Ends the retries of an event whose long delay keeps the consumer from reading. */
  failBlockingEvent(blocksCommit: (origin: Origin) => boolean): void {
    if (this.#options.onFailure === undefined) return;
    const delayed = [...this.#delays.keys()].sort((a, b) => b.waiting.length - a.waiting.length);
    const queued = delayed.reduce((sum, { waiting }) => sum + 1 + waiting.length, 0);
    const fillsMemory =
      delayed.length >= DELAYED_MAX ||
      (this.#unfinished >= UNFINISHED_MAX && 2 * queued >= this.#unfinished);
    for (const queue of delayed) {
      const task = queue.current;
      if (task === undefined || queue.delayedMs - task.delayedBeforeMs <= BLOCKING_DELAY_MS_MAX)
        continue;
      if (!fillsMemory && !blocksCommit(task.origin)) continue;
      task.isOutOfTime = true;
      return this.#delays.get(queue)?.abort();
    }
  }

  fillSlots(): void {
    const { concurrency, canStart } = this.#options;
    for (const [queue, start] of this.#ready) {
      if (this.#running.size >= concurrency || !canStart()) return;
      this.#ready.delete(queue);
      start();
    }
  }

  #schedule(queue: Queue<Event, Origin>): void {
    if (queue.waiting.length > 0)
      return void this.#ready.set(queue, () => void this.#runNext(queue));
    this.#ready.delete(queue);
    this.#queues.delete(queue.key);
  }

  async #runNext(queue: Queue<Event, Origin>): Promise<void> {
    const task = queue.waiting.shift();
    if (task === undefined) return;
    const progress = new Progress(this.#options.progressTimeoutMs);
    queue.current = task;
    this.#running.add(progress);
    // A handler can stop the consumer, so it must not run while the rest of its page is being added.
    await Promise.resolve();
    try {
      this.#end(
        task,
        task.droppedMs === undefined && (await this.#runEvent(queue, task, progress)),
      );
    } catch (error) {
      this.#options.onFatal(error);
    }
    currentEvents.delete(progress);
    // The handler may have returned without waiting for its message.
    this.#delays.get(queue)?.abort();
    this.#ready.get(queue)?.();
    queue.current = undefined;
    this.#schedule(queue);
    this.#releaseSlot(progress);
  }

  #end({ origin }: Task<Event, Origin>, isDone: boolean): void {
    this.#unfinished--;
    this.#options.onEnd(origin, isDone);
  }

  /** Returns false if the event is dropped before it is done. */
  async #runEvent(
    queue: Queue<Event, Origin>,
    task: Task<Event, Origin>,
    progress: Progress,
  ): Promise<boolean> {
    const { handleEvent, onFailure, onRetry, maxAttempts } = this.#options;
    let attempts = 1;
    // A handler can stream several messages at once, which then share one delay.
    let delay: Promise<void> | undefined;
    const canRetry = (error: unknown): boolean =>
      attempts < maxAttempts &&
      !task.isOutOfTime &&
      !(error instanceof ParleyError && !error.retryable);
    const isActive = (): boolean => task.droppedMs === undefined && currentEvents.has(progress);
    const waitToRetry = async (error: unknown, isSend = false): Promise<boolean> => {
      if (!canRetry(error) || !isActive()) return false;
      if (delay === undefined) {
        const delayMs = getRetryDelayMs(error, attempts);
        task.isOutOfTime = queue.delayedMs - task.delayedBeforeMs + delayMs > DELAY_MS_MAX;
        if (task.isOutOfTime) return false;
        if (error instanceof ParleyError) onRetry?.(error);
        const isEarly =
          isSend &&
          delayMs > RECHECK_MS &&
          error instanceof ParleyError &&
          error.reason === 'SLOW_MODE';
        delay = this.#delay(queue, progress, isEarly ? RECHECK_MS : delayMs, isActive).then(() => {
          delay = undefined;
          if (isActive() && !isEarly) attempts++;
        });
      }
      await delay;
      return isActive() && !task.isOutOfTime;
    };
    if (maxAttempts > 1) progress.waitToRetry = (error) => waitToRetry(error, true);
    currentEvents.set(progress, task.event.eventId);
    for (;;) {
      try {
        await handleEvent(task.event);
        return true;
      } catch (error) {
        if (await waitToRetry(error)) continue;
        if (canRetry(error)) return false;
        if (onFailure === undefined) throw error;
        await onFailure(task.event, error);
        return true;
      }
    }
  }

  async #delay(
    queue: Queue<Event, Origin>,
    progress: Progress,
    delayMs: number,
    isActive: () => boolean,
  ): Promise<void> {
    const delay = new AbortController();
    queue.delayEndMs = performance.now() + delayMs;
    queue.delayedMs += delayMs;
    this.#delays.set(queue, delay);
    this.#releaseSlot(progress);
    await sleep(delayMs, delay.signal);
    queue.delayedMs = getElapsedDelayMs(queue);
    queue.delayEndMs = 0;
    if (this.#delays.get(queue) === delay) this.#delays.delete(queue);
    this.#options.onChange();
    if (!isActive()) return;
    await new Promise<void>((resume) => {
      this.#ready.set(queue, () => {
        progress.record();
        if (isActive()) this.#running.add(progress);
        resume();
      });
      this.fillSlots();
    });
  }

  #releaseSlot(progress: Progress): void {
    this.#running.delete(progress);
    this.fillSlots();
    this.#options.onChange();
  }
}

function getElapsedDelayMs({ delayedMs, delayEndMs }: Queue<unknown, unknown>): number {
  return delayedMs - Math.max(0, delayEndMs - performance.now());
}

function getRetryDelayMs(error: unknown, attempts: number): number {
  const backoffMs = computeBackoffMs(attempts - 1, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
  const requestedMs = error instanceof ParleyError ? error.retryAfterMs : 0;
  return requestedMs + backoffMs * (0.5 + Math.random() / 2);
}
