/** Maps a slot to its shard: slot mod shards. The number of shards is fixed when the cluster is created. */
import { SLOT_COUNT, getSlot } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';

export const SHARDS_MAX = 256;

export class ShardMap {
  readonly shards: number;

  constructor(shards: number) {
    invariant(
      Number.isInteger(shards) && shards >= 1 && shards <= SHARDS_MAX,
      'placement.shard-count',
      { shards },
    );
    invariant(SLOT_COUNT % shards === 0, 'placement.shards-divide-slots', { shards });
    this.shards = shards;
  }

  /** Returns the shard for a conversation's or user's raw ID. */
  getShard(raw: Uint8Array): number {
    return getSlot(raw) % this.shards;
  }

  getSlotShard(slot: number): number {
    invariant(slot >= 0 && slot < SLOT_COUNT, 'placement.slot-in-range', { slot });
    return slot % this.shards;
  }
}
