/** The dependencies that a store provides to its snapshot writer and fetcher. */
import type { Clock, Random, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import type { RecordCipher } from '../../../storage-engine/log-engines/contract.ts';
import type { Flusher } from '../flush/flusher.ts';
import type { EngineManager } from '../log/engine-manager.ts';
import type { InboundTransfers } from '../peers/inbound-transfers.ts';
import type { MapReplica } from '../peers/map-replica.ts';
import type { LocalShards } from '../shard/local-shards.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { SnapshotOptions } from './contract.ts';

export interface SnapshotDependencies {
  readonly snapshots: SnapshotOptions;
  readonly units: readonly ShardUnit[];
  readonly local: LocalShards;
  readonly maps: Pick<MapReplica, 'peers'>;
  readonly state: StateStore;
  readonly flusher: Flusher;
  readonly arrivals: InboundTransfers;
  readonly engines: EngineManager;
  readonly recordSeal: RecordCipher;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
  readonly isStopped: () => boolean;
  /** Called when the state store or a flush fails. */
  readonly onFatal: (error: unknown) => void;
}
