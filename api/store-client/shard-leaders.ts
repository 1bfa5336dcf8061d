/** Tracks which store leads each shard, based on the stores' reports. Reports from earlier terms are ignored. */
import { RECORD, shardAt, type RecordKind, type Slab } from '../../core/wire/record.ts';

/** Record kinds that only a shard's leader may send. */
const LEADERS_OWN: ReadonlySet<RecordKind> = new Set([
  RECORD.row,
  RECORD.conversation,
  RECORD.receipts,
  RECORD.progress,
  RECORD.resync,
  RECORD.resumed,
  RECORD.joinsConfirmed,
]);
const NO_STORE = -1;
export const CHECK_MS = 250;
/** A leaderless shard is unavailable after the longer of these two periods, so that requests outlast an election. */
const LEADERLESS_MS_MIN = 3_000;
const LEADERLESS_ELECTION_TIMEOUTS = 3;
/** A new shard gets this many additional checks, so that requests wait for the split until their deadline. */
const SPLIT_CHECKS = 28;
/**
 * The number of checks after which a store's report that a log engine is unavailable expires. The store repeats the
 * report five times per second.
 */
const ENGINE_DOWN_CHECKS = 4;

export class ShardLeaders {
  /** With only one store, that store leads all shards and does not need to report its leadership. */
  readonly #isSingle: boolean;
  readonly #stores: number[];
  /** The current leader's term for each shard. */
  readonly #terms: number[];
  /** The number of consecutive checks that found a shard without a leader. The first check that finds one removes the entry. */
  readonly #leaderlessChecks = new Map<number, number>();
  readonly #leaderlessChecksMax: number;
  /** For each shard, the number of checks left until its log engine is no longer considered unavailable. */
  readonly #engineDownChecks = new Map<number, number>();
  /** The same for shards that a store reports as stopped. */
  readonly #stoppedChecks = new Map<number, number>();
  #version = 0;

  constructor(shards: number, stores: number, electionTimeoutMs = 0) {
    const waitMs = Math.max(LEADERLESS_MS_MIN, LEADERLESS_ELECTION_TIMEOUTS * electionTimeoutMs);
    this.#leaderlessChecksMax = waitMs / CHECK_MS;
    this.#isSingle = stores === 1;
    this.#stores = Array.from({ length: shards }, () => (this.#isSingle ? 0 : NO_STORE));
    this.#terms = Array.from({ length: shards }, () => 0);
    if (!this.#isSingle) for (const shard of this.#stores.keys()) this.#clear(shard);
  }

  /** Changes whenever a shard is added, or gains or loses a leader. */
  get version(): number {
    return this.#version;
  }

  /** Adds the shards that a split creates. */
  grow(shards: number): void {
    for (let shard = this.#stores.length; shard < shards; shard++) {
      this.#stores.push(this.#isSingle ? 0 : NO_STORE);
      this.#terms.push(0);
      this.#leaderlessChecks.set(shard, -SPLIT_CHECKS);
    }
    this.#version++;
  }

  /** Called every `CHECK_MS`. */
  check(): void {
    for (const [shard, checks] of this.#leaderlessChecks)
      if (this.get(shard) === NO_STORE) this.#leaderlessChecks.set(shard, checks + 1);
      else this.#leaderlessChecks.delete(shard);
    for (const reports of [this.#engineDownChecks, this.#stoppedChecks])
      for (const [shard, checks] of reports)
        if (checks > 1) reports.set(shard, checks - 1);
        else reports.delete(shard);
  }

  /** Whether any shard has been without a leader for longer than a handover takes. */
  get isLeaderOverdue(): boolean {
    return [...this.#leaderlessChecks.values()].some((checks) => checks > 1);
  }

  /** Records that the shard has stopped on a store. Ignored while another store leads the shard. */
  markStopped(shard: number): void {
    if (this.#isSingle || this.get(shard) === NO_STORE)
      this.#stoppedChecks.set(shard, ENGINE_DOWN_CHECKS);
  }

  isStopped(shard: number): boolean {
    return this.#stoppedChecks.size > 0 && this.#stoppedChecks.has(shard);
  }

  /** Records that a store cannot use the shard's log engine. Ignored while another store leads the shard. */
  engineAway(shard: number): void {
    if (this.#isSingle || this.get(shard) === NO_STORE)
      this.#engineDownChecks.set(shard, ENGINE_DOWN_CHECKS);
  }

  /** Whether the log engine of any shard is unavailable. */
  get isEngineAway(): boolean {
    return this.#engineDownChecks.size > 0;
  }

  /** Whether a request to the shard is certain to time out, for example because a majority of its stores are down. */
  isUnavailable(shard: number): boolean {
    if (this.isEngineAway && this.#engineDownChecks.has(shard)) return true;
    if (this.isStopped(shard)) return true;
    const checks = this.#leaderlessChecks;
    return checks.size > 0 && (checks.get(shard) ?? 0) >= this.#leaderlessChecksMax;
  }

  /** Returns the unavailable shards in ascending order, without visiting the healthy ones. */
  listUnavailable(): number[] {
    const suspects = new Set([
      ...this.#leaderlessChecks.keys(),
      ...this.#engineDownChecks.keys(),
      ...this.#stoppedChecks.keys(),
    ]);
    return [...suspects].filter((shard) => this.isUnavailable(shard)).sort((a, b) => a - b);
  }

  /** Whether all shards have been leaderless for longer than an election takes, for a reason other than a log engine outage. */
  get isCutOff(): boolean {
    if (this.#stoppedChecks.size > 0) return false;
    return !this.isEngineAway && this.#stores.every((_, shard) => this.isUnavailable(shard));
  }

  /** Returns the store that leads the shard, or a negative number if no leader is known. */
  get(shard: number): number {
    return this.#stores[shard] ?? NO_STORE;
  }

  /** Records that the store leads the shard in `term`. */
  setLeader(shard: number, store: number, term: number): boolean {
    this.#engineDownChecks.delete(shard);
    this.#stoppedChecks.delete(shard);
    if (this.#isSingle || term < (this.#terms[shard] ?? 0)) return false;
    this.#stores[shard] = store;
    this.#terms[shard] = term;
    this.#version++;
    return true;
  }

  /** Records that the store no longer leads the shard. */
  clearLeader(shard: number, store: number): void {
    if (!this.#isSingle && this.get(shard) === store) this.#clear(shard);
  }

  /**
   * A stalled store may send its last rows long after another store has taken over the shard, so they would arrive
   * after newer rows. They are safe to drop because the new leader replays them or announces a gap.
   */
  isStale(store: number, kind: RecordKind, at: number, slab: Slab): boolean {
    return !this.#isSingle && LEADERS_OWN.has(kind) && this.get(shardAt(slab, at)) !== store;
  }

  /** Records that the store is unreachable. The new leaders of its shards will announce themselves. */
  onStoreLost(store: number): void {
    if (this.#isSingle) return;
    for (const [shard, leader] of this.#stores.entries()) {
      if (leader !== store) continue;
      this.#clear(shard);
      this.#terms[shard] = 0;
    }
  }

  #clear(shard: number): void {
    this.#stores[shard] = NO_STORE;
    if (!this.#leaderlessChecks.has(shard)) this.#leaderlessChecks.set(shard, 0);
    this.#version++;
  }
}
