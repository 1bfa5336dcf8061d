/**
 * A job that claims items from a queue, which all nodes share. An item that fails is skipped for the rest of a round, so
 * it never blocks the items behind it. Each new round retries all skipped items together, which preserves their order.
 */
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import type { Clock, Timer } from '../../core/clock.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { MINUTE } from '../../core/units.ts';
import type { WorkTrigger } from '../database/work-probe.ts';
import { describeJobError, HANG, Job, type JobOptions, RETRY_MS, type Wait } from './job.ts';
import { holdLease, LeaseLostError } from './lease.ts';

/** A key consists of IDs. It appears in logs. */
export interface Queue<Item> {
  /** Returns the key of the next due item that is not in `skipped`, and need not wait for an item in `blocking`. */
  findDue(skipped: readonly string[], blocking: readonly string[]): Promise<string | undefined>;
  /** Returns undefined if the item is locked or no longer due. */
  claim(key: string): Promise<Claimed<Item> | undefined>;
  /** Returns the keys of the items that are still unfinished. */
  filterPending(keys: readonly string[]): Promise<readonly string[]>;
}

interface Claimed<Item> {
  readonly item: Item;
  /** Undefined if the work must fit into the first lease. */
  readonly lease?: { readonly durationMs: number; renew(): Promise<unknown> } | undefined;
}

/** Records progress. Throws if the attempt has lost its lease or was abandoned. Call it between the steps of long work. */
export type Checkpoint = () => void;

interface QueueJobOptions<Item> extends Omit<JobOptions, 'run' | 'limitMs'> {
  /** May fail until the database is open. */
  readonly getQueue: () => Queue<Item> | Promise<Queue<Item>>;
  /** Stores the item's outcome. If it throws, the item is due again when its lease expires. */
  readonly work: (item: Item, checkpoint: Checkpoint) => Promise<void>;
  readonly whenDue?: WorkTrigger;
  readonly concurrency: number;
  /** An attempt is abandoned after this long without a checkpoint. Defaults to 5 minutes. */
  readonly stepMsMax?: number;
  readonly clock: Clock;
}

const ROUND_MS_MAX = 8_000;
/** So many failures in one round have a common cause, so the job waits for the next round. */
const SKIPPED_MAX = 1_000;
/** A claim that misses in this many consecutive rounds is not just losing races. */
const MISSES_MAX = 3;
const LOCKED = 'its row is locked: check the database for an open transaction';

export class QueueJob<Item> extends Job {
  readonly #options: QueueJobOptions<Item>;
  readonly #attempts = new Map<string, Promise<void>>();
  /** An item is `blocking` if its problem is likely to pass, so that the items ordered after it should wait. */
  readonly #skipped = new Map<string, 'blocking' | 'broken'>();
  readonly #misses = new Map<string, number>();
  /** The duration of each failed item's longest attempt. */
  readonly #failedAfterMs = new Map<string, number>();
  #rounds = 0;
  #roundEndMs = Infinity;

