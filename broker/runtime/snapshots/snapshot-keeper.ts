/**
 * Maintains snapshots of the shards that this store leads, one shard at a time. It writes a snapshot when one is due.
 * Later, it reads the snapshot back, trims the engine up to that point and removes older snapshots. A shard's next
 * leader resumes from the files in media storage, so the state here does not need to be persisted.
 */
import { messageOf, ParleyError } from '../../../core/errors.ts';
import type { StateView } from '../../../storage-engine/contract.ts';
import { eraOf, isEngineEra } from '../../consensus/keeper.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { Snapshot } from './contract.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import { indexIn, isDamage, type SnapshotShelf } from './snapshot-shelf.ts';
import { writeSnapshot } from './snapshot-writer.ts';

/** The locally tracked snapshot state of one shard. Times are monotonic. */
interface Known {
  /** The term in which this store leads the shard (0 if it does not), and when its leadership began. */
  term: number;
  ledMs: number;
  /** The applied index and total record bytes when leadership began. */
  before: { readonly applied: number; readonly bytes: number };
  /** The latest snapshot from the current era. */
  newest: Snapshot | undefined;
  /** -Infinity forces a new listing of media storage. */
  listedMs: number;
  /** The snapshot up to which older data has been removed, and the time when the snapshot was read in full. */
  settled: { readonly name: string; readonly readMs: number } | undefined;
  /** The latest snapshot that could not be read. */
  damaged: string;
  /** The era, with the log stored on replicas, in which all data from the previous era was removed. */
  clearedEra: number;
  /** 0 if the last attempt succeeded. */
  failedMs: number;
}

/** The write rate limit, which leaves most of the disk and network bandwidth for user messages. */
const BYTES_PER_MS: number = (48 * 1024 * 1024) / 1000;
const AFTER_FAILURE_MS = 5000;
/** How often to verify that the files of the latest snapshot still exist. */
const LIST_MS = 600_000;
const CHANCE_BYTES = 4;
const OF_NO_USE = 'a snapshot is unusable: writing a new one';

export class SnapshotKeeper {
  readonly #parts: SnapshotParts;
  readonly #shelf: SnapshotShelf;
  readonly #known = new Map<ShardUnit, Known>();
  /** The number of shards that were cleaned up after moving off an engine but have not been logged yet. */
  #cleared = 0;
  written = 0;

  constructor(parts: SnapshotParts, shelf: SnapshotShelf) {
    this.#parts = parts;
    this.#shelf = shelf;
  }

