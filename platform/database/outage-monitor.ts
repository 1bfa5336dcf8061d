/**
 * Decides whether the accounts database is in an outage, which means that it cannot commit. The probe has its own
 * connection, so clients cannot cause an outage by filling a pool. During an outage, this thread's pools fail at once.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { isConnectionLimit } from './database-errors.ts';
import type { DatabaseTarget } from './database-target.ts';
import { Database, type Statement } from './database.ts';

interface OutageMonitorOptions {
  readonly target: DatabaseTarget;
  /** Called when an outage starts, and with undefined when it ends. */
  readonly onChange: (
    outage: { readonly startMs: number; readonly cause: string } | undefined,
  ) => void;
  readonly deadlineMs?: number;
}

/**
 * A row lock is written to the WAL, so this commit waits for the disk and the standbys like any other. It changes no data,
 * and the probes of different nodes do not block each other.
 */
const PROBE: Statement = {
  name: 'outage_probe',
  text: 'select from parley_migrations limit 1 for key share',
  isRead: true,
};
const DEADLINE_MS = 3_000;
/** The embedded database has no standby to lose or promote, and may be on a slow disk. */
const EMBEDDED_DEADLINE_MS = 10_000;
const HEARTBEAT_MS = 5_000;
const PAUSE_MS = 250;
const RESPONSE_MS = 2_000;

export class OutageMonitor {
  readonly #options: OutageMonitorOptions;
  readonly #database: Database;
  readonly #heartbeat: NodeJS.Timeout | undefined;
  #probe: Promise<boolean> | undefined;
  #isWatching = false;
  #isSuspected = false;
  #hasResponded = false;
  #isStopped = false;

  constructor(options: OutageMonitorOptions) {
    const { target } = options;
    const { deadlineMs = 'url' in target ? DEADLINE_MS : EMBEDDED_DEADLINE_MS } = options;
    this.#options = options;
    this.#database = new Database({
      ...{ target, poolMax: 1, isOutageProbe: true },
      ...{ queryDeadlineMs: deadlineMs, connectDeadlineMs: Math.max(deadlineMs, DEADLINE_MS) },
    });
    const watch = (): void => void this.#watch();
    this.#database.pool.server.onSuspicion = watch;
    if (!('url' in target)) return;
    this.#heartbeat = setInterval(watch, HEARTBEAT_MS).unref();
    watch();
  }

  get isOutage(): boolean {
    return this.#database.pool.server.outage !== undefined;
  }

  /** Probes now, or joins the probe in flight. Never rejects. */
  canCommit(): Promise<boolean> {
    return (this.#probe ??= this.#runProbe().finally(() => (this.#probe = undefined)));
  }

  /** The outage state stays, so that the other pools do not wait for the database during a shutdown. */
  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#heartbeat);
    // Closing a connection to a frozen server must not delay the shutdown.
    this.#database.stop().catch(() => undefined);
  }

  async #watch(): Promise<void> {
    this.#isSuspected = true;
    if (this.#isWatching) return;
    this.#isWatching = true;
    while (!this.#isStopped && (this.#isSuspected || this.isOutage)) {
      await this.canCommit();
      this.#isSuspected = false;
      if (this.isOutage) await this.#checkReads();
      await sleep(PAUSE_MS, undefined, { ref: false });
    }
    this.#isWatching = false;
  }

  async #runProbe(): Promise<boolean> {
    const startMs = Date.now();
    const failure = await this.#database.query(PROBE, []).then(() => undefined, toParleyError);
    // Load can use up the connections of a database or pooler, so that error neither starts nor ends an outage.
    if (this.#isStopped || isConnectionLimit(failure?.cause)) return false;
    const { server } = this.#database.pool;
    const previous = server.outage;
    if (failure?.reason === 'BACKEND_UNAVAILABLE') {
      const { reason, message, cause } = failure;
      const error = new ParleyError(reason, message, {}, { cause, retryAfterMs: 1_000 });
      server.setOutage({ error, allowsReads: previous?.allowsReads ?? true });
      if (previous === undefined) this.#options.onChange({ startMs, cause: message });
    } else if (previous !== undefined) {
      server.setOutage(undefined);
      this.#options.onChange(undefined);
    }
    return failure === undefined;
  }

  async #checkReads(): Promise<void> {
    const { pool } = this.#database;
    const responds = await Promise.race([
      pool.checkServer().then(() => true, isConnectionLimit),
      sleep(RESPONSE_MS, false, { ref: false }),
    ]);
    const { outage } = pool.server;
    // A server that has just returned gets one probe first. If all pools reconnected now, they could make it time out.
    const allowsReads = responds && (outage?.allowsReads === true || this.#hasResponded);
    this.#hasResponded = responds;
    if (outage !== undefined) pool.server.setOutage({ ...outage, allowsReads });
  }
}
