/**
 * Writes delivery results in batches and retries failed writes. If the process dies before a result is written, the
 * notification is sent again and replaces the original on the device.
 */
import type { Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import { Job } from '../../platform/jobs/job.ts';
import type { PushTables, Settlement } from './push-tables.ts';
import { PUSH_JOB } from './contract.ts';

/** Called with the deliveries that push services accepted, once the ledger has their results. Never rejects. */
type AcceptedListener = (deliveries: readonly Settlement[]) => Promise<void>;

const GATHERED_MS = 20;
const WAITING_MAX = 20_000;
const AT_ONCE = 1_000;

export class Settlements {
  readonly #tables: Pick<PushTables, 'settle'>;
  readonly #timers: Timers;
  readonly #job: Job;
  readonly #onAccepted: AcceptedListener;
  #pending: Settlement[] = [];

  constructor(
    tables: Pick<PushTables, 'settle'>,
    timers: Timers,
    log: Logger,
    taken: AcceptedListener,
  ) {
    this.#onAccepted = taken;
    this.#tables = tables;
    this.#timers = timers;
    this.#job = new Job({ ...PUSH_JOB, timers, log, run: () => this.#write() });
  }

  add(settled: Settlement): void {
    if (this.#pending.length >= WAITING_MAX) this.#pending.shift();
    if (this.#pending.push(settled) > 1) return;
    this.#timers.after(GATHERED_MS, () => {
      this.#job.wake();
      this.#job.start();
    });
  }

  /** Flushes the remaining results. Never rejects. */
  async stop(): Promise<void> {
    await this.#job.stop();
    await this.#write().catch(() => undefined);
  }

  async #write(): Promise<void> {
    while (this.#pending.length > 0) {
      const some = this.#pending.splice(0, AT_ONCE);
      try {
        await this.#tables.settle(some);
      } catch (cause) {
        this.#pending.unshift(...some);
        throw cause;
      }
      // Under constant load, this loop never ends.
      this.#job.succeed();
      this.#job.recordProgress();
      await this.#onAccepted(some.filter(({ state }) => state === 'taken'));
    }
  }
}
