import { BYTE_SHARDS_MAX, NARROW_SHARDS_MAX } from '../../../core/shard-count.ts';
import { FEATURE_LEVEL } from '../../conversation/features.ts';

/** Returns the feature level that every node needs before a split into this many shards. */
export function getSplitLevel(shards: number): number {
  if (shards > NARROW_SHARDS_MAX) return FEATURE_LEVEL.wideClusters;
  return shards > BYTE_SHARDS_MAX ? FEATURE_LEVEL.manyShards : FEATURE_LEVEL.hardening;
}
