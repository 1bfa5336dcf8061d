/**
 * A store's connection to one engine, shared by all of its shards. The connection batches their records, coalesces
 * their end-of-log queries, and serves all of them from one feed. Callbacks are never invoked synchronously.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { messageOf, ParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/observe.ts';
import type {
  Durability,
  Feed,
  LogBounds,
  LogEngine,
  RecordSeal,
  ShardRecord,
  StoredRecord,
} from '../../../storage-engine/log-engines/contract.ts';

export interface LineReader {
  /** `open` returns the record's bytes, or undefined if decryption fails. */
  readonly record: (position: number, open: () => Uint8Array | undefined) => void;
  /** Called when the feed has no more records for now. */
  readonly shown: () => void;
  readonly trimmed: () => void;
}

export interface EngineLineParts {
  readonly connect: () => LogEngine | Promise<LogEngine>;
  readonly logs: Parameters<LogEngine['open']>[0];
  readonly seal: RecordSeal;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  /** Shared by all of a store's engine connections. */
  readonly counts: EngineCounts;
  /** Called when a read or write violates an invariant. */
  readonly fatal: (error: unknown) => void;
}

export interface EngineCounts {
  appends: number;
  appendMs: number;
  bytes: number;
  failures: number;
}

/** The result is undefined if the call failed. */
type Answered<T> = (answer: T | undefined) => void;

/**
 * With two concurrent calls, a record does not have to wait for the first call to finish. Higher concurrency would only
 * make the batches smaller.
 */
const APPENDS_AT_ONCE = 2;
/** How quickly an idle store detects that the engine has become unavailable or has recovered. */
const LOOK_MS = 1000;
/** How long a failed append is reported as a problem. Without an expiry, a store that has stopped writing would never clear the problem. */
const APPEND_TROUBLE_MS = 3000;

export class EngineLine {
  readonly #parts: EngineLineParts;
  readonly #readers = new Map<number, LineReader>();
  #engine: LogEngine | undefined;
  #feed: Feed | undefined;
  #opening: Promise<void> | undefined;
  #looking: Timer | undefined;
  #isClosed = false;
  /** Holds at most one record from each shard's owner and one from each replica that is making a claim. */
  #waiting: { readonly record: ShardRecord; readonly answered: Answered<number> }[] = [];
  #appending = 0;
  #questions: Answered<readonly LogBounds[]>[] = [];
  #isAsking = false;
  #isArmed = false;
  #askTrouble: string | undefined;
  #feedTrouble: string | undefined;
  #appendTrouble: { readonly cause: string; readonly atMs: number } | undefined;
  #told: string | undefined;
  #isAnnounced = false;
  durability: Durability | undefined;

  constructor(parts: EngineLineParts) {
    this.#parts = parts;
  }

  get isOpen(): boolean {
    return this.#feed !== undefined && !this.#isClosed;
  }

  /** The reason the engine is unusable, or undefined if it is usable. */
  get trouble(): string | undefined {
    const append = this.#appendTrouble;
    const isFresh = append !== undefined && this.#nowMs - append.atMs < APPEND_TROUBLE_MS;
    return this.#askTrouble ?? this.#feedTrouble ?? (isFresh ? append.cause : undefined);
  }

  start(): void {
    this.#looking ??= this.#parts.timers.every(LOOK_MS, () => this.#look());
    this.#announce();
    this.#look();
  }

  /** For callers that can wait for the connection to open. Rejects with the engine's own error. */
  async opened(): Promise<LogEngine> {
    if (this.#feed === undefined)
      await (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)));
    if (this.#engine === undefined || this.#isClosed)
      throw new ParleyError('DRAINING', 'the connection to the log engine is closed');
    return this.#engine;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#looking?.cancel();
    this.#readers.clear();
    await this.#feed?.close();
    await this.#engine?.close();
  }

  // ---- used by shards while the connection is open

  follow(shard: number, after: number, reader: LineReader): void {
    this.#readers.set(shard, reader);
    this.#feed?.follow(shard, after);
  }

