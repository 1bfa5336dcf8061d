/**
 * Writes delivery results in batches and retries failed writes. If the process dies first, the notification is sent
 * again and replaces the original.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import type { PushTables } from './push-tables.ts';

type Settled = Parameters<PushTables['settle']>[0][number];

/** Called with the deliveries that push services accepted, once the ledger has recorded them. Never rejects. */
type Taken = (deliveries: readonly Settled[]) => Promise<void>;

const GATHERED_MS = 20;
const AGAIN_MS = 1_000;
const WAITING_MAX = 20_000;
const AT_ONCE = 1_000;

export class Settlements {
  readonly #tables: Pick<PushTables, 'settle'>;
  readonly #timers: Timers;
  readonly #log: Logger;
  readonly #taken: Taken;
  #waiting: Settled[] = [];
  #timer: Timer | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(tables: Pick<PushTables, 'settle'>, timers: Timers, log: Logger, taken: Taken) {
    this.#taken = taken;
    this.#tables = tables;
    this.#timers = timers;
    this.#log = log;
  }

  add(settled: Settled): void {
    if (this.#waiting.length >= WAITING_MAX) this.#waiting.shift();
    this.#waiting.push(settled);
    this.#soon(GATHERED_MS);
  }

  /** Flushes the remaining results. Never rejects. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#writing;
    await this.#write();
    this.#timer?.cancel();
  }

  #soon(ms: number): void {
    this.#timer ??= this.#timers.after(ms, () => {
      this.#timer = undefined;
      this.#writing = this.#writing.then(() => this.#write());
    });
  }

  async #write(): Promise<void> {
    while (this.#waiting.length > 0) {
      const some = this.#waiting.splice(0, AT_ONCE);
      try {
        await this.#tables.settle(some);
      } catch (cause) {
        this.#log.debug('cannot store push service responses in the database yet', {
          cause: String(cause),
        });
        this.#waiting.unshift(...some);
        this.#soon(AGAIN_MS);
        return;
      }
      await this.#taken(some.filter(({ state }) => state === 'taken'));
    }
  }
}
