/**
 * Checks once per second, with a single statement, which of a node's background tasks have work in the database
 * (docs/decisions/0057-one-probe-for-idle-work.md). If the statement fails or is slow, every task is notified and runs
 * its own queries, so the probe never hides work or an outage.
 */
import { createHash } from 'node:crypto';
import type { Timer, Timers } from '../../core/clock.ts';
import type { Database, Row, Statement } from './database.ts';

/** Calls `fire` once per second while there may be work, until the timer is canceled. `fire` must not throw. */
export type WorkTrigger = (fire: () => void) => Timer;

/** Returns undefined until the database has been opened. */
type GetDatabase = () => Pick<Database, 'query'> | undefined;

interface Watcher {
  readonly column: string;
  readonly isDue: (value: number) => boolean;
  readonly fire: () => void;
}

const PROBE_MS = 1_000;
/** A lock on one task's table delays the other tasks by at most this long. */
const SLOW_MS = 250;

export class WorkProbe {
  readonly #getDatabase: GetDatabase;
  readonly #timers: Timers;
  /** Queries are never removed, so that the prepared statement stops changing after startup. */
  readonly #queries: string[] = [];
  readonly #watchers = new Set<Watcher>();
  #statement: Statement = { name: '', text: '' };
  #timer: Timer | undefined;
  #isProbing = false;
  #isStopped = false;

  constructor(getDatabase: GetDatabase, timers: Timers) {
    this.#getDatabase = getDatabase;
    this.#timers = timers;
  }

  /** Fires while `from`, a table with an optional `where` clause, has a row. The table must exist when the trigger is used. */
  whenExists(from: string): WorkTrigger {
    return (fire) => this.#watch(`select 1 from ${from} limit 1`, (value) => value === 1, fire);
  }

  /** Fires while `isDue` accepts the timestamp that `query` returns. A null is passed as NaN, which fails every comparison. */
  whenTime(query: string, isDue: (timeMs: number) => boolean): WorkTrigger {
    return (fire) => this.#watch(`round(date_part('epoch', (${query})) * 1000)`, isDue, fire);
  }

  /** Fires while `isDue` accepts the number that `query` returns. */
  whenNumber(query: string, isDue: (value: number) => boolean): WorkTrigger {
    return (fire) => this.#watch(query, isDue, fire);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#watchers.clear();
  }

  #watch(query: string, isDue: Watcher['isDue'], fire: () => void): Timer {
    if (this.#isStopped) return { cancel: () => undefined };
    if (!this.#queries.includes(query)) {
      this.#queries.push(query);
      const text = `select ${this.#queries.map((one, i) => `(${one}) as c${i}`).join(', ')}`;
      const name = `work_probe_${createHash('sha256').update(text).digest('hex').slice(0, 16)}`;
      this.#statement = { name, text, isRead: true };
    }
    const watcher = { column: `c${this.#queries.indexOf(query)}`, isDue, fire };
    this.#watchers.add(watcher);
    this.#timer ??= this.#timers.every(PROBE_MS, () => void this.#probe());
    return { cancel: () => void this.#watchers.delete(watcher) };
  }

  async #probe(): Promise<void> {
    const database = this.#getDatabase();
    if (this.#isProbing || database === undefined) return this.#notify(undefined);
    this.#isProbing = true;
    const slow = this.#timers.after(SLOW_MS, () => this.#notify(undefined));
    const [row] = await database.query(this.#statement, []).catch(() => []);
    slow.cancel();
    this.#isProbing = false;
    this.#notify(row);
  }

  #notify(row: Row | undefined): void {
    for (const { column, isDue, fire } of this.#watchers)
      if (row === undefined || isDue(Number(row[column] ?? NaN))) fire();
  }
}
