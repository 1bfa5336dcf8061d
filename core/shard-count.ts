/** The shard count doubles with each split: shard s of n hands half of its slots to shard s + n, which continues its log indexes. */
import { splitIntoChunks } from './collections/chunks.ts';

/** One shard per slot. */
export const SHARDS_MAX = 4096;
/** Above this count, cluster maps and cursors are stored in a compact form. */
export const NARROW_SHARDS_MAX = 1024;
/** Up to this count, shard numbers are encoded in one byte. */
export const BYTE_SHARDS_MAX = 256;

/** A fixed number of partitions, or a function that returns the cluster's current shard count. */
export type ShardCount = number | (() => number);

export function countShards(shards: ShardCount): number {
  return typeof shards === 'number' ? shards : shards();
}

/**
 * Converts per-shard progress that was recorded under another shard count. A new shard takes its parent's index. In the
 * other direction, a parent takes the lowest index of its parts. A missing index counts as 0.
 */
export function resizeIndexes(
  indexes: ArrayLike<number>,
  { from, to }: { readonly from: number; readonly to: number },
): number[] {
  return Array.from({ length: to }, (_, shard) => {
    let lowest = indexes[shard % from] ?? 0;
    for (let part = shard + to; part < from; part += to)
      lowest = Math.min(lowest, indexes[part] ?? 0);
    return lowest;
  });
}

/** Encodes each number as a u8, or as a u16 if the cluster has more than 256 shards. */
export function encodeShardList(shards: readonly number[], shardCount: number): Uint8Array {
  if (shardCount <= BYTE_SHARDS_MAX) return Uint8Array.from(shards);
  return Uint8Array.from(shards.flatMap((shard) => [shard & 255, shard >>> 8]));
}

/** `shardCount` is the sender's count. */
export function decodeShardList(bytes: Uint8Array, shardCount: number): number[] {
  if (shardCount <= BYTE_SHARDS_MAX) return [...bytes];
  const length = bytes.length >>> 1;
  return Array.from({ length }, (_, i) => (bytes[2 * i] ?? 0) | ((bytes[2 * i + 1] ?? 0) << 8));
}

const SHARD_BATCHES_MAX = 64;

/** Groups the shards for a scan that queries each group at once, so that more shards add no round trips. */
export function listShardBatches(count: number): number[][] {
  return splitIntoChunks([...Array(count).keys()], Math.ceil(count / SHARD_BATCHES_MAX));
}
