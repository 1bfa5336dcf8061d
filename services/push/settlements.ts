/**
 * Writes delivery results in batches and retries failed writes. If the process dies before a result is written, the
 * notification is sent again and replaces the original on the device.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import type { PushTables, Settlement } from './push-tables.ts';

/** Called with the deliveries that push services accepted, once the ledger has their results. Never rejects. */
type AcceptedListener = (deliveries: readonly Settlement[]) => Promise<void>;

const GATHERED_MS = 20;
const AGAIN_MS = 1_000;
const WAITING_MAX = 20_000;
const AT_ONCE = 1_000;

export class Settlements {
  readonly #tables: Pick<PushTables, 'settle'>;
  readonly #timers: Timers;
  readonly #log: Logger;
  readonly #onAccepted: AcceptedListener;
  #pending: Settlement[] = [];
  #timer: Timer | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(
    tables: Pick<PushTables, 'settle'>,
    timers: Timers,
    log: Logger,
    taken: AcceptedListener,
  ) {
    this.#onAccepted = taken;
    this.#tables = tables;
    this.#timers = timers;
    this.#log = log;
  }

  add(settled: Settlement): void {
    if (this.#pending.length >= WAITING_MAX) this.#pending.shift();
    this.#pending.push(settled);
    this.#scheduleWrite(GATHERED_MS);
  }

  /** Flushes the remaining results. Never rejects. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#writing;
    await this.#write();
    this.#timer?.cancel();
  }

  #scheduleWrite(ms: number): void {
    this.#timer ??= this.#timers.after(ms, () => {
      this.#timer = undefined;
      this.#writing = this.#writing.then(() => this.#write());
    });
  }

  async #write(): Promise<void> {
    while (this.#pending.length > 0) {
      const some = this.#pending.splice(0, AT_ONCE);
      try {
        await this.#tables.settle(some);
      } catch (cause) {
        this.#log.debug('cannot store push service responses in the database yet', {
          cause: String(cause),
        });
        this.#pending.unshift(...some);
        this.#scheduleWrite(AGAIN_MS);
        return;
      }
      await this.#onAccepted(some.filter(({ state }) => state === 'taken'));
    }
  }
}
