/**
 * Writes applied changes to the state store, one shard at a time. Each shard is flushed once per interval, and the next
 * shard is flushed immediately while the backlog is large. A flush is one synced batch, after which the log and WAL may
 * drop the entries. Flushing all shards together every second cost 50% more with many conversations
 * (docs/decisions/0011).
 *
 * The flusher is the only writer to the state store. Merges, erasures and trimming run between flushes.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import type { BlockCache } from '../rows/block-cache.ts';
import type { HotTail } from '../rows/hot-tail.ts';
import { PENDING_MERGES_MAX, mergeStored, type MergeRequest } from './block-merge.ts';
import { hasErasures, writeCut, type FlushCut } from './flush-cut.ts';
import { SHARD_PART } from './shard-meta.ts';
import { TimeSlicer } from './time-slicer.ts';

/** The flusher's interface to a shard. */
export interface FlushableShard {
  /** Captures the changes applied since the previous call. Returns undefined if there are none or the shard has stopped. */
  cut(): FlushCut | undefined;
  /**
   * Reports that the captured changes are durable, so the state can be evicted from memory and the log can drop the
   * corresponding entries.
   */
  onFlushed(cut: FlushCut): void;
}

interface FlusherOptions {
  readonly state: StateStore;
  /** Indexed by shard number. */
  readonly shards: readonly FlushableShard[];
  /** The shards with a replica on this store. Only these take turns. */
  readonly local: { readonly units: readonly FlushableShard[] };
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tasks: Tasks;
  /** Each shard is flushed once per interval. */
  readonly intervalMs: number;
  /** When the unflushed rows exceed this size, shards are flushed ahead of schedule. */
  readonly bytesMax: number;
  /** Called with the index up to which each shard's state is durable. */
  readonly trimWal: (flushed: ReadonlyMap<number, number>) => void;
  /** Called when a flush erases bodies that older files still contain. Returns the marker to store with the flush. */
  readonly onErase: (shard: number) => Uint8Array;
  /**
   * Runs maintenance work between flushes. The work must be quick, because the next flush waits for it, and it must not
   * write while any shard is held.
   */
  readonly maintain: (mayWrite: boolean) => Promise<void>;
}

/** The number of merges performed between two flushes. */
const MERGES_AT_ONCE = 16;
const STOP_POLL_MS = 5;
/** The minimum interval between scheduled flushes, regardless of the number of shards. */
const TURN_MS_MIN = 10;

export class Flusher {
  readonly #options: FlusherOptions;
  readonly #slices: TimeSlicer;
  #mergeRequests: MergeRequest[] = [];
  #timer: Timer | undefined;
  #isRunning = false;
  #isStopped = false;
  #skippedTurns = 0;
  /** The number of local shards that the timer is set for. */
  #turns = 0;
  /** The position of the next local shard to flush. */
  #next = 0;
  #flushed = new Map<number, number>();
  /** Shards whose writes are paused until they are released. */
  readonly #held = new Set<number>();
  /** For some shards, the index after which the WAL must be kept even though it is flushed. */
  #logFloors: ReadonlyMap<number, number> = new Map();
  flushes = 0;
  flushMs = 0;
  merges = 0;
  bytes = 0;

  constructor(options: FlusherOptions) {
    this.#options = options;
    const { clock, timers, hotTail, bytesMax, local } = options;
    const behind = (): number =>
      Math.max(0, hotTail.unflushedBytes - bytesMax) / (bytesMax / local.units.length);
    this.#slices = new TimeSlicer(clock, timers, behind);
  }

  /** The longest time that building a batch has blocked the event loop. */
  get longestSliceMs(): number {
    return this.#slices.longestMs;
  }
  get isRunning(): boolean {
    return this.#isRunning;
  }

