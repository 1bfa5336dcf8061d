/** Which store leads each shard, as far as the stores have said. Reports of earlier terms are ignored. */
import { RECORD, shardAt, type RecordKind, type Slab } from '../core/record.ts';

/** What the leader of a shard alone has to tell. */
const LEADERS_OWN: ReadonlySet<RecordKind> = new Set([
  RECORD.row,
  RECORD.conversation,
  RECORD.receipts,
  RECORD.progress,
]);
const NO_STORE = -1;
/** Looks, four a second, after which a shard without a leader counts as unavailable: no election takes as long. */
const LOOKS_MAX = 12;
/** For so many looks a store's word holds that the log engine is away. It repeats it five times a second. */
const ENGINE_LOOKS = 4;

export class ShardLeaders {
  /** A single store leads everything, and need not say so. */
  readonly #isSingle: boolean;
  readonly #stores: number[];
  /** The term in which each shard is led. */
  readonly #terms: number[];
  /** How often in a row each shard was seen without a leader. */
  readonly #looks: number[] = [];
  /** By shard: for how many more looks its log engine counts as away. */
  readonly #engineLooks = new Map<number, number>();

  constructor(shards: number, stores: number) {
    this.#isSingle = stores === 1;
    this.#stores = Array.from({ length: shards }, () => (this.#isSingle ? 0 : NO_STORE));
    this.#terms = Array.from({ length: shards }, () => 0);
  }

  /** Called at a steady pace. */
  look(): void {
    for (const [shard, store] of this.#stores.entries())
      this.#looks[shard] = store === NO_STORE ? (this.#looks[shard] ?? 0) + 1 : 0;
    for (const [shard, looks] of this.#engineLooks)
      if (looks > 1) this.#engineLooks.set(shard, looks - 1);
      else this.#engineLooks.delete(shard);
  }

  /** A store cannot use the engine that keeps the shard's log. That counts only while no other leads it. */
  engineAway(shard: number): void {
    if (this.#isSingle || this.of(shard) === NO_STORE) this.#engineLooks.set(shard, ENGINE_LOOKS);
  }

  /** Of some shard. */
  get isEngineAway(): boolean {
    return this.#engineLooks.size > 0;
  }

  /** Most stores with the shard may be away: what is asked of it now would wait in vain. */
  isUnavailable(shard: number): boolean {
    if (this.isEngineAway && this.#engineLooks.has(shard)) return true;
    return (this.#looks[shard] ?? 0) >= LOOKS_MAX;
  }

  /** No shard has had a leader for longer than elections take, and not because of a log engine. */
  get isCutOff(): boolean {
    return !this.isEngineAway && this.#stores.every((_, shard) => this.isUnavailable(shard));
  }

  /** Below 0 = no store is known to lead it. */
  of(shard: number): number {
    return this.#stores[shard] ?? NO_STORE;
  }

  /** The store leads the shard in this term; 0 = a store of an older version does not say which. */
  leads(shard: number, store: number, term: number): boolean {
    this.#engineLooks.delete(shard);
    if (this.#isSingle || (term > 0 && term < (this.#terms[shard] ?? 0))) return false;
    this.#stores[shard] = store;
    this.#terms[shard] = term;
    return true;
  }

  /** The store leads the shard no longer. */
  ceased(shard: number, store: number): void {
    if (!this.#isSingle && this.of(shard) === store) this.#stores[shard] = NO_STORE;
  }

  /**
   * A store that was held up may send its last rows long after another has gone on with the shard. They would come
   * behind newer ones. The new leader has announced a hole, so nothing is missing without them.
   */
  isLate(store: number, kind: RecordKind, at: number, slab: Slab): boolean {
    return !this.#isSingle && LEADERS_OWN.has(kind) && this.of(shardAt(slab, at)) !== store;
  }

  /** The store cannot be reached. The next leader of its shards will report itself. */
  lost(store: number): void {
    if (this.#isSingle) return;
    for (const [shard, leader] of this.#stores.entries()) {
      if (leader !== store) continue;
      this.#stores[shard] = NO_STORE;
      this.#terms[shard] = 0;
    }
  }
}
