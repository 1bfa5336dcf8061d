/** Counts this node's writes, and notices a database that lacks writes that the node has seen. */
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Database } from '../../../platform/database/database.ts';
import { getPollStride } from '../../../platform/database/poll-stride.ts';
import {
  countMissing,
  isCounted,
  mergeCounters,
  raiseCounter,
  readCounters,
  recordRollback,
  sumCounters,
} from '../inventory/write-counters.ts';
import type { KnownWrites } from './known-writes.ts';
import { SerialTask } from './serial-task.ts';

interface DatabaseWatchDependencies {
  readonly node: number;
  readonly membership: { readonly nodes: readonly number[] };
  /** Throws until the database has been opened. */
  readonly database: () => Pick<Database, 'query' | 'shortSession'>;
  readonly known: KnownWrites;
  readonly log: Logger;
}

/** A write is counted at once, unless another was counted this recently. */
const PAUSE_MS = 250;

export class DatabaseWatch {
  readonly #deps: DatabaseWatchDependencies;
  readonly check: SerialTask<void> = new SerialTask(() => this.#check(), PAUSE_MS);
  /** Reads the other nodes' counters only if this node's cannot be raised, which may be due to a rollback. */
  readonly #count = new SerialTask(async () => {
    if (!(await this.#countWrites())) this.check.request();
  }, PAUSE_MS);
  #writes = 0;
  #countedWrites = 0;
  #isBehind = false;

  constructor(deps: DatabaseWatchDependencies) {
    this.#deps = deps;
  }

  /** True while a rollback cannot be recorded, for example because the database is read-only. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  get hasUncountedWrites(): boolean {
    return this.#writes > this.#countedWrites;
  }

  onWrite(table: string): void {
    if (!isCounted(table)) return;
    this.#writes++;
    // Every node has a counter, so reading them all after each write would cost the square of the cluster's size.
    (getPollStride(this.#deps.membership.nodes.length) > 1 ? this.#count : this.check).request();
  }

  /** `total` is the sum of the counters in the database. */
  needsCheck(total: number): boolean {
    return this.hasUncountedWrites || total !== sumCounters(this.#deps.known.current.counters);
  }

  /** Returns false if the counter could not be raised. */
  async #countWrites(): Promise<boolean> {
    if (!this.hasUncountedWrites) return true;
    const { node, known, database } = this.#deps;
    const writes = this.#writes;
    const raised = await raiseCounter(database(), node, known.current.counters).catch(() => ({}));
    if (sumCounters(raised) === 0) return false;
    this.#countedWrites = Math.max(this.#countedWrites, writes);
    void known.update({ counters: mergeCounters([known.current.counters, raised]) }).save();
    return true;
  }

  async #check(): Promise<void> {
    const { known, log } = this.#deps;
    const database = this.#deps.database();
    // A database that rejects writes can still be compared.
    await this.#countWrites();
    const { counters, isAdopted } = known.current;
    const found = await readCounters(database);
    const missingWrites = countMissing({ known: counters, found });
    if (missingWrites > 0) {
      if (!this.#isBehind && !isAdopted)
        log.error('the database went back in time: follow docs/operate/recover-from-a-failure.md', {
          missingWrites,
        });
      this.#isBehind = true;
      await recordRollback(database, counters, isAdopted);
    }
    this.#isBehind = false;
    await known
      .update({ counters: mergeCounters([known.current.counters, found]), isAdopted: false })
      .save();
  }
}
