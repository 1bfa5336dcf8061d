/**
 * A connection pool that follows the primary. With several hosts, it searches for the primary before its first
 * connection, when a connection cannot be opened, when the server rejects a write as read-only, and while a connection
 * is busy for a long time. Statements are never repeated here.
 */
import { randomInt } from 'node:crypto';
import pg from 'pg';
import { causeChain } from '../../core/monitoring/diagnosis.ts';
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { READ_ONLY, requireWritable } from '../../core/postgres-hosts.ts';
import { DatabaseServer } from './database-server.ts';
import { buildClientConfig, splitTarget, type DatabaseTarget } from './database-target.ts';

/** A frozen server looks like a slow statement, so the pool checks the hosts at this interval while a connection is busy. */
const BUSY_CHECK_MS = 2_000;
/**
 * Reads still succeed on a server that became read-only, so connections that only read must be replaced eventually. Each
 * pool adds up to as much again, because all connections of a cluster open together after a failover.
 */
const LIFETIME_SECONDS = 600;
/** Only a warning reveals that a commit's wait for a standby was canceled. */
const ENABLE_WARNINGS = `select set_config('client_min_messages', 'warning', false)
  where current_setting('client_min_messages') = 'error'`;

export class FailoverPool {
  readonly server: DatabaseServer;
  readonly #hosts: readonly pg.ClientConfig[];
  readonly #canSwitch: boolean;
  readonly #pool: pg.Pool;
  /** The pool's connections, all of which go to the current host. */
  readonly #clients = new Set<pg.Client>();
  readonly #idle = new WeakSet<object>();
  readonly #busyTimers = new Map<unknown, NodeJS.Timeout>();
  #needsSearch: boolean;
  #dropping: Promise<unknown> | undefined;

  constructor(target: DatabaseTarget, options: pg.PoolConfig, setting?: string) {
    this.#hosts = splitTarget(target).map((host) => ({
      ...options,
      ...buildClientConfig(host, setting),
    }));
    this.#canSwitch = this.#hosts.length > 1;
    this.#needsSearch = this.#canSwitch;
    this.server = DatabaseServer.join(target, this);
    const getConfig = (): pg.ClientConfig | undefined => this.#hosts[this.server.host];
    const track = (client: pg.Client): void => this.#track(client);
    const { maxLifetimeSeconds = LIFETIME_SECONDS + randomInt(LIFETIME_SECONDS) } = options;
    this.#pool = new pg.Pool({
      ...options,
      maxLifetimeSeconds: this.#canSwitch ? maxLifetimeSeconds : 0,
      Client: class extends pg.Client {
        constructor() {
          // The pool applies the connection timeout itself.
          super({ ...getConfig(), connectionTimeoutMillis: 0 });
          track(this);
        }
      },
      // The pool awaits this hook, although its type declaration does not say so.
      // oxlint-disable-next-line typescript/no-misused-promises
      onConnect: async (client) => {
        const deadline = { query_timeout: options.connectionTimeoutMillis };
        const query = (text: string): Promise<pg.QueryResult> =>
          client.query({ text, ...deadline });
        if (this.#canSwitch) await requireWritable({ query });
        if ('url' in target) await query(ENABLE_WARNINGS);
      },
    });
    // A broken idle connection is removed from the pool, and the next query opens a new one.
    this.#pool.on('error', () => undefined);
    this.#pool.on('acquire', (client) => {
      this.#idle.delete(client);
      if (this.#canSwitch) this.#watch(client);
    });
    this.#pool.on('release', (error, client) => {
      this.#idle.add(client);
      this.#unwatch(client);
      if (!this.#canSwitch) return;
      if (!causeChain(error).some((cause) => getErrorCode(cause) === READ_ONLY)) return;
      this.#needsSearch = true;
      void this.dropConnections();
    });
  }

  get ending(): boolean {
    return this.#pool.ending;
  }

  async connect(): Promise<pg.PoolClient> {
    if (!this.#canSwitch) return this.#pool.connect();
    if (this.#needsSearch) await this.checkServer();
    // Otherwise the call could receive an idle connection that is closing.
    await this.#dropping;
    const { host } = this.server;
    try {
      return await this.#pool.connect();
    } catch {
      await (host === this.server.host ? this.checkServer() : this.#dropping);
      return this.#pool.connect();
    }
  }

  /** Rejects unless the primary accepts a new connection. */
  async checkServer(): Promise<void> {
    await this.server.check(this.#hosts).catch((cause: unknown) => {
      if (!this.ending) throw cause;
    });
    if (this.ending) throw new ParleyError('DRAINING', 'the server is stopping');
    this.#needsSearch = false;
  }

  /**
   * Resolves when the server has stopped working on an abandoned statement. Closing the connection would not stop it, and
   * each replacement would take another of the server's connection slots.
   */
  async waitForAbandoned(client: pg.Client, statement: Promise<unknown>): Promise<void> {
    if (this.ending) return;
    this.server.abandoned.set(client, performance.now());
    this.#watch(client);
    this.server.checkInBackground(this.#hosts);
    await statement.catch(() => undefined);
    this.server.abandoned.delete(client);
  }

  async end(): Promise<void> {
    for (const client of this.#clients)
      if (this.server.abandoned.has(client)) client.connection.stream.destroy();
    this.server.leave(this);
    await this.#pool.end();
  }

  /** Fails the statements in flight, and resolves when the pool has discarded the idle connections. */
  async dropConnections(): Promise<void> {
    const closing = [...this.#clients].map(
      (client) =>
        new Promise<void>((resolve) => {
          client.once('end', () => resolve());
          // A graceful close would wait for a frozen server.
          client.connection.stream.destroy();
        }),
    );
    await (this.#dropping = Promise.all(closing));
  }

  dropIdleConnections(): void {
    for (const client of this.#clients)
      if (this.#idle.has(client)) client.connection.stream.destroy();
  }

  #track(client: pg.Client): void {
    this.#clients.add(client);
    if (this.#canSwitch) this.#watch(client);
    // The pool removes its own listener while a connection is checked out.
    client.on('error', () => undefined);
    client.once('end', () => {
      this.#clients.delete(client);
      this.#unwatch(client);
    });
  }

  #watch(client: unknown): void {
    this.#unwatch(client);
    const check = (): void => this.server.checkInBackground(this.#hosts);
    this.#busyTimers.set(client, setInterval(check, BUSY_CHECK_MS).unref());
  }

  #unwatch(client: unknown): void {
    clearInterval(this.#busyTimers.get(client));
    this.#busyTimers.delete(client);
  }
}
