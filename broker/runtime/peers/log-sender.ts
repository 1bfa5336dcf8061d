/**
 * Sends a lagging replica the entries that are only available in the on-disk log. They are sent the same way as
 * in-memory entries, so the replica cannot tell the difference and the next leader can pick up where this one left off.
 * All shards are handled together, because their entries are interleaved in the log and this way it only has to be read
 * once.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import type { CommittedLog, CommittedRun } from '../../../storage-engine/contract.ts';
import type { FollowerStatus } from '../../consensus/contract.ts';
import type { AppendRequest, Entry } from '../../consensus/message.ts';
import { toEntry } from '../log/wal-records.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';

export interface LogSenderOptions {
  readonly to: ReplicaId;
  /** The shards that this store leads and in which the replica needs entries that are no longer in memory. */
  readonly units: readonly ShardUnit[];
  readonly openLog: (after: ReadonlyMap<number, number>) => Promise<CommittedLog>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly send: (shard: number, message: AppendRequest) => void;
}

/** The maximum transfer rate, even if the network is otherwise idle. */
const BYTES_PER_MS: number = (16 * 1024 * 1024) / 1000;
/**
 * After each batch, the sender pauses for this fraction of the time that the replica took to process it. When CPUs or
 * disks are busy with user messages, batches take longer, so the pauses also get longer and leave more capacity for
 * those messages.
 */
const REST_SHARE = 0.5;
/**
 * The minimum pause between reads, so that this store can keep processing commands. Applies even if most of the data
 * that was read did not need to be sent.
 */
const REST_MS_MIN = 10;
const POLL_MS = 2;
/** The interval at which the log is polled for newly written entries. */
const TAIL_POLL_MS = 20;
const APPEND_BYTES: number = 1024 * 1024;
const LEARN_MS = 250;
/** If entries are not acknowledged within this time, either they were lost or the replica was overloaded. */
const AGAIN_MS = 500;
const SILENCE_MS = 3000;
const NOWHERE = { term: 0 as Term, index: 0 as Index };

export class LogSender {
  readonly #options: LogSenderOptions;
  #isEnded = false;
  #lastProgressMs = 0;
  bytes = 0;

  constructor(options: LogSenderOptions) {
    this.#options = options;
  }

