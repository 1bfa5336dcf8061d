/**
 * A small PostgreSQL pool with named prepared statements. All database errors are converted here. The server may go
 * down and come back: broken connections are replaced, reads are retried once, and writes fail with BACKEND_UNAVAILABLE
 * (their outcome is then unknown). If the URL lists several hosts, the pool follows the primary. A statement that
 * misses its deadline keeps its connection until the server has finished it.
 */
import type pg from 'pg';
import { getErrorCode, ParleyError, retryError } from '../../core/errors.ts';
import { isConnectionLoss, toDatabaseError } from './database-errors.ts';
import type { DatabaseTarget } from './database-target.ts';
import { FailoverPool } from './failover-pool.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import { REAL_TIMERS } from '../system/real-time.ts';
import { getWorkContext } from '../system/work-context.ts';
import { listWrittenTables, publishWrites } from './write-channel.ts';
import { ReservedConnection, StatementTimeout } from './reserved-connection.ts';

export interface DatabaseOptions {
  readonly target: DatabaseTarget;
  /** The maximum number of connections. Idle connections close automatically. */
  readonly poolMax: number;
  /** How long an idle connection stays open. The default is 10 s. */
  readonly idleMs?: number;
  /** The deadline for a single query outside a session. The default is 10 s. */
  readonly queryDeadlineMs?: number;
  /** The connection timeout. Defaults to 5 s. */
  readonly connectDeadlineMs?: number;
  /** The name in `pg_stat_activity`. Defaults to `parley`, by which a restore recognizes a running server. */
  readonly applicationName?: string;
  /** The setting to name if a file in the URL cannot be read. */
  readonly setting?: string;
  readonly standbys?: StandbyReader | undefined;
  /** Runs statements even during a known outage. */
  readonly isOutageProbe?: boolean;
}

export interface StandbyReader {
  /** Returns undefined if the primary must run the statement. */
  read(statement: Statement, values: readonly Value[]): Promise<readonly Row[] | undefined>;
}

/** A statement that is prepared once per connection under the given name. `isRead` means that it is safe to run twice. */
export interface Statement {
  readonly name: string;
  readonly text: string;
  readonly isRead?: boolean;
  /** Makes `query` plan each call. A plan that was cached while a table was small keeps scanning it as it grows. */
  readonly isReplanned?: boolean;
  /**
   * Lets `query` run this read on a hot standby. It still sees every commit that preceded the call, but may wait for
   * replication. If the result invalidates a cache, also select `xmin`, so that the result is never ahead of the primary.
   */
  readonly allowsStandby?: boolean;
  /**
   * The SQL type of each parameter. Add it to an `allowsStandby` read that runs once per request. Concurrent calls then
   * share one statement on a standby, and also on the primary if no standby is usable (primary-fallback.ts).
   */
  readonly mergeTypes?: readonly string[];
}

export type Value = string | number | boolean | Date | Uint8Array | null | readonly Value[];
export type Row = Readonly<Record<string, unknown>>;

/** A connection reserved for the duration of a `session`, for locks and transactions. */
export interface DatabaseSession {
  run(statement: string | Statement, values?: readonly Value[]): Promise<readonly Row[]>;
}

interface Use {
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Repeats the work once if its connection is lost. */
  readonly canRetry?: boolean;
}

const CONNECT_DEADLINE_MS = 5_000;
const QUERY_DEADLINE_MS = 10_000;
/** A statement in a short session may also have to wait for a lock held by another node. */
const SHORT_SESSION_FACTOR = 3;
const IDLE_MS = 10_000;
/** Only a new connection notices that a database or role was set to read-only. The other pools follow the probe. */
const PROBE_LIFETIME_SECONDS = 60;
/** The maximum number of queries waiting for a connection. Further queries are rejected, because the database cannot keep up. */
const WAITING_MAX = 1_000;
/** The costs to a work budget. */
const QUERY_COST = 1024;
const BYTE_COST = 4;
/** Content is stored as encrypted bytes, so a long text is a list of index terms, each of which was hashed. */
const LONG_TEXT = 512;
const LONG_TEXT_FACTOR = 8;

