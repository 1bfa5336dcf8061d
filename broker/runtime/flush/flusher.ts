/**
 * Writes what was applied to the state store, one shard after another: each once in an interval, and the
 * next one at once while many bytes wait. A flush is one synced batch, after which log and WAL may drop
 * the entries. Flushing all shards together every second cost half as much again over many conversations
 * (docs/decisions/0011).
 *
 * The flusher is the only writer of the state store: merges, erasures and trimming run between flushes.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { Tasks } from '../../../core/tasks.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import type { BlockCache } from '../rows/block-cache.ts';
import type { HotTail } from '../rows/hot-tail.ts';
import { MERGES_WAITING_MAX, mergeStored, type MergeRequest } from './block-merge.ts';
import { erases, writeCut, type FlushCut } from './flush-cut.ts';
import { SHARD_PART } from './shard-meta.ts';
import { Slices } from './slices.ts';

/** A shard as the flusher sees it. */
export interface FlushedShard {
  /** Takes what was applied since the last cut; undefined = nothing, or the shard has stopped. */
  cut(): FlushCut | undefined;
  /** The cut is durable: its state may be evicted, and the log may drop its entries. */
  flushed(cut: FlushCut): void;
}

interface FlusherOptions {
  readonly state: StateStore;
  readonly shards: readonly FlushedShard[];
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tasks: Tasks;
  /** The time in which each shard is flushed once. */
  readonly intervalMs: number;
  /** Unflushed rows beyond which no shard waits for its time. */
  readonly bytesMax: number;
  /** Called with the index of each shard through which its state is durable. */
  readonly trimWal: (flushed: ReadonlyMap<number, number>) => void;
  /** The flush erases bodies, which older files still hold. Returns the mark to store with it. */
  readonly erasing: (shard: number) => Uint8Array;
  /**
   * Other work between flushes. The next flush waits for its end, so it must be short. While a shard is
   * held it must not write.
   */
  readonly maintain: (mayWrite: boolean) => Promise<void>;
}

/** Merges done between two flushes. */
const MERGES_AT_ONCE = 16;
const STOP_LOOK_MS = 5;
/** The shortest time between two turns, however many shards there are. */
const TURN_MS_MIN = 10;

export class Flusher {
  readonly #options: FlusherOptions;
  readonly #slices: Slices;
  #mergeRequests: MergeRequest[] = [];
  #timer: Timer | undefined;
  #isRunning = false;
  #isStopped = false;
  /** The shard to be flushed next. */
  #next = 0;
  #flushed = new Map<number, number>();
  /** Shards that are not written until they are released. */
  readonly #held = new Set<number>();
  flushes = 0;
  flushMs = 0;
  merges = 0;
  bytes = 0;

  constructor(options: FlusherOptions) {
    this.#options = options;
    const { clock, timers, hotTail, bytesMax, shards } = options;
    const behind = (): number =>
      Math.max(0, hotTail.unflushedBytes - bytesMax) / (bytesMax / shards.length);
    this.#slices = new Slices(clock, timers, behind);
  }

  /** The longest time that building a batch held up the loop. */
  get longestSliceMs(): number {
    return this.#slices.longestMs;
  }
  get isRunning(): boolean {
    return this.#isRunning;
  }

  start(): void {
    const { timers, intervalMs, shards } = this.#options;
    const turnMs = Math.max(TURN_MS_MIN, intervalMs / shards.length);
    this.#timer = timers.every(turnMs, () => this.#begin());
  }

