/** A store's report on its replicas, used by operator commands and metrics. */
import type { EngineState } from '../log/engine-shard-log.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { isSplitPending } from '../split/split-progress.ts';

export interface FollowerReport {
  readonly replica: number;
  /** The number of entries that the follower is missing. */
  readonly behind: number;
  /** True if the follower is responding and is being sent entries rather than state. */
  readonly isHealthy: boolean;
  /** True until the follower votes in every active configuration. */
  readonly isLearner?: boolean;
}

export interface ShardReport {
  readonly shard: number;
  readonly isLeading: boolean;
  /** The current leader according to this store, or 0 if there is none. */
  readonly leader: number;
  /** True if the shard hit a fault and has stopped. */
  readonly hasFailed: boolean;
  /** True if the shard is assigned only to other nodes. */
  readonly isAbsent: boolean;
  /** True while this replica has no usable state. */
  readonly isPassive?: boolean;
  /** The era of the locally committed log. In even eras the log is stored on the replicas, and in odd eras it is stored on an engine. */
  readonly era: number;
  readonly engineState: EngineState;
  /**
   * True if this store is the shard's leader, the log is stored on an engine, and the shard has a snapshot from the
   * current era.
   */
  readonly hasSnapshot: boolean;
  /** True until this replica has finished its part of a split. */
  readonly isSplitting?: boolean;
  /** The number of quarantined conversations and accounts. 0 unless this store leads the shard. */
  readonly quarantined?: number;
  /** All other members. Empty unless this store leads the shard. */
  readonly followers: readonly FollowerReport[];
}

export interface StoreReport {
  readonly shards: readonly ShardReport[];
  /** The number of shards still waiting for state from another store. */
  readonly lacking: number;
  /** How long it has been since any part of the missing state arrived, or 0 if nothing is missing. */
  readonly silentMs: number;
  /** The number of shards led by this store whose snapshots are out of date. */
  readonly snapshotsFailing?: number;
}

export function buildShardReports(
  units: readonly ShardUnit[],
  isAbsent: (shard: number) => boolean,
  hasSnapshot: (unit: ShardUnit) => boolean,
  scope?: 'held',
): readonly ShardReport[] {
  const held = scope === 'held' ? units.filter((_, shard) => !isAbsent(shard)) : [];
  return (held.length > 0 ? held : units).map((unit) => {
    const { shard, log } = unit;
    const { followers, last, configuration } = log.status;
    const { voters, outgoing } = configuration;
    return {
      shard: shard.shard,
      isLeading: shard.isLeading,
      leader: log.leader,
      isAbsent: isAbsent(shard.shard),
      hasFailed: shard.hasFailed,
      quarantined: shard.isLeading ? unit.quarantine.size : 0,
      isSplitting: isSplitPending(unit, units),
      isPassive: log.isPassive,
      era: log.keeper.era,
      engineState: log.engineState,
      hasSnapshot: hasSnapshot(unit),
      followers: followers.map(({ id, match, isActive, state }) => ({
        replica: id,
        behind: Math.max(0, last - match),
        isHealthy: isActive && state === 'replicate',
        isLearner: !voters.includes(id) || (outgoing.length > 0 && !outgoing.includes(id)),
      })),
    };
  });
}
