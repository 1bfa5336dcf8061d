/**
 * A store's connection to one engine, shared by all of its shards. The connection batches their records, coalesces
 * their end-of-log queries, and serves all of them from one feed. Callbacks are never invoked synchronously.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { toErrorMessage, ParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type {
  Durability,
  Feed,
  LogBounds,
  LogEngine,
  RecordCipher,
  ShardRecord,
  StoredRecord,
} from '../../../storage-engine/log-engines/contract.ts';

export interface RecordListener {
  /** `open` returns the record's bytes, or undefined if decryption fails. */
  readonly onRecord: (position: number, open: () => Uint8Array | undefined) => void;
  /** Called when the feed has no more records for now. */
  readonly onBatchEnd: () => void;
  readonly onTrimmed: () => void;
}

export interface EngineConnectionOptions {
  readonly connect: () => LogEngine | Promise<LogEngine>;
  readonly logs: Parameters<LogEngine['open']>[0];
  readonly seal: RecordCipher;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  /** Shared by all of a store's engine connections. */
  readonly counts: EngineCounts;
  /** Called when a read or write violates an invariant. */
  readonly onFatal: (error: unknown) => void;
}

export interface EngineCounts {
  appends: number;
  appendMs: number;
  bytes: number;
  failures: number;
}

/** The result is undefined if the call failed. */
type ResultCallback<T> = (answer: T | undefined) => void;

/**
 * Allowing two concurrent calls means that a record does not have to wait for the previous call to finish. Any more
 * would only make the batches smaller.
 */
const APPENDS_AT_ONCE = 2;
/** The polling interval, which determines how quickly an idle store notices that the engine has gone down or recovered. */
const PROBE_MS = 1000;
/**
 * How long to keep reporting a failed append as a problem. Without this expiry, a store that has stopped writing would
 * never clear the error.
 */
const APPEND_ERROR_TTL_MS = 3000;

export class EngineConnection {
  readonly #options: EngineConnectionOptions;
  readonly #readers = new Map<number, RecordListener>();
  #engine: LogEngine | undefined;
  #feed: Feed | undefined;
  #opening: Promise<void> | undefined;
  #probeTimer: Timer | undefined;
  #isClosed = false;
  /** Holds at most one record from each shard's owner and one from each replica that is making a claim. */
  #pendingAppends: { readonly record: ShardRecord; readonly onResult: ResultCallback<number> }[] =
    [];
  #appendsInFlight = 0;
  #boundsQueries: ResultCallback<readonly LogBounds[]>[] = [];
  #isQuerying = false;
  #isScheduled = false;
  #queryError: string | undefined;
  #feedError: string | undefined;
  #appendError: { readonly cause: string; readonly atMs: number } | undefined;
  #reportedError: string | undefined;
  #isDurabilityLogged = false;
  durability: Durability | undefined;

  constructor(options: EngineConnectionOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#feed !== undefined && !this.#isClosed;
  }

  /** The reason the engine is unusable, or undefined if it is usable. */
  get trouble(): string | undefined {
    const append = this.#appendError;
    const isFresh = append !== undefined && this.#nowMs - append.atMs < APPEND_ERROR_TTL_MS;
    return this.#queryError ?? this.#feedError ?? (isFresh ? append.cause : undefined);
  }

  start(): void {
    this.#probeTimer ??= this.#options.timers.every(PROBE_MS, () => this.#probe());
    this.#logDurability();
    this.#probe();
  }

  /** For callers that can wait for the connection to open. Rejects with the engine's own error. */
  async waitUntilOpen(): Promise<LogEngine> {
    if (this.#feed === undefined)
      await (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)));
    if (this.#engine === undefined || this.#isClosed)
      throw new ParleyError('DRAINING', 'the connection to the log engine is closed');
    return this.#engine;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#probeTimer?.cancel();
    this.#readers.clear();
    await this.#feed?.close();
    await this.#engine?.close();
  }

  // ---- used by shards while the connection is open

  follow(shard: number, after: number, reader: RecordListener): void {
    this.#readers.set(shard, reader);
    this.#feed?.follow(shard, after);
  }

  unfollow(shard: number): void {
    if (this.#readers.delete(shard)) this.#feed?.unfollow(shard);
  }

  append(shard: number, bytes: Uint8Array, onResult: ResultCallback<number>): void {
    this.#pendingAppends.push({
      record: { shard, bytes: this.#options.seal.seal(shard, bytes) },
      onResult,
    });
    this.#schedule();
  }

  /** Always sends a new query to the engine after this call, and never reuses the result of an earlier one. */
  queryBounds(answered: ResultCallback<readonly LogBounds[]>): void {
    this.#boundsQueries.push(answered);
    this.#schedule();
  }

