/**
 * A connection pool that follows the primary among several hosts. It searches for the primary before its first
 * connection, when a connection cannot be opened, when the server rejects a write as read-only, and while a connection
 * is busy for a long time. Statements are never repeated here.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { causeChain } from '../../core/diagnosis.ts';
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { findPrimary, READ_ONLY, requireWritable } from '../../core/postgres-hosts.ts';
import { isConnectionLimit, isConnectionLoss } from './database-errors.ts';

/** The time that a host has to respond before the next host is tried in parallel. */
const HEAD_START_MS = 1_000;
/** A frozen server looks like a slow statement, so the pool checks the hosts at this interval while a connection is busy. */
const BUSY_CHECK_MS = 2_000;
/** Reads still succeed on a server that became read-only, so connections that only read must be replaced eventually. */
const LIFETIME_SECONDS = 60;
const QUEUE_TIMEOUT = 'timeout exceeded when trying to connect';

export class FailoverPool {
  readonly #hosts: readonly pg.ClientConfig[];
  readonly #pool: pg.Pool;
  /** The pool's connections, all of which go to the current host. */
  readonly #clients = new Set<pg.Client>();
  readonly #probes = new Set<pg.Client>();
  readonly #busyTimers = new Map<unknown, NodeJS.Timeout>();
  #host = 0;
  #needsSearch = true;
  #search: Promise<void> | undefined;

  constructor(hosts: readonly pg.ClientConfig[], options: pg.PoolConfig) {
    this.#hosts = hosts.map((host) => ({ ...options, ...host }));
    const getConfig = (): pg.ClientConfig | undefined => this.#hosts[this.#host];
    const track = (client: pg.Client): void => this.#track(client);
    this.#pool = new pg.Pool({
      ...options,
      maxLifetimeSeconds: LIFETIME_SECONDS,
      Client: class extends pg.Client {
        constructor() {
          // The pool applies the connection timeout itself.
          super({ ...getConfig(), connectionTimeoutMillis: 0 });
          track(this);
        }
      },
      // The pool awaits this hook, although its type declaration does not say so.
      // oxlint-disable-next-line typescript/no-misused-promises
      onConnect: (client) => requireWritable(client),
    });
    this.#pool.on('error', () => undefined);
    this.#pool.on('acquire', (client) => this.#watch(client));
    this.#pool.on('release', (error, client) => {
      this.#unwatch(client);
      if (!causeChain(error).some((cause) => getErrorCode(cause) === READ_ONLY)) return;
      this.#needsSearch = true;
      void this.#dropConnections();
    });
  }

  get ending(): boolean {
    return this.#pool.ending;
  }

  async connect(): Promise<pg.PoolClient> {
    if (this.#needsSearch) await this.#joinSearch();
    try {
      return await this.#pool.connect();
    } catch (cause) {
      // A full pool says nothing about the server, and its busy connections already trigger searches.
      if (cause instanceof Error && cause.message === QUEUE_TIMEOUT) throw cause;
    }
    await this.#joinSearch();
    return this.#pool.connect();
  }

  async query<Row extends pg.QueryResultRow>(query: pg.QueryConfig): Promise<pg.QueryResult<Row>> {
    const client = await this.connect();
    try {
      const result = await client.query<Row>(query);
      client.release();
      return result;
    } catch (cause) {
      client.release(cause instanceof Error ? cause : true);
      throw cause;
    }
  }

  end(): Promise<void> {
    for (const probe of this.#probes) this.#dropProbe(probe);
    return this.#pool.end();
  }

  /** Concurrent callers share one search. */
  #joinSearch(): Promise<void> {
    this.#search ??= this.#switchToPrimary().finally(() => (this.#search = undefined));
    return this.#search;
  }

  /** A failed search keeps the existing connections, because the primary may only be out of connection slots. */
  async #switchToPrimary(): Promise<void> {
    const found = await findPrimary<pg.Client>({
      hostCount: this.#hosts.length,
      first: this.#host,
      create: (host) => {
        const probe = new pg.Client(this.#hosts[host]);
        probe.on('error', () => undefined);
        this.#probes.add(probe);
        return probe;
      },
      open: async (probe) => {
        await probe.connect();
        await requireWritable(probe);
      },
      drop: (probe) => this.#dropProbe(probe),
      isStopped: () => this.ending,
      waitHeadStart: () => sleep(HEAD_START_MS, undefined, { ref: false }),
    });
    if ('client' in found) {
      this.#dropProbe(found.client);
      if (found.host !== this.#host) {
        this.#host = found.host;
        // New calls must wait, or they could receive an idle connection that is closing.
        this.#needsSearch = true;
        await this.#dropConnections();
      }
      this.#needsSearch = false;
    }
    if (this.ending) throw new ParleyError('DRAINING', 'the server is stopping');
    if ('failures' in found) throw selectError(found.failures.map(({ cause }) => cause));
  }

  #dropProbe(probe: pg.Client): void {
    if (this.#probes.delete(probe)) probe.connection.stream.destroy();
  }

  /** Fails the statements in flight, and resolves when the pool has discarded the idle connections. */
  async #dropConnections(): Promise<void> {
    const closing = [...this.#clients].map(
      (client) =>
        new Promise<void>((resolve) => {
          client.once('end', () => resolve());
          // A graceful close would wait for a frozen server.
          client.connection.stream.destroy();
        }),
    );
    await Promise.all(closing);
  }

  #track(client: pg.Client): void {
    this.#clients.add(client);
    this.#watch(client);
    // The pool removes its own listener while a connection is checked out.
    client.on('error', () => undefined);
    client.once('end', () => {
      this.#clients.delete(client);
      this.#unwatch(client);
    });
  }

  #watch(client: unknown): void {
    this.#unwatch(client);
    // If the search fails, the busy connection still has its own deadline or TCP keepalive.
    const check = (): void => void this.#joinSearch().catch(() => undefined);
    this.#busyTimers.set(client, setInterval(check, BUSY_CHECK_MS).unref());
  }

  #unwatch(client: unknown): void {
    clearInterval(this.#busyTimers.get(client));
    this.#busyTimers.delete(client);
  }
}

/** Prefers an error that a failover does not explain, such as a wrong password. Clients see it, so it names no host. */
function selectError(causes: readonly unknown[]): Error {
  const isExpected = (cause: Error): boolean =>
    (isConnectionLoss(cause) && !isConnectionLimit(cause)) ||
    getErrorCode(cause) === READ_ONLY ||
    cause.message === 'timeout expired';
  return (
    causes.filter((cause) => cause instanceof Error).find((cause) => !isExpected(cause)) ??
    new ParleyError(
      'BACKEND_UNAVAILABLE',
      'the accounts database cannot be used: no host in PARLEY_POSTGRES_URL is a reachable primary; wait for the failover, or promote a standby',
      {},
      { cause: causes[0], retryAfterMs: 1_000 },
    )
  );
}
