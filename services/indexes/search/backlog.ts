/**
 * The conversations that are waiting to be indexed. Under load, a conversation waits until it has a batch of rows or has
 * waited for minutes, so that one read and one write cover many messages. The backlog is only in memory: the saved journal
 * positions stay behind it.
 */
import type { Clock } from '../../../core/clock.ts';
import { encodeUuid, getSlot } from '../../../core/ids.ts';
import { MINUTE } from '../../../core/units.ts';
import type { ShardChanges } from '../../../platform/journal/contract.ts';

export interface BacklogEntry {
  readonly conversation: Uint8Array;
  readonly shard: number;
  readonly epoch: number;
  /** Everything that was committed in the conversation before this time is indexed. */
  readonly completeTimeMs: number;
  readonly dueMs: number;
  readonly dueHead: number;
  /** A journal position before the first change that is not indexed. */
  since: number;
  head: number;
}

type Source = Pick<ShardChanges, 'shard' | 'epoch' | 'since'>;

/** Each conversation waits for between half and all of these limits, so that they do not all become due together. */
export const DEFER_MS_MAX: number = 5 * MINUTE;
/** A batch fits in one page of the broker. */
const BATCH_ROWS_MAX = 160;
/** Beyond this number, the oldest entries are due. An entry takes about 400 bytes. */
export const ENTRIES_MAX = 20_000;
/** Deferral starts when the rows exceed the rate by this many seconds' worth, and ends when that excess has drained. */
const BURST_SECONDS = 10;

export class Backlog {
  readonly #lazyRate: number;
  readonly #clock: Clock;
  /** By shard and conversation, oldest first. */
  readonly #shards = new Map<number, Map<string, BacklogEntry>>();
  #excessRows = 0;
  #measuredMs: number;
  #isLazy = false;

  /** Entries wait while more than `lazyRate` rows arrive per second. */
  constructor(lazyRate: number, clock: Clock) {
    this.#lazyRate = lazyRate;
    this.#clock = clock;
    this.#measuredMs = clock.monotonicMs();
  }

  get isLazy(): boolean {
    return this.#isLazy;
  }

  get size(): number {
    return [...this.#shards.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** Infinity if the backlog is empty. */
  get completeTimeMs(): number {
    return Math.min(
      ...[...this.#shards.values()].map(([oldest]) => oldest?.[1].completeTimeMs ?? Infinity),
    );
  }

  /** Returns the journal position before all of the shard's entries, or undefined if it has none. */
  getSince(shard: number): number | undefined {
    let lowest: number | undefined;
    for (const { since } of this.#shards.get(shard)?.values() ?? [])
      lowest = Math.min(since, lowest ?? since);
    return lowest;
  }

  /** Returns false if the conversation is not waiting. */
  update({ shard, epoch, since }: Source, conversation: Uint8Array, head: number): boolean {
    const entry = this.#shards.get(shard)?.get(encodeUuid(conversation));
    if (entry?.epoch !== epoch) return false;
    this.#excessRows += head - entry.head;
    entry.head = head;
    entry.since = Math.min(entry.since, since);
    return true;
  }

  /** The conversation is indexed up to row `through`. */
  add(
    { shard, epoch, since }: Source,
    conversation: Uint8Array,
    {
      through,
      head,
      completeTimeMs,
    }: Readonly<Record<'through' | 'head' | 'completeTimeMs', number>>,
  ): void {
    const entries = this.#shards.get(shard) ?? new Map<string, BacklogEntry>();
    this.#shards.set(shard, entries);
    // IDs are hashes, so any byte is evenly distributed.
    const share = 0.5 + (conversation[10] ?? 0) / 512;
    entries.set(encodeUuid(conversation), {
      ...{ shard, epoch, since, head, completeTimeMs },
      conversation: Uint8Array.from(conversation),
      dueMs: this.#clock.monotonicMs() + share * DEFER_MS_MAX,
      dueHead: through + share * BATCH_ROWS_MAX,
    });
    this.#excessRows += head - through;
  }

  remove({ shard, conversation }: Pick<BacklogEntry, 'shard' | 'conversation'>): void {
    this.#shards.get(shard)?.delete(encodeUuid(conversation));
  }

  /** Drops the entries that now belong to another worker or to a new shard. The saved positions cover them. */
  retain(shards: readonly number[], shardCount: number): void {
    const owned = new Set(shards);
    for (const [shard, entries] of this.#shards) {
      if (!owned.has(shard)) this.#shards.delete(shard);
      for (const [id, { conversation }] of entries)
        if (getSlot(conversation) % shardCount !== shard) entries.delete(id);
    }
  }

  /** Updates `isLazy` from the rows that have arrived since the previous call. */
  measureLoad(): void {
    const nowMs = this.#clock.monotonicMs();
    const burst = this.#lazyRate * BURST_SECONDS;
    const excess = this.#excessRows - (this.#lazyRate * (nowMs - this.#measuredMs)) / 1000;
    this.#isLazy = excess >= burst || (this.#isLazy && excess > 0);
    this.#excessRows = Math.min(burst, Math.max(0, excess));
    this.#measuredMs = nowMs;
  }

  /** Returns the entries of these shards that must be indexed now. They stay in the backlog until they are removed. */
  listDue(shards: readonly Source[]): readonly BacklogEntry[] {
    const nowMs = this.#clock.monotonicMs();
    const waitingShare = this.#isLazy ? ENTRIES_MAX / this.size : 0;
    return shards.flatMap(({ shard, epoch }) =>
      [...(this.#shards.get(shard)?.values() ?? [])]
        .filter(
          ({ dueMs, dueHead, head }, i, { length }) =>
            dueMs <= nowMs || head >= dueHead || length - i > length * waitingShare,
        )
        .map((entry) => ({ ...entry, epoch })),
    );
  }
}
