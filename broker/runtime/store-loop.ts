/**
 * A store's main loop. Each iteration proposes all commands that have arrived and packs the writes of all shards into
 * one WAL frame. When the frame is durable, its committed entries are applied and their responses are sent. Commands
 * that arrive during a sync accumulate for the next frame, so no timer is needed.
 *
 * `synced` submits the next frame before applying the current one, so the disk is never idle.
 */
import type { Clock, Timers } from '../../core/clock.ts';
import { DELAY_BOUNDS_S, Histogram } from '../../core/monitoring/histogram.ts';
import { IdleTimer } from '../../core/concurrency/idle-timer.ts';
import { invariant } from '../../core/invariant.ts';
import { RecentMax } from '../../core/monitoring/recent-max.ts';
import { SlowLog } from '../../core/monitoring/slow-log.ts';
import type { Wal, WalListener } from '../../storage-engine/contract.ts';
import { FrameWriter } from '../../storage-engine/wal/frame.ts';
import type { RestoredReplica } from '../consensus/contract.ts';
import { ElectionPace } from './election-pace.ts';
import type { RaftShardLog } from './log/raft-shard-log.ts';
import { packReset } from './log/wal-records.ts';
import type { Shard } from './shard/shard.ts';
import type { StoreOptions } from './store-options.ts';

interface LoopShard {
  readonly shard: Shard;
  readonly log: RaftShardLog;
}

/** The shards with a replica on this store. The list changes as replicas move. */
interface LoopShards {
  readonly units: readonly LoopShard[];
}

interface StoreLoopOptions extends Pick<StoreOptions, 'rounds'> {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tickMs: number;
  readonly electionTicks: number;
  /** Whether ticks may slow down while nothing is written. */
  readonly canIdle?: () => boolean;
  /** Called after each loop iteration that applied at least one entry. */
  readonly onApplied: () => void;
  /** Called when the WAL cannot continue and the process must exit. */
  readonly onFatal: (error: Error) => void;
  readonly onSpaceChange: (isLow: boolean) => void;
}

export class StoreLoop implements WalListener {
  readonly #options: StoreLoopOptions;
  /** Tracks log syncs (`disk`) and event loop stalls (`store`) that were slow enough for users to notice. */
  readonly slow: SlowLog;
  readonly #pace: ElectionPace;
  readonly #frame = new FrameWriter();
  readonly #flushes: (() => void)[] = [];
  readonly #syncWaiters: { readonly frame: number; readonly done: () => void }[] = [];
  #local: LoopShards = { units: [] };
  #wal: Wal | undefined;
  #ticker: IdleTimer | undefined;
  #isArmed = false;
  #isRoundArmed = false;
  #isInFlight = false;
  #isFlushArmed = false;
  #isStopped = false;
  #submittedMs = 0;
  #framesAtTick = 0;
  // Exported as metrics. Sums and counts are cumulative since startup. The maximum is reset each time it is read.
  frames = 0;
  syncMs = 0;
  syncLongestMs = 0;
  readonly syncSeconds: Histogram = new Histogram(DELAY_BOUNDS_S);
  frameBytes = 0;
  loopDelayLongestMs = 0;
  readonly #recentLoopDelay = new RecentMax();

  constructor(options: StoreLoopOptions) {
    this.#options = options;
    this.slow = new SlowLog(options.clock);
    this.#pace = new ElectionPace(options.clock, options.tickMs * options.electionTicks);
  }

  get loopDelayRecentMs(): number {
    return this.#recentLoopDelay.get(this.#options.clock.monotonicMs());
  }

  start(wal: Wal, local: LoopShards): void {
    invariant(this.#wal === undefined, 'store-loop.started-once');
    this.#wal = wal;
    this.#local = local;
    this.#ticker = new IdleTimer(this.#options, this.#options.tickMs, (lateMs) =>
      this.#tick(lateMs),
    );
    for (const { log } of local.units) log.campaign();
    this.arm();
  }

  /** Stops proposing and ignores the completion of any in-flight frame. */
  stop(): void {
    this.#ticker?.cancel();
    this.#isStopped = true;
  }

