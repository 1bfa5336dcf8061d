/**
 * Periodically scans this store's shards and moves old rows to the history archive, or back. Every replica does this
 * independently, and the log is not involved (docs/decisions/0069).
 *
 * Within one conversation and bucket, all stubs precede all blocks. A scan can therefore stop at the first block that
 * must stay, without reading recent history.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { RowView } from '../../../core/commands/row.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import { decodeBlock } from '../../../storage-engine/block.ts';
import type { HistoryArchive, StateEntry } from '../../../storage-engine/contract.ts';
import { blockRange, keyAfter, readBlockKey, type KeyRange } from '../../../storage-engine/keys.ts';
import type { Residency } from '../commands/residency.ts';
import type { StoreBudget } from '../commands/store-budget.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import { scanFirstBlocks } from '../peers/shard-content.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { ArchiveError } from './archive-error.ts';
import { SegmentMover, type SegmentMoverDependencies } from './segment-mover.ts';
import { planSegment, type SegmentPlan } from './segment-plan.ts';
import { isStub } from './segment.ts';

export interface ArchiveOptions {
  readonly archive: HistoryArchive;
  /** `recall` moves archived rows back to the state store. `read` moves nothing. */
  readonly mode: 'archive' | 'recall' | 'read';
  /** The age at which rows are archived. */
  readonly afterMs: number;
  /** At most 255. */
  readonly segmentRows: number;
  /** How many rows up to a conversation's latest message are never archived, so that it opens during an outage. */
  readonly keptRows: number;
}

export const ARCHIVE_LIMITS = { segmentRows: 128, keptRows: 100 } as const;

/** The pause between passes. Together with the compaction delay, it is less than a day. */
const PASS_MS: number = 3 * 3_600_000;
const RETRY_MS = 60_000;
const POLL_MS = 1000;

interface ArchiverDependencies extends SegmentMoverDependencies, ArchiveOptions {
  readonly units: readonly ShardUnit[];
  readonly residency: Residency;
  readonly budget: StoreBudget;
  readonly stamps: StampClock;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tasks: Tasks;
  readonly log: Logger;
}

export class Archiver {
  readonly #deps: ArchiverDependencies;
  #timer: Timer | undefined;
  #isRunning = false;
  #nextPassMs = 0;
  /** The units that the latest pass started with. A state transfer replaces a unit and may bring new stubs. */
  #scanned: readonly ShardUnit[] = [];
  /** False if the current pass has skipped any work. */
  #isComplete = false;
  #isCaughtUp = false;
  /** True if an archive error ended the latest pass. */
  isStalled = false;
  passes = 0;
  movedSegments = 0;

  constructor(deps: ArchiverDependencies) {
    this.#deps = deps;
  }

  /** True in `recall` mode until this store has verified that it has no stubs. */
  get isRecalling(): boolean {
    return this.#deps.mode === 'recall' && (!this.#isCaughtUp || this.#hasNewUnits);
  }

  start(): void {
    const { timers, mode, afterMs } = this.#deps;
    if (mode !== 'read')
      this.#timer ??= timers.every(Math.min(POLL_MS, afterMs), () => this.#poll());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  get #hasNewUnits(): boolean {
    return this.#deps.units.some((unit, shard) => unit !== this.#scanned[shard]);
  }