  leave(shard: number): void {
    if (this.#readers.delete(shard)) this.#feed?.leave(shard);
  }

  append(shard: number, bytes: Uint8Array, answered: Answered<number>): void {
    this.#waiting.push({ record: { shard, bytes: this.#parts.seal.seal(shard, bytes) }, answered });
    this.#arm();
  }

  /** The query always reaches the engine after this call. An earlier query is never reused. */
  bounds(answered: Answered<readonly LogBounds[]>): void {
    this.#questions.push(answered);
    this.#arm();
  }

  // ---- internals

  async #open(): Promise<void> {
    const { connect, logs } = this.#parts;
    const engine = (this.#engine ??= await connect());
    if (this.#isClosed) return engine.close();
    const durability = await engine.open(logs);
    if (this.#isClosed) return;
    this.durability = durability;
    this.#askTrouble = undefined;
    this.#announce();
    this.#feed = engine.feed({
      records: (records) => this.#guarded(() => this.#show(records)),
      trimmed: (shard) => this.#guarded(() => this.#readers.get(shard)?.trimmed()),
      troubled: (cause) => {
        this.#feedTrouble = cause === undefined ? undefined : this.#failed(cause);
      },
    });
  }

  /** An engine's durability guarantee only matters once a shard uses the engine, not while the engine is just being checked or emptied. */
  #announce(): void {
    const { durability } = this;
    if (durability === undefined || this.#looking === undefined || this.#isAnnounced) return;
    this.#isAnnounced = true;
    const { log } = this.#parts;
    log.info('connected to the log engine', { acknowledges: durability.promise });
    for (const warning of durability.warnings)
      log.warn('the log engine can lose acknowledged writes', { cause: warning });
  }

  #show(records: readonly StoredRecord[]): void {
    const shown = new Set<LineReader>();
    for (const { shard, position, bytes } of records) {
      const reader = this.#readers.get(shard);
      if (reader === undefined) continue;
      reader.record(position, () => this.#parts.seal.open(shard, bytes));
      shown.add(reader);
    }
    for (const reader of shown) reader.shown();
  }

  #look(): void {
    if (this.isOpen) {
      if (!this.#isAsking && this.#questions.length === 0) this.bounds(() => undefined);
    } else if (this.#opening === undefined)
      this.opened().catch((error: unknown) => (this.#askTrouble = this.#failed(error)));
    const { trouble } = this;
    const { log } = this.#parts;
    if (trouble !== undefined && this.#told === undefined)
      log.error('the log engine is unavailable: sends are rejected until it recovers', {
        cause: trouble,
      });
    if (trouble === undefined && this.#told !== undefined)
      log.info('the log engine is available again');
    this.#told = trouble;
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#parts.timers.soon(() => {
      this.#isArmed = false;
      const engine = this.#engine;
      if (engine === undefined || this.#isClosed) return;
      if (this.#waiting.length > 0 && this.#appending < APPENDS_AT_ONCE) void this.#append(engine);
      if (this.#questions.length > 0 && !this.#isAsking) void this.#ask(engine);
    });
  }

  async #append(engine: LogEngine): Promise<void> {
    const { counts } = this.#parts;
    const waiting = this.#waiting.splice(0);
    const startedMs = this.#nowMs;
    let positions: readonly number[] = [];
    this.#appending++;
    try {
      positions = await engine.append(waiting.map(({ record }) => record));
      this.#appendTrouble = undefined;
      counts.appends++;
      counts.appendMs += this.#nowMs - startedMs;
      for (const { record } of waiting) counts.bytes += record.bytes.length;
    } catch (error) {
      this.#appendTrouble = { cause: this.#failed(error), atMs: this.#nowMs };
    }
    this.#appending--;
    this.#guarded(() => {
      for (const [i, { answered }] of waiting.entries()) answered(positions[i]);
    });
    if (this.#waiting.length > 0) this.#arm();
  }

  async #ask(engine: LogEngine): Promise<void> {
    const questions = this.#questions.splice(0);
    let bounds: readonly LogBounds[] | undefined;
    this.#isAsking = true;
    try {
      bounds = await engine.bounds();
      this.#askTrouble = undefined;
    } catch (error) {
      this.#askTrouble = this.#failed(error);
    }
    this.#isAsking = false;
    this.#guarded(() => {
      for (const answered of questions) answered(bounds);
    });
    if (this.#questions.length > 0) this.#arm();
  }

  #failed(cause: unknown): string {
    this.#parts.counts.failures++;
    return messageOf(cause);
  }

  /** An exception must not reach the engine's driver, which would treat it as a connection failure. */
  #guarded(work: () => void): void {
    if (this.#isClosed) return;
    try {
      work();
    } catch (error) {
      this.#parts.fatal(error);
    }
  }

  get #nowMs(): number {
    return this.#parts.clock.monotonicMs();
  }
}