  /** The number of locally led shards whose last attempt failed. Their logs keep growing and retain erased text. */
  get failing(): number {
    return [...this.#known.values()].filter(({ failedMs }) => failedMs !== 0).length;
  }

  /** Whether this store leads the shard and the shard has a snapshot that a node with an empty disk could start from. */
  hasSnapshot(unit: ShardUnit): boolean {
    const known = this.#known.get(unit);
    return unit.shard.isServing && known?.newest?.keeper.era === unit.log.keeper.era;
  }

  /** Never rejects. */
  async look(): Promise<void> {
    const { units, clock, log, isStopped, state, fatal } = this.#parts;
    for (const unit of units) {
      const known = this.#knownOf(unit);
      const { failedMs } = known;
      if (known.term === 0 || isStopped()) continue;
      if (failedMs !== 0 && clock.monotonicMs() - failedMs < AFTER_FAILURE_MS) continue;
      try {
        if (isEngineEra(eraOf(known.term))) await this.#tend(unit, known);
        else await this.#clear(unit, known);
        known.failedMs = 0;
      } catch (error) {
        if (state.health === 'suspect') return fatal(error);
        known.listedMs = -Infinity;
        known.failedMs = clock.monotonicMs();
        if (failedMs === 0 && !isStopped())
          log.warn('snapshots of a shard are failing: its log is not trimmed until they succeed', {
            shard: unit.shard.shard,
            cause: messageOf(error),
          });
      }
    }
    this.#tellCleared();
  }

  /** Logs one line for all locally led shards. */
  #tellCleared(): void {
    if (this.#cleared === 0) return;
    for (const { term, clearedEra } of this.#known.values())
      if (term !== 0 && !isEngineEra(eraOf(term)) && clearedEra < eraOf(term)) return;
    this.#parts.log.info(CLEARED, { shards: this.#cleared });
    this.#cleared = 0;
  }

  #knownOf(unit: ShardUnit): Known {
    const { shard, log } = unit;
    const isLed = shard.isServing && eraOf(log.leaderTerm) === log.keeper.era;
    const term = isLed ? log.leaderTerm : 0;
    const old = this.#known.get(unit);
    if (old?.term === term) return old;
    const known: Known = {
      term,
      ledMs: this.#parts.clock.monotonicMs(),
      before: { applied: shard.applied, bytes: log.readBytes },
      newest: undefined,
      listedMs: -Infinity,
      settled: old?.settled,
      damaged: old?.damaged ?? '',
      clearedEra: old?.clearedEra ?? 0,
      failedMs: 0,
    };
    this.#known.set(unit, known);
    return known;
  }

  async #tend(unit: ShardUnit, known: Known): Promise<void> {
    const { clock, snapshots } = this.#parts;
    if (clock.monotonicMs() - known.listedMs >= LIST_MS) await this.#list(unit, known);
    const { newest, settled } = known;
    // Another replica has become the leader.
    if (newest !== undefined && newest.at.index > unit.shard.applied) return;
    if (newest === undefined) await this.#write(unit, known);
    else if (settled?.name !== newest.name) {
      // This step must finish before the next snapshot is written. Otherwise a busy shard would write snapshots
      // continuously and never trim.
      if (this.#ageOf(newest) >= snapshots.keptMs) await this.#settle(unit, known, newest);
    } else if (this.#isDue(unit, known, newest)) await this.#write(unit, known);
    else if (clock.monotonicMs() - settled.readMs >= snapshots.ageMs)
      await this.#settle(unit, known, newest);
  }

  async #list({ shard: { shard } }: ShardUnit, known: Known): Promise<void> {
    const { clock, log, snapshots: options } = this.#parts;
    await options.makeOurs();
    const { snapshots, faults } = await this.#shelf.find(shard);
    const newest = snapshots.find(({ keeper }) => keeper.era === eraOf(known.term));
    const before = known.newest?.name ?? '';
    const gone = `${options.files.label}/${shard}/${before} is missing`;
    const cause = faults[0] ?? ((newest?.name ?? '') < before ? gone : undefined);
    if (cause !== undefined) log.warn(OF_NO_USE, { shard, cause });
    known.newest = cause !== undefined || newest?.name === known.damaged ? undefined : newest;
    known.listedMs = clock.monotonicMs();
  }

  #isDue({ shard, log }: ShardUnit, { before }: Known, newest: Snapshot): boolean {
    const { bytesMin, ageMs } = this.#parts.snapshots;
    const entries = shard.applied - newest.at.index;
    if (entries <= 0) return false;
    // Another leader may have written most of these entries, so estimate their size from the average size of this
    // leader's entries.
    const bytes =
      (entries * (log.readBytes - before.bytes)) / Math.max(1, shard.applied - before.applied);
    return bytes >= Math.max(bytesMin, newest.bytes / 2) || this.#ageOf(newest) >= ageMs;
  }

  /** Uses the absolute difference, in case a clock that ran ahead has been corrected. */
  #ageOf({ timeMs }: Snapshot): number {
    return Math.abs(this.#parts.clock.nowMs() - timeMs);
  }