  // ---- internals

  async #open(): Promise<void> {
    const { connect, logs } = this.#options;
    const engine = (this.#engine ??= await connect());
    if (this.#isClosed) return engine.close();
    const durability = await engine.open(logs);
    if (this.#isClosed) return;
    this.durability = durability;
    this.#queryError = undefined;
    this.#logDurability();
    this.#feed = engine.createFeed({
      onRecords: (records) => this.#runGuarded(() => this.#dispatchRecords(records)),
      trimmed: (shard) => this.#runGuarded(() => this.#readers.get(shard)?.onTrimmed()),
      onError: (cause) => {
        this.#feedError = cause === undefined ? undefined : this.#recordFailure(cause);
      },
    });
  }

  /** An engine's durability guarantee only matters once a shard uses the engine, not while the engine is just being checked or emptied. */
  #logDurability(): void {
    const { durability } = this;
    if (durability === undefined || this.#probeTimer === undefined || this.#isDurabilityLogged)
      return;
    this.#isDurabilityLogged = true;
    const { log } = this.#options;
    log.info('connected to the log engine', { acknowledges: durability.promise });
    for (const warning of durability.warnings)
      log.warn('the log engine can lose acknowledged writes', { cause: warning });
  }

  #dispatchRecords(records: readonly StoredRecord[]): void {
    const shown = new Set<RecordListener>();
    for (const { shard, position, bytes } of records) {
      const reader = this.#readers.get(shard);
      if (reader === undefined) continue;
      reader.onRecord(position, () => this.#options.seal.open(shard, bytes));
      shown.add(reader);
    }
    for (const reader of shown) reader.onBatchEnd();
  }

  #probe(): void {
    if (this.isOpen) {
      if (!this.#isQuerying && this.#boundsQueries.length === 0) this.queryBounds(() => undefined);
    } else if (this.#opening === undefined)
      this.waitUntilOpen().catch(
        (error: unknown) => (this.#queryError = this.#recordFailure(error)),
      );
    const { trouble: problem } = this;
    const { log } = this.#options;
    if (problem !== undefined && this.#reportedError === undefined)
      log.error('the log engine is unavailable: sends are rejected until it recovers', {
        cause: problem,
      });
    if (problem === undefined && this.#reportedError !== undefined)
      log.info('the log engine is available again');
    this.#reportedError = problem;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.timers.soon(() => {
      this.#isScheduled = false;
      const engine = this.#engine;
      if (engine === undefined || this.#isClosed) return;
      if (this.#pendingAppends.length > 0 && this.#appendsInFlight < APPENDS_AT_ONCE)
        void this.#append(engine);
      if (this.#boundsQueries.length > 0 && !this.#isQuerying) void this.#fetchBounds(engine);
    });
  }

  async #append(engine: LogEngine): Promise<void> {
    const { counts } = this.#options;
    const waiting = this.#pendingAppends.splice(0);
    const startedMs = this.#nowMs;
    let positions: readonly number[] = [];
    this.#appendsInFlight++;
    try {
      positions = await engine.append(waiting.map(({ record }) => record));
      this.#appendError = undefined;
      counts.appends++;
      counts.appendMs += this.#nowMs - startedMs;
      for (const { record } of waiting) counts.bytes += record.bytes.length;
    } catch (error) {
      this.#appendError = { cause: this.#recordFailure(error), atMs: this.#nowMs };
    }
    this.#appendsInFlight--;
    this.#runGuarded(() => {
      for (const [i, { onResult }] of waiting.entries()) onResult(positions[i]);
    });
    if (this.#pendingAppends.length > 0) this.#schedule();
  }

  async #fetchBounds(engine: LogEngine): Promise<void> {
    const questions = this.#boundsQueries.splice(0);
    let bounds: readonly LogBounds[] | undefined;
    this.#isQuerying = true;
    try {
      bounds = await engine.getBounds();
      this.#queryError = undefined;
    } catch (error) {
      this.#queryError = this.#recordFailure(error);
    }
    this.#isQuerying = false;
    this.#runGuarded(() => {
      for (const answered of questions) answered(bounds);
    });
    if (this.#boundsQueries.length > 0) this.#schedule();
  }

  #recordFailure(cause: unknown): string {
    this.#options.counts.failures++;
    return toErrorMessage(cause);
  }

  /** An exception must not reach the engine's driver, which would treat it as a connection failure. */
  #runGuarded(work: () => void): void {
    if (this.#isClosed) return;
    try {
      work();
    } catch (error) {
      this.#options.onFatal(error);
    }
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }
}
