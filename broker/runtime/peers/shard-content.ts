/** All of one shard's data in the state store, except the shard's own metadata. */
import { SLOT_COUNT } from '../../../core/ids.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import {
  PREFIX,
  accessRange,
  blockRange,
  bucketSlotRange,
  dueRange,
  journalRange,
  keyAfter,
  prefixRange,
  readBlockKey,
  slotRange,
  type KeyRange,
} from '../../../storage-engine/keys.ts';

/** The number of entries to read at a time. A single block can be several megabytes. */
const ENTRIES_AT_ONCE = 64;

/** The state store, or a view of it. */
type ReadableState = Pick<StateStore, 'range'>;

export interface ShardPartition {
  readonly shard: number;
  readonly shards: number;
}

export async function* scanRanges(
  state: ReadableState,
  partition: ShardPartition,
): AsyncGenerator<KeyRange> {
  yield { ...journalRange(partition.shard), lt: accessRange(partition.shard).lt };
  yield dueRange(partition.shard);
  const { account, change, erased, header, unreadThread } = PREFIX;
  for (const prefix of [account, change, erased, header, unreadThread])
    yield* scanSlots(state, partition, (slot) => slotRange(prefix, slot));
  for (const prefix of [PREFIX.block, PREFIX.overlay])
    for await (const bucket of scanBuckets(state, prefix))
      yield* scanSlots(state, partition, (slot) => bucketSlotRange(prefix, bucket, slot));
}

/** Yields the key range of each non-empty slot in the shard, starting at `first`. On a small server, most slots are empty. */
export async function* scanSlots(
  state: ReadableState,
  { shard, shards }: ShardPartition,
  rangeOf: (slot: number) => KeyRange,
  first: number = shard,
): AsyncGenerator<KeyRange> {
  const { lt } = rangeOf(SLOT_COUNT - 1);
  for (let slot = first; slot < SLOT_COUNT;) {
    const { gte } = rangeOf(slot);
    const [entry] = await state.range({ gte, lt, limit: 1 });
    if (entry === undefined) return;
    // The shortest key in a range ends with the slot number.
    const at = gte.length - 2;
    const found = ((entry.key[at] ?? 0) << 8) | (entry.key[at + 1] ?? 0);
    const skipped = Math.ceil((found - slot) / shards);
    slot += skipped * shards;
    if (slot !== found) continue;
    yield rangeOf(slot);
    slot += shards;
  }
}

/** Yields the shard's conversations that have stored rows in this bucket or an older one. May yield duplicates. */
export async function* scanConversations(
  state: ReadableState,
  partition: ShardPartition,
  bucketMax: number,
): AsyncGenerator<Uint8Array> {
  for await (const { key } of scanFirstBlocks(state, partition, bucketMax))
    yield readBlockKey(key).conversation.slice();
}

/** Yields each conversation's first block or stub in every bucket up to `bucketMax`. */
export async function* scanFirstBlocks(
  state: ReadableState,
  partition: ShardPartition,
  bucketMax: number,
): AsyncGenerator<StateEntry> {
  for await (const bucket of scanBuckets(state, PREFIX.block)) {
    if (bucket > bucketMax) return;
    const slots = scanSlots(state, partition, (slot) =>
      bucketSlotRange(PREFIX.block, bucket, slot),
    );
    for await (const { gte, lt } of slots)
      for (let from = gte; ;) {
        const [block] = await state.range({ gte: from, lt, limit: 1 });
        if (block === undefined) break;
        yield block;
        from = blockRange(bucket, readBlockKey(block.key).conversation).lt;
      }
  }
}

/** Yields the entries in batches that fit in memory. */
export async function* scanEntries(
  state: ReadableState,
  partition: ShardPartition,
): AsyncGenerator<readonly StateEntry[]> {
  for await (const { gte, lt } of scanRanges(state, partition)) {
    let from = gte;
    for (;;) {
      const entries = await state.range({ gte: from, lt, limit: ENTRIES_AT_ONCE });
      if (entries.length > 0) yield entries;
      if (entries.length < ENTRIES_AT_ONCE) break;
      from = keyAfter(entries.at(-1)?.key ?? lt);
    }
  }
}

/** Yields every bucket that contains data for at least one shard. */
async function* scanBuckets(state: ReadableState, prefix: number): AsyncGenerator<number> {
  const { gte, lt } = prefixRange(Uint8Array.of(prefix));
  for (let from = gte; ;) {
    const [first] = await state.range({ gte: from, lt, limit: 1 });
    if (first === undefined) return;
    const bucket = ((first.key[1] ?? 0) << 8) | (first.key[2] ?? 0);
    yield bucket;
    from = prefixRange(first.key.subarray(0, 3)).lt;
  }
}