  #poll(): void {
    const { clock, tasks, units } = this.#deps;
    if (this.#isRunning) return;
    if (this.#hasNewUnits) this.#isCaughtUp = false;
    else if (clock.monotonicMs() < this.#nextPassMs) return;
    this.#isRunning = true;
    try {
      tasks.run('store.archive', () => {
        this.#scanned = [...units];
        return this.#runPass();
      });
    } catch {
      // Too many tasks are running, so the next poll starts the pass.
      this.#isRunning = false;
    }
  }

  async #runPass(): Promise<void> {
    const { clock, afterMs, log, mode } = this.#deps;
    this.#isComplete = true;
    try {
      for (const unit of this.#scanned) await this.#scanShard(unit);
      this.isStalled = false;
    } catch (error) {
      if (!(error instanceof ArchiveError)) throw error;
      if (!this.isStalled)
        log.warn('cannot move history: retrying every minute', { cause: String(error.cause) });
      this.isStalled = true;
      this.#isComplete = false;
    }
    // A split or a state transfer during the pass may have left stubs in shards that were not scanned.
    if (this.#hasNewUnits) this.#isComplete = false;
    if (mode === 'recall' && this.#isComplete && !this.#isCaughtUp)
      log.info('all history of this node is back in the embedded store');
    this.#isCaughtUp = this.#isComplete;
    if (this.#isComplete) this.passes++;
    this.#nextPassMs =
      clock.monotonicMs() + Math.min(afterMs, this.#isComplete ? PASS_MS : RETRY_MS);
    this.#isRunning = false;
  }

  async #scanShard(unit: ShardUnit): Promise<void> {
    const { state, units, mode } = this.#deps;
    const mover = new SegmentMover(this.#deps, unit);
    const partition = { shard: unit.shard.shard, shards: units.length };
    for await (const entry of scanFirstBlocks(state, partition, Infinity)) {
      if (this.#timer === undefined || unit.shard.isStopped) {
        this.#isComplete = false;
        return;
      }
      await (mode === 'recall'
        ? this.#recallBucket(mover, entry)
        : this.#archiveBucket(mover, entry));
    }
  }

  async #archiveBucket(mover: SegmentMover, first: StateEntry): Promise<void> {
    const { stamps } = this.#deps;
    for (let entry: StateEntry | undefined = first; entry; entry = await this.#readNext(entry)) {
      if (isStub(entry.value)) {
        await this.#track(mover.purge(entry, stamps.now()));
        continue;
      }
      const plan = await this.#plan(mover.unit, entry);
      if (plan === undefined || !(await this.#track(mover.archive(plan)))) return;
      this.movedSegments++;
      this.isStalled = false;
    }
  }

  /** Recalls the newest stub first, so that stubs always precede blocks. */
  async #recallBucket(mover: SegmentMover, first: StateEntry): Promise<void> {
    const { state, budget } = this.#deps;
    let entry: StateEntry | undefined;
    for (
      let next: StateEntry | undefined = first;
      next && isStub(next.value);
      next = await this.#readNext(next)
    )
      entry = next;
    while (entry !== undefined && isStub(entry.value)) {
      if (budget.isDiskLow) this.#isComplete = false;
      if (budget.isDiskLow || !(await this.#track(mover.recall(entry)))) return;
      this.movedSegments++;
      this.isStalled = false;
      const older: KeyRange = { gte: first.key, lt: entry.key };
      [entry] = await state.range({ ...older, reverse: true, limit: 1 });
    }
  }

  /** Records whether a move succeeded. A missing segment must not block the other moves. */
  async #track(move: Promise<boolean>): Promise<boolean> {
    const isDone = await move.catch((error: unknown) => {
      if (error instanceof ArchiveError && error.isMissing) return false;
      throw error;
    });
    if (!isDone) this.#isComplete = false;
    return isDone;
  }

  async #readNext({ key }: StateEntry): Promise<StateEntry | undefined> {
    const { bucket, conversation } = readBlockKey(key);
    const { lt } = blockRange(bucket, conversation);
    return (await this.#deps.state.range({ gte: keyAfter(key), lt, limit: 1 }))[0];
  }

  async #plan(
    { machine, shard }: ShardUnit,
    { key, value }: StateEntry,
  ): Promise<SegmentPlan | undefined> {
    const { state, residency, clock, afterMs, segmentRows, keptRows } = this.#deps;
    const beforeMs = clock.nowMs() - afterMs;
    if (new RowView(decodeBlock(value).row(0)).timeMs >= beforeMs) return undefined;
    const conversation = new Uint8Array(readBlockKey(key).conversation);
    while (!shard.isStopped && !machine.isResident(conversation))
      await new Promise<void>((done) => residency.loadConversation(machine, conversation, done));
    const view = shard.isStopped ? undefined : machine.view(conversation);
    if (view === undefined) return undefined;
    const sequenceMax = view.lastMessageSequence - keptRows;
    return planSegment(state, key, { buckets: view.buckets, segmentRows, sequenceMax, beforeMs });
  }
}