  constructor(options: QueueJobOptions<Item>) {
    super({ ...options, run: () => this.#fillSlots() });
    this.#options = options;
  }

  override async stop(): Promise<void> {
    await super.stop();
    await Promise.all(this.#attempts.values());
  }

  async #fillSlots(): Promise<Wait | undefined> {
    const { getQueue, concurrency, clock, whenDue } = this.#options;
    const queue = await getQueue();
    if (clock.monotonicMs() >= this.#roundEndMs) await this.#startRound(queue);
    while (
      !this.isStopped &&
      this.#attempts.size < concurrency &&
      this.#skipped.size < SKIPPED_MAX
    ) {
      const skipped = [...this.#skipped.keys(), ...this.#attempts.keys()];
      const blocking = skipped.filter((one) => this.#skipped.get(one) !== 'broken');
      const key = await queue.findDue(skipped, blocking);
      if (key === undefined) break;
      await this.#claim(queue, key).catch((thrown: unknown) => this.#skip(key, thrown));
      this.recordProgress();
      // Under constant load, this loop would otherwise postpone the next round forever.
      if (this.#attempts.has(key) && this.#scheduleRound()) return 0;
    }
    return this.#scheduleRound() ? RETRY_MS : whenDue;
  }

  /** Returns false if there is nothing to retry. */
  #scheduleRound(): boolean {
    const isNeeded = this.isFailing || this.#skipped.size > 0;
    if (!isNeeded) this.#rounds = 0;
    else if (this.#roundEndMs === Infinity)
      this.#roundEndMs =
        this.#options.clock.monotonicMs() +
        computeBackoffMs(this.#rounds++, RETRY_MS, ROUND_MS_MAX);
    return isNeeded;
  }

  async #startRound(queue: Queue<Item>): Promise<void> {
    // Another node may have finished a failed item, or its user may have canceled it.
    const failed = this.failedItems;
    const pending = new Set(failed.length > 0 ? await queue.filterPending(failed) : []);
    for (const key of failed) if (!pending.has(key)) this.succeed(key);
    for (const key of this.#misses.keys()) if (!this.#skipped.has(key)) this.#misses.delete(key);
    const reported = new Set(this.failedItems);
    for (const key of this.#failedAfterMs.keys())
      if (!reported.has(key)) this.#failedAfterMs.delete(key);
    this.#skipped.clear();
    this.#roundEndMs = Infinity;
  }

  async #claim(queue: Queue<Item>, key: string): Promise<void> {
    const claimed = await queue.claim(key);
    if (claimed === undefined) {
      const misses = (this.#misses.get(key) ?? 0) + 1;
      this.#misses.set(key, misses);
      if (misses >= MISSES_MAX) throw new ParleyError('INVARIANT', LOCKED);
      return void this.#skipped.set(key, 'blocking');
    }
    this.#misses.delete(key);
    const attempt = this.#runAttempt(key, claimed)
      .then(
        () => this.succeed(key),
        (thrown: unknown) => this.#skip(key, thrown),
      )
      .finally(() => {
        this.#attempts.delete(key);
        this.wake();
      });
    this.#attempts.set(key, attempt);
  }

  #skip(key: string, thrown: unknown): void {
    if (thrown instanceof LeaseLostError) return;
    const { reason } = toParleyError(thrown);
    this.#skipped.set(key, reason === 'INVARIANT' ? 'broken' : 'blocking');
    this.fail(key, describeJobError(thrown));
  }

  async #runAttempt(key: string, { item, lease }: Claimed<Item>): Promise<void> {
    const { work, timers, clock, stepMsMax = 5 * MINUTE } = this.#options;
    const startMs = clock.monotonicMs();
    const failedAfterMs = this.#failedAfterMs.get(key) ?? 0;
    const ended = new AbortController();
    let deadline: Timer | undefined;
    const run = (): Promise<void> =>
      new Promise((resolve, reject) => {
        const checkpoint = (): void => {
          ended.signal.throwIfAborted();
          // Progress alone proves nothing, because the item may fail at the same step again.
          if (clock.monotonicMs() - startMs > 2 * failedAfterMs + MINUTE) this.succeed(key);
          deadline?.cancel();
          if (stepMsMax < Infinity)
            deadline = timers.after(stepMsMax, () => reject(new ParleyError('INVARIANT', HANG)));
        };
        checkpoint();
        work(item, checkpoint).then(resolve, reject);
      });
    try {
      if (lease === undefined) return await run();
      const times = {
        renewMs: lease.durationMs / 5,
        validMs: lease.durationMs * 0.7,
        clock,
        timers,
      };
      await holdLease({ ...times, renew: () => lease.renew() }, (cause) => ended.abort(cause), run);
    } catch (thrown) {
      if (!(thrown instanceof LeaseLostError))
        this.#failedAfterMs.set(key, Math.max(failedAfterMs, clock.monotonicMs() - startMs));
      throw thrown;
    } finally {
      deadline?.cancel();
      ended.abort(new LeaseLostError('the attempt has ended'));
    }
  }
}