  /**
   * Runs until everything that the replica still needs is in memory, or until the replica stops responding. Returns the
   * shards whose on-disk log does not go back far enough, which need a state transfer.
   */
  async run(): Promise<ReadonlySet<number>> {
    const { units, openLog } = this.#options;
    this.#recordProgress();
    await this.#probePositions();
    const after = new Map(
      this.#getLaggingShards().map(([{ shard }, { match }]) => [shard.shard, match]),
    );
    const log = await openLog(after);
    const read = new Map(units.map((unit) => [unit.shard.shard, unit]));
    while (this.#getLaggingShards().some(([{ shard }]) => !log.missing.has(shard.shard))) {
      if (this.#shouldStop) break;
      const startedMs = this.#nowMs;
      const runs = await log.next(
        new Map(units.map((unit) => [unit.shard.shard, getFloorIndex(unit)])),
      );
      if (runs === undefined) {
        await this.#sleep(TAIL_POLL_MS);
        continue;
      }
      this.#recordProgress();
      const bytes = runs.reduce((sum, run) => sum + countBytes(run), 0);
      this.bytes += bytes;
      await this.#deliver(runs, read);
      const tookMs = this.#nowMs - startedMs;
      await this.#sleep(Math.max(REST_MS_MIN, REST_SHARE * tookMs, bytes / BYTES_PER_MS - tookMs));
    }
    return log.missing;
  }

  /** Makes the replica report its commit index. */
  probe(unit: ShardUnit): void {
    this.#send(unit, NOWHERE, []);
  }

  end(): void {
    this.#isEnded = true;
  }

  /**
   * Finds out where the replica is. If an append starts below a replica's commit index, the replica responds with that
   * index, and its log is known to match the leader's up to that point.
   */
  async #probePositions(): Promise<void> {
    for (const [unit] of this.#getLaggingShards()) this.probe(unit);
    const untilMs = this.#nowMs + LEARN_MS;
    while (this.#nowMs < untilMs && this.#getLaggingShards().some(([, { match }]) => match === 0))
      await this.#sleep(POLL_MS);
  }

  /** Resends unacknowledged entries until all are acknowledged or the replica no longer needs them. */
  async #deliver(
    runs: readonly CommittedRun[],
    units: ReadonlyMap<number, ShardUnit>,
  ): Promise<void> {
    let left = runs;
    let matched = -1;
    for (let sentMs = -Infinity; !this.#shouldStop;) {
      left = left.filter((run) => this.#needsRun(units.get(run.shard), run));
      if (left.length === 0) return;
      const sum = left.reduce(
        (all, run) => all + (this.#getMatchIndex(units.get(run.shard)) ?? 0),
        0,
      );
      if (sum !== matched) this.#recordProgress();
      matched = sum;
      if (this.#nowMs - sentMs >= AGAIN_MS) {
        sentMs = this.#nowMs;
        for (const run of left) this.#sendRun(units.get(run.shard), run);
      }
      await this.#sleep(POLL_MS);
    }
  }

  #needsRun(unit: ShardUnit | undefined, { records }: CommittedRun): boolean {
    const match = this.#getMatchIndex(unit);
    return match !== undefined && match < (records.at(-1)?.index ?? 0);
  }

  #sendRun(unit: ShardUnit | undefined, { previous, records }: CommittedRun): void {
    const match = this.#getMatchIndex(unit);
    if (unit === undefined || match === undefined) return;
    // A replica ignores an append that starts below its commit index.
    const from = records.findLastIndex(({ index }) => index <= match) + 1;
    let entries: Entry[] = [];
    let bytes = 0;
    for (const [i, record] of records.entries()) {
      if (i < from) continue;
      entries.push(toEntry(record));
      bytes += record.payload.length;
      // The store may have written more in one event loop iteration than fits in one message.
      if (bytes < APPEND_BYTES && i < records.length - 1) continue;
      this.#send(unit, records[i - entries.length] ?? previous, entries);
      entries = [];
      bytes = 0;
    }
  }

  #send(
    { shard, log }: ShardUnit,
    previous: { readonly term: Term; readonly index: Index },
    entries: readonly Entry[],
  ): void {
    const { id: from, role, term, commit } = log.status;
    if (role !== 'leader') return;
    const { to } = this.#options;
    const { index: previousIndex, term: previousTerm } = previous;
    const place = { previousIndex, previousTerm, entries, commit };
    this.#options.send(shard.shard, { kind: 'append', from, to, term, ...place });
  }

  #getLaggingShards(): readonly (readonly [ShardUnit, FollowerStatus])[] {
    return this.#options.units.flatMap((unit) => {
      const follower = findLaggingFollower(unit, this.#options.to);
      return follower === undefined ? [] : [[unit, follower] as const];
    });
  }

  #getMatchIndex(unit: ShardUnit | undefined): number | undefined {
    return unit === undefined ? undefined : findLaggingFollower(unit, this.#options.to)?.match;
  }

  get #shouldStop(): boolean {
    return this.#isEnded || this.#nowMs - this.#lastProgressMs > SILENCE_MS;
  }

  #recordProgress(): void {
    this.#lastProgressMs = this.#nowMs;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  async #sleep(ms: number): Promise<void> {
    if (ms > 0) await new Promise<void>((done) => void this.#options.timers.after(ms, done));
  }
}

/**
 * Returns the leader's view of the replica's progress, or undefined if this store is no longer the leader or all the
 * missing entries are in memory.
 */
export function findLaggingFollower({ log }: ShardUnit, to: ReplicaId): FollowerStatus | undefined {
  return log.status.followers.find(({ id, state }) => id === to && state === 'snapshot');
}

/** Returns the index up to which entries are committed, durable and no longer in memory. */
function getFloorIndex({ log }: ShardUnit): number {
  return log.status.first - 1;
}

function countBytes({ records }: CommittedRun): number {
  return records.reduce((sum, { payload }) => sum + payload.length, 0);
}