export class Database {
  readonly pool: FailoverPool;
  /** The library's own queue is first come, first served, so queries wait here instead. */
  readonly #turns: FairPool;
  readonly #options: DatabaseOptions;
  readonly #queryDeadlineMs: number;
  readonly #standbys: StandbyReader | undefined;
  #abandonedCount = 0;

  constructor(options: DatabaseOptions) {
    const { target, poolMax } = options;
    this.#standbys = options.standbys;
    this.#options = options;
    this.#queryDeadlineMs = options.queryDeadlineMs ?? QUERY_DEADLINE_MS;
    this.#turns = new FairPool({
      slots: poolMax,
      waitingMax: WAITING_MAX,
      createFullError: () => retryError('OVERLOADED', 'too many pending database requests'),
      timeout: {
        ms: options.connectDeadlineMs ?? CONNECT_DEADLINE_MS,
        timers: REAL_TIMERS,
        createError: () => toDatabaseError(new Error('timeout exceeded when trying to connect')),
      },
    });
    const poolOptions = {
      max: poolMax,
      idleTimeoutMillis: options.idleMs ?? IDLE_MS,
      connectionTimeoutMillis: options.connectDeadlineMs ?? CONNECT_DEADLINE_MS,
      // TCP keepalive ends a session that has no deadline if the database host disappears. The OS default would take
      // two hours.
      keepAlive: true,
      keepAliveInitialDelayMillis: IDLE_MS,
      ...(options.isOutageProbe === true && { maxLifetimeSeconds: PROBE_LIFETIME_SECONDS }),
      allowExitOnIdle: true,
      application_name: options.applicationName ?? 'parley',
    };
    this.pool = new FailoverPool(target, poolOptions, options.setting);
  }

  /** Returns all rows. Throws a UniqueViolation for a duplicate key, and a ParleyError for any other failure. */
  async query(statement: Statement, values: readonly Value[]): Promise<readonly Row[]> {
    const { text, isRead = false } = statement;
    this.#assertUsable(text);
    if (statement.allowsStandby === true && this.#standbys !== undefined) {
      const rows = await this.#standbys.read(statement, values);
      if (rows !== undefined) return chargeFor(values, rows);
    }
    const name = statement.isReplanned === true ? '' : statement.name;
    const run = async (connection: ReservedConnection): Promise<readonly Row[]> => {
      this.#assertNoOutage(text);
      const result = await connection.query<Row>({ name, text, values: [...values] });
      if (!isRead) publishWrites(listWrittenTables(text, result.rowCount));
      return chargeFor(values, result.rows);
    };
    return this.#withConnection(run, { deadlineMs: this.#queryDeadlineMs, canRetry: isRead });
  }

  /**
   * Reserves a connection with no query deadline, because a migration or a lock can take a long time. `signal` aborts
   * the session mid-query, and uncommitted work is rolled back.
   */
  session<T>(work: (session: DatabaseSession) => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.#runSession(work, { deadlineMs: Infinity, signal });
  }

  /** Reserves a connection with a deadline on each statement. Use this unless the running time depends on the amount of data. */
  shortSession<T>(work: (session: DatabaseSession) => Promise<T>): Promise<T> {
    return this.#runSession(work, { deadlineMs: SHORT_SESSION_FACTOR * this.#queryDeadlineMs });
  }

  async #runSession<T>(work: (session: DatabaseSession) => Promise<T>, use: Use): Promise<T> {
    this.#assertUsable();
    const written = new Set<string>();
    const run = (connection: ReservedConnection): Promise<T> =>
      work({
        run: async (statement, values = []) => {
          const query = typeof statement === 'string' ? { text: statement } : statement;
          // A backup or a migration that has begun can outlast a short outage.
          if (use.deadlineMs < Infinity) this.#assertNoOutage(query.text);
          const result = await connection.query<Row>({ ...query, values: [...values] });
          for (const table of listWrittenTables(query.text, result.rowCount)) written.add(table);
          return chargeFor(values, result.rows);
        },
      });
    return this.#withConnection(run, use).finally(() => publishWrites(written));
  }

  /** The caller gets its result at once, but an abandoned statement keeps its slot. */
  #withConnection<T>(work: (connection: ReservedConnection) => Promise<T>, use: Use): Promise<T> {
    return new Promise((resolve, reject) => {
      const fail = (cause: unknown): void => {
        const error = convertError(cause);
        if (error instanceof ParleyError && error.reason === 'BACKEND_UNAVAILABLE')
          this.pool.server.onSuspicion?.();
        reject(error);
      };
      const runInSlot = async (): Promise<void> => {
        let released: Promise<void> | undefined;
        const attempt = (): Promise<T> => this.#attempt(work, use, (held) => (released = held));
        const retry = (cause: unknown): Promise<T> => {
          if (use.canRetry !== true || released !== undefined || !isConnectionLoss(cause))
            throw cause;
          return attempt();
        };
        await attempt().catch(retry).then(resolve, fail);
        await released;
      };
      this.#turns.run(getWorkContext().owner, runInSlot).catch(fail);
    });
  }

  async #attempt<T>(
    work: (connection: ReservedConnection) => Promise<T>,
    { deadlineMs, signal }: Use,
    onAbandoned: (released: Promise<void>) => unknown,
  ): Promise<T> {
    this.#assertUsable();
    const client = await this.pool.connect();
    const connection = new ReservedConnection(client, this.pool.server, deadlineMs);
    let failure: Error | undefined;
    // If a query is in flight, pg closes the socket immediately, which fails the query.
    const abort = (): void => void client.end().catch(() => undefined);
    signal?.addEventListener('abort', abort);
    if (signal?.aborted === true) abort();
    try {
      return await work(connection);
    } catch (cause) {
      failure = convertError(cause);
      throw cause;
    } finally {
      signal?.removeEventListener('abort', abort);
      // After a failure the connection may still hold a lock or an open transaction, so it is closed.
      if (connection.abandoned === undefined) client.release(failure);
      else onAbandoned(this.#releaseAbandoned(client, connection.abandoned));
    }
  }

  async #releaseAbandoned(client: pg.PoolClient, statement: Promise<unknown>): Promise<void> {
    if (++this.#abandonedCount === this.#options.poolMax)
      this.#turns.rejectWaiting(new StatementTimeout());
    await this.pool.waitForAbandoned(client, statement);
    this.#abandonedCount--;
    client.release(true);
  }

  #assertUsable(text = ''): void {
    const { target, poolMax } = this.#options;
    // Some work, such as recording last-seen times, can still arrive while the server is shutting down.
    if (this.pool.ending) throw new ParleyError('DRAINING', 'the server is stopping');
    if ('url' in target && target.isReady?.() === false)
      throw retryError('BACKEND_UNAVAILABLE', 'the accounts database is unavailable');
    this.#assertNoOutage(text);
    if (this.#abandonedCount === poolMax) throw toDatabaseError(new StatementTimeout());
  }

  #assertNoOutage(text: string): void {
    const { outage } = this.pool.server;
    if (outage === undefined || this.#options.isOutageProbe === true) return;
    if (!outage.allowsReads || listWrittenTables(text, undefined).length > 0) throw outage.error;
  }

  /** Closes all connections once running queries have finished. Idempotent. */
  async stop(): Promise<void> {
    if (!this.pool.ending) await this.pool.end();
  }
}

/** A duplicate key error. The store that ran the query converts it into an appropriate result. */
export class UniqueViolation extends Error {
  constructor(cause: unknown) {
    super('unique constraint violation', { cause });
    this.name = 'UniqueViolation';
  }
}

/** A text with several statements has no `rows`. */
function chargeFor(values: readonly Value[], rows: readonly Row[] = []): readonly Row[] {
  getWorkContext().charge?.(
    QUERY_COST + BYTE_COST * countBytes([values, rows.map((row) => Object.values(row))]),
  );
  return rows;
}

function countBytes(value: unknown): number {
  if (Array.isArray(value)) return value.reduce((sum: number, item) => sum + countBytes(item), 0);
  if (typeof value === 'string')
    return value.length * (value.length > LONG_TEXT ? LONG_TEXT_FACTOR : 1);
  return value instanceof Uint8Array ? value.length : 1;
}

function convertError(cause: unknown): Error {
  if (cause instanceof ParleyError || cause instanceof UniqueViolation) return cause;
  return getErrorCode(cause) === '23505' ? new UniqueViolation(cause) : toDatabaseError(cause);
}
