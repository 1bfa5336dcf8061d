/** Connections to whichever of several PostgreSQL servers is currently the primary. */
import pg from 'pg';
import { ParleyError } from '../../core/errors.ts';
import { findPrimary, requireWritable, type HostFailure } from '../../core/postgres-hosts.ts';
import { closedError, configError, unavailableError } from './engine-errors.ts';
import type { Lane } from './log-driver.ts';

export type Row = Readonly<Record<string, unknown>>;

export interface PrimaryOptions {
  readonly hosts: readonly pg.ClientConfig[];
  /** Runs on each new connection before it is used. */
  readonly check: (client: pg.Client) => Promise<void>;
}

const CONNECT_DEADLINE_MS = 5_000;
const QUERY_DEADLINE_MS = 10_000;
const WAITING_MAX = 1_000;
/**
 * The server times out before the client does, so that abandoned statements do not pile up behind a lock. A stricter
 * isolation level would make concurrent writers to a shard fail instead of wait. Warnings must stay enabled, because
 * PostgreSQL reports only a warning when the wait for the standby is canceled.
 */
const SESSION = `set statement_timeout = ${QUERY_DEADLINE_MS - 1_000};
  set client_min_messages = warning;
  set session characteristics as transaction isolation level read committed`;
/** SQLSTATEs for failed authentication, a missing database and a missing privilege. */
const LASTING = /^(28...|3D000|42501)$/;

interface Connection {
  readonly client: pg.Client;
  readonly host: number;
}

interface LaneState {
  connection: Connection | undefined;
  last: Promise<unknown>;
  waiting: number;
  failure: ParleyError | undefined;
}

export class PostgresPrimary {
  readonly #options: PrimaryOptions;
  readonly #lanes = new Map<Lane, LaneState>();
  readonly #clients = new Set<pg.Client>();
  #host = 0;
  #isClosed = false;

  constructor(options: PrimaryOptions) {
    this.#options = options;
  }

  /** Runs one transaction. Resolves only if the commit is as durable as the server's settings require. */
  async query(name: Lane, query: pg.QueryConfig): Promise<pg.QueryResult<Row>> {
    const lane = this.#getLane(name);
    if (lane.waiting >= WAITING_MAX)
      throw new ParleyError('OVERLOADED', 'the log engine has too many requests waiting');
    lane.waiting++;
    const failureBefore = lane.failure;
    const result = lane.last.then(() => {
      // Queued calls fail together with the call ahead of them, so no call waits longer than one deadline.
      if (lane.failure !== undefined && lane.failure !== failureBefore) throw lane.failure;
      return this.#run(lane, query);
    });
    lane.last = result.catch(() => undefined).finally(() => lane.waiting--);
    return result;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const client of this.#clients) this.#drop(client);
    await Promise.all([...this.#lanes.values()].map(({ last }) => last));
  }

  #getLane(name: Lane): LaneState {
    const idle = { connection: undefined, last: Promise.resolve(), waiting: 0, failure: undefined };
    const lane = this.#lanes.get(name) ?? idle;
    this.#lanes.set(name, lane);
    return lane;
  }

  async #run(lane: LaneState, query: pg.QueryConfig): Promise<pg.QueryResult<Row>> {
    try {
      const kept = lane.connection;
      if (kept === undefined || !this.#clients.has(kept.client) || kept.host !== this.#host) {
        if (kept !== undefined) this.#drop(kept.client);
        lane.connection = await this.#connect();
      }
      return await this.#execute(lane.connection as Connection, query);
    } catch (cause) {
      lane.failure = this.#isClosed ? closedError() : (cause as ParleyError);
      throw lane.failure;
    }
  }

  async #execute(
    { client, host }: Connection,
    query: pg.QueryConfig,
  ): Promise<pg.QueryResult<Row>> {
    // If the wait for the standby is canceled, the commit still reports success, with only a warning.
    let warning: string | undefined;
    const heed = (notice: { code?: string | undefined; message?: string | undefined }): void => {
      if (notice.code === '01000' || notice.code === '57P01') warning = notice.message ?? '';
    };
    client.on('notice', heed);
    try {
      const result = await client.query<Row>(query);
      if (warning !== undefined) throw new Error(warning);
      return result;
    } catch (cause) {
      this.#drop(client);
      // An unresponsive server may no longer be the primary, so try the other hosts first.
      if (host === this.#host) this.#host = (host + 1) % this.#options.hosts.length;
      throw toConnectError([{ client, cause }]);
    } finally {
      client.off('notice', heed);
    }
  }

  async #connect(): Promise<Connection> {
    const { hosts, check } = this.#options;
    const found = await findPrimary<pg.Client>({
      hostCount: hosts.length,
      first: this.#host,
      create: (host) => this.#createClient(hosts[host] as pg.ClientConfig),
      open: async (client) => {
        await client.connect();
        await client.query(SESSION);
        await requireWritable(client);
        await check(client);
      },
      drop: (client) => this.#drop(client),
      isStopped: () => this.#isClosed,
    });
    if ('failures' in found) throw toConnectError(found.failures);
    this.#host = found.host;
    return found;
  }

  #createClient(config: pg.ClientConfig): pg.Client {
    const client = new pg.Client({
      ...config,
      connectionTimeoutMillis: CONNECT_DEADLINE_MS,
      query_timeout: QUERY_DEADLINE_MS,
      keepAlive: true,
      application_name: 'parley-log',
    });
    this.#clients.add(client);
    client.on('error', () => this.#drop(client));
    return client;
  }

  /** Skips the graceful close, which would block the caller if the server is unresponsive. */
  #drop(client: pg.Client): void {
    if (this.#clients.delete(client)) client.connection.stream.destroy();
  }
}

/** Returns the SQLSTATE, system error code or TLS error code underlying an error. */
export function getErrorCode(thrown: unknown): string {
  const cause = thrown instanceof ParleyError ? thrown.cause : thrown;
  return cause instanceof Error && 'code' in cause ? String(cause.code) : '';
}

function toConnectError(failures: readonly HostFailure<pg.Client>[]): ParleyError {
  const ours = failures.find(({ cause }) => cause instanceof ParleyError)?.cause;
  if (ours instanceof ParleyError) return ours;
  const each = failures.map(
    ({ client, cause }) => `${client.host}:${client.port}: ${describeCause(cause)}`,
  );
  const message = `the PostgreSQL log engine is unavailable (${each.join('; ')})`;
  const lasting = failures.find(({ cause }) => isPermanent(cause));
  return lasting === undefined
    ? unavailableError(message, failures[0]?.cause)
    : configError(message, lasting.cause);
}

function isPermanent(cause: unknown): boolean {
  return (
    LASTING.test(getErrorCode(cause)) ||
    /CERT|^UNABLE_TO_/.test(getErrorCode(cause)) ||
    // The library does not provide codes for these errors.
    /does not support SSL|password must be a/.test(describeCause(cause))
  );
}

function describeCause(cause: unknown): string {
  const words = cause instanceof Error ? cause.message : '';
  if (words === 'Query read timeout')
    return `no response within ${QUERY_DEADLINE_MS / 1000} s; its synchronous standby may be unavailable`;
  return words === '' ? getErrorCode(cause) : words;
}