  async #write({ shard: { shard } }: ShardUnit, known: Known): Promise<void> {
    const { units, snapshots, clock, random, log } = this.#parts;
    const startedMs = clock.monotonicMs();
    const view = await this.#flushedView(shard);
    try {
      known.newest = await writeSnapshot({
        shard,
        shards: units.length,
        view,
        era: eraOf(known.term),
        shelf: this.#shelf,
        partBytes: snapshots.partBytes,
        timeMs: clock.nowMs(),
        chance: random.bytes(CHANCE_BYTES),
        pace: (bytes) => this.#pace(startedMs, bytes),
      });
    } finally {
      await view.close();
    }
    if (known.newest === undefined) return;
    this.written++;
    const { at, bytes } = known.newest;
    const ms = Math.round(clock.monotonicMs() - startedMs);
    log.debug('a snapshot was written', { shard, index: at.index, bytes, ms });
  }

  async #flushedView(shard: number): Promise<StateView> {
    const { flusher, state, fatal } = this.#parts;
    try {
      await flusher.flushNow(shard);
      return await state.view();
    } catch (error) {
      fatal(error);
      throw error;
    }
  }

  /** Reads the entire snapshot to verify it, and only then removes older data. */
  async #settle(unit: ShardUnit, known: Known, snapshot: Snapshot): Promise<void> {
    const { clock, log } = this.#parts;
    const { shard, name, keeper } = snapshot;
    const readMs = clock.monotonicMs();
    let bytes = 0;
    try {
      for await (const part of this.#shelf.parts(snapshot)) {
        bytes += part.length;
        await this.#pace(readMs, bytes);
      }
    } catch (error) {
      if (!isDamage(error)) throw error;
      log.warn(OF_NO_USE, { shard, cause: error.message });
      known.damaged = name;
      known.newest = undefined;
      return;
    }
    await unit.log.trimEngine(keeper);
    await this.#shelf.remove(shard, (other) => other < name);
    known.settled = { name, readMs };
  }

  /**
   * Cleans up after the log has moved off its engine. Otherwise the engine's records and the snapshots would retain
   * erased text forever.
   */
  async #clear({ shard: replica, log: shardLog }: ShardUnit, known: Known): Promise<void> {
    const { snapshots: options, engines, clock, log } = this.#parts;
    const { shard, applied } = replica;
    const era = eraOf(known.term);
    // Wait first, because a replica may still need the engine to find out that the move is committed.
    if (known.clearedEra >= era || clock.monotonicMs() - known.ledMs < options.keptMs) return;
    // If this cluster is a restored copy, any snapshots it finds belong to the original cluster.
    if (await options.areOurs()) {
      const [last] = (await this.#shelf.find(shard)).snapshots;
      let isTrimmed = false;
      try {
        if (last !== undefined && last.keeper.era < era)
          await engines.using(engines.urlFor(last.keeper.url), async (engine) => {
            const { last: through = 0 } = (await engine.bounds())[shard] ?? {};
            // Confirm that the log did not move back to an engine before the engine responded.
            await replica.readIndex();
            if (shardLog.keeper.era === era && through > 0) await engine.trim(shard, through);
            isTrimmed = shardLog.keeper.era === era;
          });
      } catch (error) {
        if (!replica.isServing) return;
        log.warn(STILL_THERE, { shard, cause: messageOf(error) });
      }
      await this.#shelf.remove(shard, (name) => indexIn(name) <= applied);
      if (isTrimmed) this.#cleared++;
    }
    known.clearedEra = era;
  }

  async #pace(startedMs: number, bytes: number): Promise<void> {
    const { clock, timers, isStopped } = this.#parts;
    const earlyMs = startedMs + bytes / BYTES_PER_MS - clock.monotonicMs();
    if (earlyMs > 0) await new Promise<void>((done) => timers.after(earlyMs, done));
    if (isStopped()) throw new ParleyError('DRAINING', 'the store is stopping');
  }
}

const CLEARED =
  'cleanup after the move has finished: the snapshots and the records on the engine were removed';
const STILL_THERE =
  'the previous log engine still holds the records of a moved log: remove them manually';