  start(): void {
    this.#timer?.cancel();
    const { timers, intervalMs, local } = this.#options;
    this.#turns = local.units.length;
    const turnMs = Math.max(TURN_MS_MIN, intervalMs / Math.max(1, this.#turns));
    this.#timer = timers.every(turnMs, () => {
      if (local.units.length !== this.#turns) this.start();
      this.#begin();
    });
  }

  /** Called by the store loop after it applies entries. */
  onApplied(): void {
    if (this.#options.hotTail.unflushedBytes >= this.#options.bytesMax) this.#begin();
  }

  requestMerge(request: MergeRequest): void {
    if (this.#mergeRequests.length < PENDING_MERGES_MAX) this.#mergeRequests.push(request);
  }

  /**
   * Flushes until everything is written or the deadline passes. Anything left over is recovered from the log at the
   * next startup. Do not apply any entries after calling this.
   */
  async stop(untilMs: number): Promise<void> {
    this.#timer?.cancel();
    this.#isStopped = true;
    const { local, clock } = this.#options;
    while (this.#isRunning && clock.monotonicMs() < untilMs) await this.#sleep();
    if (this.#isRunning) return;
    for (const shard of local.units) if (clock.monotonicMs() < untilMs) await this.#flush(shard);
  }

  /**
   * Flushes the shard and then pauses its writes until `release` is called, so that its state can be replaced. In the
   * meantime, only new rows are written for the other shards.
   */
  async hold(shard: number): Promise<void> {
    while (this.#isRunning) await this.#sleep();
    this.#isRunning = true;
    this.#held.add(shard);
    try {
      const flushed = this.#options.shards[shard];
      if (flushed !== undefined && !this.#isStopped) await this.#flush(flushed);
    } finally {
      this.#isRunning = false;
    }
  }

  /** Flushes the shard ahead of schedule, unless it is held. */
  async flushNow(shard: number): Promise<void> {
    while (this.#isRunning) await this.#sleep();
    const flushed = this.#options.shards[shard];
    if (flushed === undefined || this.#held.has(shard) || this.#isStopped) return;
    this.#isRunning = true;
    try {
      await this.#flush(flushed);
    } finally {
      this.#isRunning = false;
    }
  }

  /** Runs a short write while nothing else writes. Returns false without running it if the flusher has stopped. */
  async writeBetweenFlushes(write: () => Promise<boolean>): Promise<boolean> {
    while ((this.#isRunning || this.#held.size > 0) && !this.#isStopped) await this.#sleep();
    if (this.#isStopped) return false;
    this.#isRunning = true;
    const skippedTurns = this.#skippedTurns;
    try {
      return await write();
    } finally {
      this.#isRunning = false;
      if (this.#skippedTurns > skippedTurns) this.#begin();
    }
  }

  release(shard: number): void {
    this.#held.delete(shard);
  }

  /** Reports that the shard's state was replaced by the state at this index. Infinity means that it was dropped. */
  setFlushed(shard: number, index: number): void {
    this.#flushed.set(shard, index);
    this.#trimWal();
  }

  /** Keeps each listed shard's WAL entries after the given index, until the next call. */
  keepLogAfter(floors: ReadonlyMap<number, number>): void {
    this.#logFloors = floors;
    if (!this.#isStopped) this.#trimWal();
  }

  #trimWal(): void {
    const indexes = new Map(this.#flushed);
    for (const [shard, floor] of this.#logFloors)
      indexes.set(shard, Math.min(floor, indexes.get(shard) ?? 0));
    this.#options.trimWal(indexes);
  }

  #sleep(): Promise<void> {
    return new Promise((done) => void this.#options.timers.after(STOP_POLL_MS, done));
  }

  /** The caller must ensure that no other flush is in progress. */
  async #flush(shard: FlushableShard): Promise<void> {
    const { state, hotTail, cache, clock } = this.#options;
    this.#slices.begin();
    const startedMs = clock.monotonicMs();
    const cut = shard.cut();
    if (cut === undefined) return;
    if (this.#slices.isOver) await this.#slices.yieldToLoop();
    const batch = state.newBatch();
    await writeCut(cut, batch, state, this.#slices);
    const { erasures } = cut;
    if (hasErasures(cut))
      batch.put(shardKey(cut.shard, SHARD_PART.erased), this.#options.onErase(cut.shard));
    await batch.write({ sync: true });
    this.bytes += batch.bytes;
    for (const { conversation } of erasures) cache.invalidate(conversation);
    this.#updateCachedOverlays(cut);
    hotTail.flushed(cut.rows);
    shard.onFlushed(cut);
    this.setFlushed(cut.shard, cut.applied.at.index);
    this.flushes++;
    this.flushMs += clock.monotonicMs() - startedMs;
  }

  /** Updates the cached overlays to match the stored ones. */
  #updateCachedOverlays(cut: FlushCut): void {
    const { cache } = this.#options;
    if (cut.overlays.length === 0) return;
    cache.generation++;
    for (const overlay of cut.overlays)
      cache.updateOverlay(overlay.conversation, overlay.target, overlay);
  }

  #begin(): void {
    if (this.#isRunning) this.#skippedTurns++;
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    try {
      this.#options.tasks.run('store.flush', () => this.#run());
    } catch {
      // Too many tasks are running, so leave the flush to the next scheduled run.
      this.#isRunning = false;
    }
  }

  async #run(): Promise<void> {
    const { shards, local } = this.#options;
    if (this.#next >= local.units.length) this.#next = 0;
    const shard = local.units[this.#next++];
    const isHeld = [...this.#held].some((held) => shards[held] === shard);
    try {
      if (shard !== undefined && !isHeld) await this.#flush(shard);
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
      await this.#slices.yieldToLoop();
    }
  }
}
