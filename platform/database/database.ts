/**
 * A small PostgreSQL pool with named prepared statements. All database errors are converted here. The server may go
 * down and come back: broken connections are replaced, reads are retried once, and writes fail with BACKEND_UNAVAILABLE
 * (their outcome is then unknown). If the URL lists several hosts, the pool follows the primary.
 */
import pg from 'pg';
import { getErrorCode, ParleyError, retryError } from '../../core/errors.ts';
import { isConnectionLoss, toDatabaseError } from './database-errors.ts';
import { buildClientConfig, splitTarget, type DatabaseTarget } from './database-target.ts';
import { FailoverPool } from './failover-pool.ts';
import { FairPool } from '../../core/fair-pool.ts';
import { REAL_TIMERS } from '../system/real-time.ts';
import { getWorkContext } from '../system/work-context.ts';
import { listWrittenTables, publishWrites } from './write-channel.ts';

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
}

export type Value = string | number | boolean | Date | Uint8Array | null | readonly Value[];
export type Row = Readonly<Record<string, unknown>>;

/** A connection reserved for the duration of a `session`, for locks and transactions. */
export interface DatabaseSession {
  run(statement: string | Statement, values?: readonly Value[]): Promise<readonly Row[]>;
}

type Pool = Pick<FailoverPool, 'ending' | 'connect' | 'query' | 'end'>;

const CONNECT_DEADLINE_MS = 5_000;
const QUERY_DEADLINE_MS = 10_000;
/** The longest possible timer delay (24 days). Passing 0 instead would make pg use the pool's timeout. */
const UNLIMITED_MS = 2 ** 31 - 1;
/** A statement in a short session may also have to wait for a lock held by another node. */
const SHORT_SESSION_FACTOR = 3;
const IDLE_MS = 10_000;
/** The maximum number of queries waiting for a connection. Further queries are rejected, because the database cannot keep up. */
const WAITING_MAX = 1_000;
/** The costs to a work budget. */
const QUERY_COST = 1024;
const BYTE_COST = 4;
/** Content is stored as encrypted bytes, so a long text is a list of index terms, each of which was hashed. */
const LONG_TEXT = 512;
const LONG_TEXT_FACTOR = 8;

export class Database {
  readonly #pool: Pool;
  /** The library's own queue is first come, first served, so queries wait here instead. */
  readonly #turns: FairPool;
  readonly #target: DatabaseTarget;
  readonly #queryDeadlineMs: number;
  readonly #standbys: StandbyReader | undefined;