  /** Restarts a replaced shard's log in the next frame, ahead of anything that the new replica writes. */
  resetLog(shard: number, restored: RestoredReplica): void {
    packReset(shard, restored, this.#frame);
    this.arm();
  }

  /** Packs the log's pending writes at once, and resolves when all its writes are durable. */
  syncLog(log: RaftShardLog): Promise<void> {
    log.collect(this.#frame);
    const isPacked = this.#frame.records > 0;
    if (!isPacked && !this.#isInFlight) return Promise.resolve();
    this.arm();
    return new Promise(
      (done) => void this.#syncWaiters.push({ frame: this.frames + Number(isPacked), done }),
    );
  }

  get isInFlight(): boolean {
    return this.#isInFlight;
  }

  /** Schedules `runIteration` to run soon. Further calls before it runs are no-ops. */
  readonly arm: () => void = (): void => {
    if (this.#isArmed || this.#isStopped) return;
    this.#isArmed = true;
    this.#options.timers.soon(this.runIteration);
  };

  /** Schedules `flush`, which sends slabs, to run at the end of this loop iteration. */
  readonly schedule: (flush: () => void) => void = (flush) => {
    this.#flushes.push(flush);
    if (this.#isFlushArmed) return;
    this.#isFlushArmed = true;
    this.#options.timers.soon(this.flush);
  };

  readonly runIteration: () => void = (): void => {
    this.#isArmed = false;
    if (this.#isStopped) return;
    if (!this.#isInFlight) this.#propose();
    this.#collect();
    this.#submit();
    this.#apply();
    this.flush();
  };

  // ---- WalListener

  synced(frame: ArrayBuffer): void {
    if (this.#isStopped) return;
    const tookMs = this.#options.clock.monotonicMs() - this.#submittedMs;
    this.syncMs += tookMs;
    this.syncLongestMs = Math.max(this.syncLongestMs, tookMs);
    this.syncSeconds.observe(tookMs / 1000);
    this.slow.record('disk', tookMs);
    this.#pace.recordDelay(tookMs);
    this.#isInFlight = false;
    this.#frame.recycle(frame);
    while (this.#syncWaiters[0]?.frame === this.frames) this.#syncWaiters.shift()?.done();
    for (const { log } of this.#local.units) log.onDurable();
    this.#propose();
    this.#collect();
    this.#submit();
    for (const { log } of this.#local.units) log.notifyPersisted();
    this.#collect();
    this.#apply();
    this.#submit();
    this.flush();
  }

  failed(error: Error): void {
    this.stop();
    this.#options.onFatal(error);
  }

  onSpaceChanged(isLow: boolean): void {
    this.#options.onSpaceChange(isLow);
  }

  // ---- internals

  #waitsForRound(): boolean {
    const { rounds, timers } = this.#options;
    if (rounds === undefined || !this.#local.units.some(({ shard }) => shard.hasCommands))
      return false;
    const waitMs = rounds.acquire();
    if (waitMs > 0 && !this.#isRoundArmed) {
      this.#isRoundArmed = true;
      timers.after(waitMs, () => {
        this.#isRoundArmed = false;
        this.arm();
      });
    }
    return waitMs > 0;
  }

  #propose(): void {
    if (this.#waitsForRound()) return;
    for (const { shard } of this.#local.units) if (shard.hasCommands) shard.proposeAll();
  }

  #collect(): void {
    for (const { shard, log } of this.#local.units) {
      if (!log.hasEffects()) continue;
      shard.closeRound();
      log.collect(this.#frame);
    }
  }

  #submit(): void {
    if (this.#isInFlight) return;
    if (this.#frame.records === 0) {
      this.#settleEmpty();
      return;
    }
    for (const { log } of this.#local.units) log.onSubmitted();
    this.#isInFlight = true;
    this.#ticker?.wake();
    this.frames++;
    this.frameBytes += this.#frame.bytes;
    this.#submittedMs = this.#options.clock.monotonicMs();
    this.#wal?.submit(this.#frame.take());
  }

  /** Completes pending syncs for shards that have no new records. No frame is in flight, so everything is already durable. */
  #settleEmpty(): void {
    for (const { log } of this.#local.units) {
      if (!log.wantsSync) continue;
      log.onSubmitted();
      log.onDurable();
      log.notifyPersisted();
      this.arm();
    }
  }

  #apply(): void {
    let isAny = false;
    for (const { shard } of this.#local.units) if (shard.applyAll()) isAny = true;
    if (isAny) this.#options.onApplied();
  }

  /** Sends everything that was buffered during this loop iteration. */
  readonly flush: () => void = (): void => {
    this.#isFlushArmed = false;
    if (this.#flushes.length === 0) return;
    const flushes = this.#flushes.splice(0);
    for (const flush of flushes) flush();
  };

  #tick(delayMs: number): void {
    if (this.#isInFlight || this.#options.canIdle?.() !== true) this.#ticker?.wake();
    this.loopDelayLongestMs = Math.max(this.loopDelayLongestMs, delayMs);
    this.#recentLoopDelay.record(delayMs, this.#options.clock.monotonicMs());
    this.slow.record('store', delayMs);
    this.#pace.recordDelay(delayMs);
    if (this.#options.rounds?.isContended === true) this.#pace.markSlow();
    const { tickWeight } = this.#pace;
    // Nothing is proposed behind a frame in flight, so a shard with no entry in it would never notice a stall.
    const isDiskBlocked = this.#isInFlight && this.frames === this.#framesAtTick;
    this.#framesAtTick = this.frames;
    let isAny = false;
    for (const { log } of this.#local.units) {
      log.tick(tickWeight, isDiskBlocked);
      if (log.hasEffects()) isAny = true;
    }
    if (isAny) this.arm();
  }
}
