/**
 * The state that all pools of one thread share about a database: its primary, its outage and its abandoned statements.
 * One extra connection at a time checks them, however many pools there are.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { findPrimary, READ_ONLY, requireWritable } from '../../core/postgres-hosts.ts';
import { isConnectionLimit, isConnectionLoss } from './database-errors.ts';
import type { DatabaseTarget } from './database-target.ts';

export interface Outage {
  readonly error: ParleyError;
  /** True if the server still responds, for example while commits wait for a standby. */
  readonly allowsReads: boolean;
}

interface MemberPool {
  dropConnections(): Promise<void>;
  dropIdleConnections(): void;
}

/** The time that a host has to respond before the next host is tried in parallel. */
const HEAD_START_MS = 1_000;
/** While one host is silent, the others are tried again at this interval, because one may be promoted. */
const RETRY_MS = 250;
const DEADLINE_MS = 5_000;
/** A single address may move to a new primary, which only a new connection reaches. */
const SINGLE_HOST_DEADLINE_MS = 3_000;
/** Each check costs a TLS handshake and a password hash for each host. */
const CHECK_INTERVAL_MS = 1_000;
/**
 * Lists the abandoned statements that are still running. Only a wait for a lock is canceled, because canceling a wait
 * for a standby would publish a commit that a failover can lose. Behind a pooler, the process IDs are not real, so every
 * statement counts as running while any commit waits for a standby.
 */
const RUNNING = `select a.pid, case when s.wait_event_type = 'Lock' then pg_cancel_backend(s.pid) end
  from unnest($1::int[], $2::float8[]) as a (pid, age_ms) join pg_stat_activity s
    on case when pg_backend_pid() = $3 then s.pid = a.pid else s.wait_event = 'SyncRep' end
  where s.usename = session_user and s.wait_event_type is distinct from 'Client'
    and s.backend_start <= now() - a.age_ms * interval '1 ms'`;

const servers = new Map<string, DatabaseServer>();

export class DatabaseServer {
  readonly #key: string;
  readonly #pools = new Set<MemberPool>();
  readonly #probes = new Set<pg.Client>();
  /** The connections whose callers have given up, with the times at which they did. */
  readonly abandoned: Map<pg.Client, number> = new Map();
  /** Each function abandons one slow statement. */
  readonly slow: Set<(error: Error) => void> = new Set();
  /** Called when a statement is slow, or finds the database unavailable. */
  onSuspicion: (() => void) | undefined;
  #host = 0;
  #outage: Outage | undefined;
  #check: Promise<void> | undefined;
  #checkedMs = -Infinity;
  #checkStartMs = -Infinity;

  static join(target: DatabaseTarget, pool: MemberPool): DatabaseServer {
    const key = 'url' in target ? target.url : [target.host, target.port, target.database].join();
    const server = servers.get(key) ?? new DatabaseServer(key);
    servers.set(key, server);
    server.#pools.add(pool);
    return server;
  }

  private constructor(key: string) {
    this.#key = key;
  }

  leave(pool: MemberPool): void {
    if (!this.#pools.delete(pool) || this.#pools.size > 0) return;
    servers.delete(this.#key);
    for (const probe of this.#probes) this.#dropProbe(probe);
  }

  /** The index of the last known primary. */
  get host(): number {
    return this.#host;
  }

  get outage(): Outage | undefined {
    return this.#outage;
  }

  setOutage(outage: Outage | undefined): void {
    this.#outage = outage;
    if (outage === undefined) return;
    for (const abandon of this.slow) abandon(outage.error);
    // A connection to a vanished host would hang its next statement, even after a failover.
    if (!outage.allowsReads) for (const pool of this.#pools) pool.dropIdleConnections();
  }

  /** Finds the primary, and closes the abandoned connections that it no longer works for. Concurrent callers share one check. */
  check(hosts: readonly pg.ClientConfig[]): Promise<void> {
    this.#check ??= this.#runCheck(hosts).finally(() => {
      this.#check = undefined;
      this.#checkedMs = performance.now();
    });
    return this.#check;
  }

  checkInBackground(hosts: readonly pg.ClientConfig[]): void {
    if (performance.now() - this.#checkedMs >= CHECK_INTERVAL_MS)
      this.check(hosts).catch(() => undefined);
  }

  /** A failed search keeps the existing connections, because the primary may only be out of connection slots. */
  async #runCheck(hosts: readonly pg.ClientConfig[]): Promise<void> {
    const pauseMs = this.#checkStartMs + CHECK_INTERVAL_MS - performance.now();
    if (this.#outage !== undefined && pauseMs > 0) await sleep(pauseMs, undefined, { ref: false });
    this.#checkStartMs = performance.now();
    // A standby is queried again on the same connection, which survives its promotion.
    const standbys = new Set<pg.Client>();
    const latest = new Map<number, pg.Client>();
    const found = await findPrimary<pg.Client>({
      hostCount: hosts.length,
      first: this.#host,
      create: (host) => {
        const kept = latest.get(host);
        if (kept !== undefined && standbys.has(kept)) return kept;
        const ms = hosts.length > 1 ? DEADLINE_MS : SINGLE_HOST_DEADLINE_MS;
        const deadlines = { connectionTimeoutMillis: ms, query_timeout: ms };
        const probe = new pg.Client({ ...hosts[host], ...deadlines });
        probe.on('error', () => undefined);
        this.#probes.add(probe);
        latest.set(host, probe);
        return probe;
      },
      open: async (probe) => {
        if (!standbys.delete(probe)) await probe.connect();
        if (hosts.length === 1) return;
        await requireWritable(probe).catch((cause: unknown) => {
          if (getErrorCode(cause) === READ_ONLY) standbys.add(probe);
          throw cause;
        });
      },
      drop: (probe) => (standbys.has(probe) ? undefined : this.#dropProbe(probe)),
      isStopped: () => this.#pools.size === 0,
      waitHeadStart: () => sleep(HEAD_START_MS, undefined, { ref: false }),
      waitRetry: () => sleep(RETRY_MS, undefined, { ref: false }),
    });
    for (const probe of standbys) this.#dropProbe(probe);
    if ('failures' in found) throw selectError(found.failures.map(({ cause }) => cause));
    // If this fails, the statements stay counted until the next check.
    if (found.host === this.#host) await this.#closeFinished(found.client).catch(() => undefined);
    // PostgreSQL logs a connection that closes without notice.
    found.client.end().catch(() => undefined);
    setImmediate(() => this.#dropProbe(found.client));
    if (found.host === this.#host) return;
    this.#host = found.host;
    await Promise.all([...this.#pools].map((pool) => pool.dropConnections()));
  }

  async #closeFinished(probe: pg.Client): Promise<void> {
    const abandoned = [...this.abandoned];
    if (abandoned.length === 0) return;
    const { rows } = await probe.query<{ pid: number }>(RUNNING, [
      abandoned.map(([client]) => getProcessId(client)),
      abandoned.map(([, sinceMs]) => performance.now() - sinceMs),
      getProcessId(probe),
    ]);
    for (const [client] of abandoned)
      if (!rows.some(({ pid }) => pid === getProcessId(client))) client.connection.stream.destroy();
  }

  #dropProbe(probe: pg.Client): void {
    if (this.#probes.delete(probe)) probe.connection.stream.destroy();
  }
}

/** The library's type declarations omit this field. */
function getProcessId(client: pg.Client): number {
  return Number(Reflect.get(client, 'processID'));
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