  constructor(options: DatabaseOptions) {
    const { target, poolMax } = options;
    this.#standbys = options.standbys;
    this.#target = target;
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
    this.#pool = createPool(options, {
      max: poolMax,
      idleTimeoutMillis: options.idleMs ?? IDLE_MS,
      connectionTimeoutMillis: options.connectDeadlineMs ?? CONNECT_DEADLINE_MS,
      query_timeout: this.#queryDeadlineMs,
      // TCP keepalive ends a session that has no deadline if the database host disappears. The OS default would take
      // two hours.
      keepAlive: true,
      keepAliveInitialDelayMillis: IDLE_MS,
      allowExitOnIdle: true,
      application_name: options.applicationName ?? 'parley',
    });
  }

  /** Returns all rows. Throws a UniqueViolation for a duplicate key, and a ParleyError for any other failure. */
  async query(statement: Statement, values: readonly Value[]): Promise<readonly Row[]> {
    // Some work, such as recording last-seen times, can still arrive while the server is shutting down.
    if (this.#pool.ending) throw new ParleyError('DRAINING', 'the server is stopping');
    this.#assertReady();
    if (statement.allowsStandby === true && this.#standbys !== undefined) {
      const rows = await this.#standbys.read(statement, values);
      if (rows !== undefined) return rows;
    }
    return this.#turns.run(getWorkContext().owner, () => this.#query(statement, values));
  }

  async #query(statement: Statement, values: readonly Value[]): Promise<readonly Row[]> {
    if (this.#pool.ending) throw new ParleyError('DRAINING', 'the server is stopping');
    const { text } = statement;
    const name = statement.isReplanned === true ? '' : statement.name;
    const run = async (): Promise<readonly Row[]> => {
      const result = await this.#pool.query<Row>({ name, text, values: [...values] });
      if (statement.isRead !== true) publishWrites(listWrittenTables(text, result.rowCount));
      return chargeFor(values, result.rows);
    };
    try {
      return await run();
    } catch (cause) {
      if (statement.isRead !== true || !isConnectionLoss(cause)) throw convertError(cause);
    }
    return run().catch((cause: unknown) => {
      throw convertError(cause);
    });
  }

  /**
   * Reserves a connection with no query deadline, because a migration or a lock can take a long time. `signal` aborts
   * the session mid-query, and uncommitted work is rolled back.
   */
  session<T>(work: (session: DatabaseSession) => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.#turns.run(getWorkContext().owner, () =>
      this.#withConnection(work, UNLIMITED_MS, signal),
    );
  }

  /** Reserves a connection with a deadline on each statement. Use this unless the running time depends on the amount of data. */
  shortSession<T>(work: (session: DatabaseSession) => Promise<T>): Promise<T> {
    return this.#turns.run(getWorkContext().owner, () =>
      this.#withConnection(work, SHORT_SESSION_FACTOR * this.#queryDeadlineMs),
    );
  }

  async #withConnection<T>(
    work: (session: DatabaseSession) => Promise<T>,
    statementDeadlineMs: number,
    signal?: AbortSignal,
  ): Promise<T> {
    this.#assertReady();
    const client = await this.#pool.connect().catch((cause: unknown) => {
      throw convertError(cause);
    });
    let failure: Error | undefined;
    const written = new Set<string>();
    // A checked-out connection emits an error when it breaks, even if no query is running. Without a listener, that
    // would crash the process.
    const broke = (): void => undefined;
    client.on('error', broke);
    // If a query is in flight, pg closes the socket immediately, which fails the query.
    const abort = (): void => void client.end().catch(broke);
    signal?.addEventListener('abort', abort);
    if (signal?.aborted === true) abort();
    try {
      return await work({
        run: async (statement, values = []) => {
          const query = typeof statement === 'string' ? { text: statement } : statement;
          const config = { ...query, values: [...values], query_timeout: statementDeadlineMs };
          const result = await client.query<Row>(config);
          for (const table of listWrittenTables(query.text, result.rowCount)) written.add(table);
          return chargeFor(values, result.rows);
        },
      });
    } catch (cause) {
      failure = convertError(cause);
      throw failure;
    } finally {
      signal?.removeEventListener('abort', abort);
      // After a failure the connection may still hold a lock or an open transaction, so it is closed.
      client.release(failure);
      if (failure === undefined) client.off('error', broke);
      publishWrites(written);
    }
  }

  #assertReady(): void {
    if ('url' in this.#target && this.#target.isReady?.() === false)
      throw retryError('BACKEND_UNAVAILABLE', 'the accounts database is unavailable');
  }

  /** Closes all connections once running queries have finished. Idempotent. */
  async stop(): Promise<void> {
    if (!this.#pool.ending) await this.#pool.end();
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

function createPool({ target, setting }: DatabaseOptions, options: pg.PoolConfig): Pool {
  const hosts = splitTarget(target).map((host) => buildClientConfig(host, setting));
  if (hosts.length > 1) return new FailoverPool(hosts, options);
  const pool = new pg.Pool({ ...hosts[0], ...options });
  // A broken idle connection is removed from the pool, and the next query opens a new one.
  pool.on('error', () => undefined);
  return pool;
}

function convertError(cause: unknown): Error {
  if (cause instanceof ParleyError || cause instanceof UniqueViolation) return cause;
  return getErrorCode(cause) === '23505' ? new UniqueViolation(cause) : toDatabaseError(cause);
}
