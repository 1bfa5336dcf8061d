/**
 * Checks once per second, with a single statement, which of a node's background tasks have work in the database
 * (docs/decisions/0057-one-probe-for-idle-work.md). If the statement fails or is slow, every task is notified and runs
 * its own queries, so the probe never hides work or an outage. The nodes of a large cluster take turns checking for shared
 * work, which any of them can do.
 */
import { createHash } from 'node:crypto';
import type { Timer, Timers } from '../../core/clock.ts';
import type { Database, Row, Statement } from './database.ts';
import { getPollStride } from './poll-stride.ts';

/** Calls `fire` at each check while there may be work, until the timer is canceled. `fire` must not throw. */
export type WorkTrigger = (fire: () => void) => Timer;

/** Returns undefined until the database has been opened. */
type GetDatabase = () => Pick<Database, 'query'> | undefined;

interface Cluster {
  readonly node: number;
  readonly nodeCount: number;
}

interface Watcher {
  readonly column: string;
  readonly isShared: boolean;
  readonly isDue: (value: number) => boolean;
  readonly fire: () => void;
}

const PROBE_MS = 1_000;
/** A lock on one task's table delays the node's own tasks, such as revocations, by at most this long. */
const SLOW_MS = 250;
/** Shared work waits for this many seconds instead, because its queries would add to an overload. */
const SLOW_TICKS = 2;

export class WorkProbe {
  readonly #getDatabase: GetDatabase;
  readonly #timers: Timers;
  readonly #getCluster: () => Cluster;
  /** Queries are never removed, so that the prepared statement stops changing after startup. */
  readonly #queries: string[] = [];
  readonly #watchers = new Set<Watcher>();
  /** The queries that run every second in a cluster of any size. */
  readonly #ownQueries = new Set<string>();
  #statements: Record<'all' | 'own', Statement> | undefined;
  #ticks = 0;
  #timer: Timer | undefined;
  /** The tick at which the statement in flight was sent. */
  #sentTick: number | undefined;
  #isStopped = false;

  constructor(getDatabase: GetDatabase, timers: Timers, getCluster: () => Cluster) {
    this.#getCluster = getCluster;
    this.#getDatabase = getDatabase;
    this.#timers = timers;
  }

  /** Watches for shared work: a row in `from`, a table with an optional `where` clause. The table must exist when the trigger is used. */
  whenExists(from: string): WorkTrigger {
    return this.whenNumber(`select 1 from ${from} limit 1`, (value) => value === 1, {
      isShared: true,
    });
  }

  /** Fires while `isDue` accepts the timestamp that `query` returns. A null is passed as NaN, which fails every comparison. */
  whenTime(query: string, isDue: (timeMs: number) => boolean): WorkTrigger {
    return this.whenNumber(`round(date_part('epoch', (${query})) * 1000)`, isDue);
  }

  /** Fires while `isDue` accepts the number that `query` returns. */
  whenNumber(
    query: string,
    isDue: (value: number) => boolean,
    { isShared = false }: { readonly isShared?: boolean } = {},
  ): WorkTrigger {
    return (fire) => this.#watch(query, { isShared, isDue, fire });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#watchers.clear();
  }

  #watch(query: string, options: Omit<Watcher, 'column'>): Timer {
    if (this.#isStopped) return { cancel: () => undefined };
    if (!this.#queries.includes(query)) {
      this.#queries.push(query);
      this.#statements = undefined;
    }
    if (!options.isShared && !this.#ownQueries.has(query)) {
      this.#ownQueries.add(query);
      this.#statements = undefined;
    }
    const watcher = { ...options, column: `c${this.#queries.indexOf(query)}` };
    this.#watchers.add(watcher);
    this.#timer ??= this.#timers.every(PROBE_MS, () => void this.#probe());
    return { cancel: () => void this.#watchers.delete(watcher) };
  }

  #buildStatement(isIncluded: (query: string) => boolean): Statement {
    const columns = this.#queries.flatMap((one, i) => (isIncluded(one) ? `(${one}) as c${i}` : []));
    const text = `select ${columns.join(', ')}`;
    const name = `work_probe_${createHash('sha256').update(text).digest('hex').slice(0, 16)}`;
    return { name, text, isRead: true };
  }

  async #probe(): Promise<void> {
    const { node, nodeCount } = this.#getCluster();
    const hasTurn = (node + this.#ticks++) % getPollStride(nodeCount) === 0;
    const database = this.#getDatabase();
    if (database === undefined) return this.#notify(undefined, hasTurn);
    if (this.#sentTick !== undefined)
      return this.#notify(undefined, hasTurn && this.#ticks - this.#sentTick >= SLOW_TICKS);
    this.#sentTick = this.#ticks;
    const { all, own } = (this.#statements ??= {
      all: this.#buildStatement(() => true),
      own: this.#buildStatement((query) => this.#ownQueries.has(query)),
    });
    const slow = this.#timers.after(SLOW_MS, () => this.#notify(undefined, false));
    const [row] = await database.query(hasTurn ? all : own, []).catch(() => []);
    slow.cancel();
    this.#sentTick = undefined;
    this.#notify(row, hasTurn);
  }

  #notify(row: Row | undefined, includesShared: boolean): void {
    for (const { column, isShared, isDue, fire } of this.#watchers)
      if ((includesShared || !isShared) && (row === undefined || isDue(Number(row[column] ?? NaN))))
        fire();
  }
}
