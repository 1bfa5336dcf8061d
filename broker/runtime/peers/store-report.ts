/** What a store can say of its replicas, for the operator's commands and metrics. */
import type { EngineState } from '../log/engine-shard-log.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';

export interface FollowerReport {
  readonly replica: number;
  /** Entries that it lacks. */
  readonly behind: number;
  /** It answers, and is sent entries, not state. */
  readonly isWell: boolean;
}

export interface ShardReport {
  readonly shard: number;
  readonly isLeading: boolean;
  /** Whom this store takes for the leader; 0 = nobody. */
  readonly leader: number;
  /** It met a fault and stands still. */
  readonly hasFailed: boolean;
  /** The shard has its places on other nodes. */
  readonly isAbsent: boolean;
  /** Of its log, as far as that is committed here: even = with its replicas, odd = on an engine. */
  readonly era: number;
  readonly engineState: EngineState;
  /** It is led here, on an engine, and has a snapshot of this era. */
  readonly hasSnapshot: boolean;
  /** All other members; empty unless the shard is led here. */
  readonly followers: readonly FollowerReport[];
}

export interface StoreReport {
  readonly shards: readonly ShardReport[];
  /** Shards whose state has yet to come from another store. */
  readonly lacking: number;
  /** How long nothing of it has come. 0 = nothing is lacking. */
  readonly silentMs: number;
  /** Shards led here whose snapshots are not kept up. */
  readonly snapshotsFailing?: number;
}

export function shardReports(
  units: readonly ShardUnit[],
  isAbsent: (shard: number) => boolean,
  hasSnapshot: (unit: ShardUnit) => boolean,
): readonly ShardReport[] {
  return units.map((unit) => {
    const { shard, log } = unit;
    const { followers, last } = log.status;
    return {
      shard: shard.shard,
      isLeading: shard.isLeading,
      leader: log.leader,
      isAbsent: isAbsent(shard.shard),
      hasFailed: shard.hasFailed,
      era: log.keeper.era,
      engineState: log.engineState,
      hasSnapshot: hasSnapshot(unit),
      followers: followers.map(({ id, match, isActive, state }) => ({
        replica: id,
        behind: Math.max(0, last - match),
        isWell: isActive && state === 'replicate',
      })),
    };
  });
}