  /** Called by the loop after applying. */
  applied(): void {
    if (this.#options.hotTail.unflushedBytes >= this.#options.bytesMax) this.#begin();
  }

  requestMerge(request: MergeRequest): void {
    if (this.#mergeRequests.length < MERGES_WAITING_MAX) this.#mergeRequests.push(request);
  }

  /**
   * Flushes until everything is written or the time is over: the next start finds the rest in the log.
   * Nothing may be applied any more.
   */
  async stop(untilMs: number): Promise<void> {
    this.#timer?.cancel();
    this.#isStopped = true;
    const { shards, clock } = this.#options;
    while (this.#isRunning && clock.monotonicMs() < untilMs) await this.#pause();
    if (this.#isRunning) return;
    for (const shard of shards) if (clock.monotonicMs() < untilMs) await this.#flush(shard);
  }

  /**
   * Flushes the shard; then nothing of any shard but new rows is written, and nothing of this one, until
   * `release`: its state can be read in many steps.
   */
  async hold(shard: number): Promise<void> {
    while (this.#isRunning) await this.#pause();
    this.#isRunning = true;
    this.#held.add(shard);
    try {
      const flushed = this.#options.shards[shard];
      if (flushed !== undefined && !this.#isStopped) await this.#flush(flushed);
    } finally {
      this.#isRunning = false;
    }
  }

  /** Flushes the shard before its time, unless it is held. */
  async flushNow(shard: number): Promise<void> {
    while (this.#isRunning) await this.#pause();
    const flushed = this.#options.shards[shard];
    if (flushed === undefined || this.#held.has(shard) || this.#isStopped) return;
    this.#isRunning = true;
    try {
      await this.#flush(flushed);
    } finally {
      this.#isRunning = false;
    }
  }

  release(shard: number): void {
    this.#held.delete(shard);
  }

  /** The shard has no state here any more, and needs nothing of the log. */
  dropped(shard: number): void {
    this.#flushed.set(shard, Infinity);
    this.#options.trimWal(this.#flushed);
  }

  #pause(): Promise<void> {
    return new Promise((done) => void this.#options.timers.after(STOP_LOOK_MS, done));
  }

  /** The caller has made sure that no other flush is under way. */
  async #flush(shard: FlushedShard): Promise<void> {
    const { state, hotTail, cache, clock } = this.#options;
    this.#slices.begin();
    const startedMs = clock.monotonicMs();
    const cut = shard.cut();
    if (cut === undefined) return;
    if (this.#slices.isOver) await this.#slices.rest();
    const batch = state.newBatch();
    await writeCut(cut, batch, state, this.#slices);
    const { erasures } = cut;
    if (erases(cut))
      batch.put(shardKey(cut.shard, SHARD_PART.erased), this.#options.erasing(cut.shard));
    await batch.write({ sync: true });
    this.bytes += batch.bytes;
    for (const { conversation } of erasures) cache.forget(conversation);
    this.#keepOverlays(cut);
    hotTail.flushed(cut.rows);
    shard.flushed(cut);
    this.#flushed.set(cut.shard, cut.applied.at.index);
    this.#options.trimWal(this.#flushed);
    this.flushes++;
    this.flushMs += clock.monotonicMs() - startedMs;
  }

  /** Brings the cached overlays up to date with the stored ones. */
  #keepOverlays(cut: FlushCut): void {
    const { cache } = this.#options;
    if (cut.overlays.length === 0) return;
    cache.generation++;
    for (const overlay of cut.overlays)
      cache.overlaid(overlay.conversation, overlay.target, overlay);
  }

  #begin(): void {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    try {
      this.#options.tasks.run('store.flush', () => this.#run());
    } catch {
      // Too many tasks run: the next turn begins it.
      this.#isRunning = false;
    }
  }

  async #run(): Promise<void> {
    const { shards } = this.#options;
    const shard = this.#held.has(this.#next) ? undefined : shards[this.#next];
    this.#next = (this.#next + 1) % shards.length;
    try {
      if (shard !== undefined) await this.#flush(shard);
      if (this.#held.size === 0) await this.#merge();
      await this.#options.maintain(this.#held.size === 0);
    } finally {
      this.#isRunning = false;
    }
  }

  async #merge(): Promise<void> {
    for (let left = MERGES_AT_ONCE; left > 0 && !this.#isStopped; left--) {
      const request = this.#mergeRequests.shift();
      if (request === undefined) return;
      this.merges += await mergeStored(this.#options.state, request);
      this.#slices.begin();
      await this.#slices.rest();
    }
  }
}
