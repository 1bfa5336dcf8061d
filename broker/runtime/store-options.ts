/** Parts and bounds of a store. server/ fills them in; none has a default. */
import type { NewChunk } from '../../core/bytes.ts';
import type { Clock, Random, Timers } from '../../core/clock.ts';
import type { Index, ReplicaId, ShardId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import type {
  CommittedLog,
  StateStore,
  Wal,
  WalListener,
  WalRecovery,
} from '../../storage-engine/contract.ts';
import type { AccountMachine } from '../account/contract.ts';
import type { ConversationMachine } from '../conversation/contract.ts';
import type { RenderConversation } from '../fanout/planner.ts';
import type { ShardSettings } from '../placement/shard-settings.ts';
import type { QueryHandler, StoreReads } from './contract.ts';
import type { EngineOptions } from './log/engine-lines.ts';
import type { RaftShardLogOptions } from './log/raft-shard-log.ts';
import type { ShardLog } from './log/shard-log.ts';
import type { PeerLinksOptions } from './peers/peer-links.ts';

export interface StoreLimits {
  readonly shards: number;
  /** Of each shard, where there are as many nodes. */
  readonly replicas: number;
  readonly flushIntervalMs: number;
  readonly flushBytesMax: number;
  /** Conversation state in memory, of all shards together. */
  readonly residentBytesMax: number;
  /** Rows in memory. Those that are not flushed yet stay beyond this bound. */
  readonly hotTailBytesMax: number;
  /** Decoded blocks kept for readers. */
  readonly blockCacheBytesMax: number;
  readonly uncommittedShardBytesMax: number;
  readonly uncommittedStoreBytesMax: number;
  /**
   * What of the flushed log each shard keeps in memory for replicas that are behind: one that lacks more gets
   * it from the disk.
   */
  readonly keptLogBytes: number;
  /** Groups of this size get heads where unfocused. */
  readonly groupHeadsMembersMin: number;
  /** Messages older than this are deleted; 0 = none are. */
  readonly historyMs: number;
  /** Messages that nobody received for so long are deleted; 0 = none are. */
  readonly undeliveredMs: number;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
}

export const KEPT_LOG_BYTES: number = 4 * 1024 * 1024;

/** Raft's timing for replicas in one network: heartbeats every 50 ms, elections after 250 ms or more. */
export const LAN_TICKS = { tickMs: 25, electionTicks: 10, heartbeatTicks: 2 } as const;

/** The disk side of a store, made by server/ (or a test's twins). */
export interface StoreStorage {
  /** Not opened yet. */
  readonly state: StateStore;
  /** Reads the WAL above these durable indexes. The state store is open by then. */
  recover(
    applied: ReadonlyMap<ShardId, Index>,
    /** Shards whose state came from another store. */
    replaced: ReadonlySet<number>,
  ): WalRecovery | Promise<WalRecovery>;
  /** The WAL that goes on where the recovery ended. */
  openWal(recovery: WalRecovery, listener: WalListener): Wal | Promise<Wal>;
  /** The log that is being written, read again from behind these indexes on. */
  openLog(after: ReadonlyMap<number, number>): Promise<CommittedLog>;
}

export interface StoreOptions {
  readonly limits: StoreLimits;
  readonly storage: StoreStorage;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
  /** This store. What it holds of a shard is the replica of this number. */
  readonly replica: ReplicaId;
  /** All stores of the cluster, this one included. */
  readonly nodes: readonly ReplicaId[];
  /** Makes a new Link to the store that holds another replica. It may throw, and is called again. */
  readonly connectPeer: PeerLinksOptions['connect'];
  /**
   * Its shards exist on other stores, and this one is new or lost its disk. It must not vote before it has
   * their state: it may have done so before.
   */
  readonly isJoining: boolean;
  /** What the log of a new shard begins with. No shard that lies here rises above its feature level. */
  readonly settings: ShardSettings;
  /** Absent = no log of this store can be on an engine. */
  readonly engines?: EngineOptions | undefined;
  /** Wraps the log of each shard. The simulator puts faulty logs in its place. */
  readonly shardLog?: (log: ShardLog) => ShardLog;
  /** Makes the chunks that commands are kept in. */
  readonly newChunk: NewChunk;
  readonly machine: () => ConversationMachine;
  readonly accounts: () => AccountMachine;
  readonly render: RenderConversation;
  readonly queries: (reads: StoreReads) => QueryHandler;
  /**
   * State came from other stores: this one has to be stopped, and a new one started on the same storage.
   */
  readonly restart: () => void;
  /** The WAL or the state store has failed: the process must end. Called once. */
  readonly fatal: (error: Error) => void;
}

/** What the logs of all shards of a store have in common. */
export function logSettings({
  limits,
  random,
  replica,
}: StoreOptions): Pick<
  RaftShardLogOptions,
  'id' | 'random' | 'electionTicks' | 'heartbeatTicks' | 'uncommittedBytesMax' | 'keptBytes'
> {
  return {
    id: replica,
    random: () => random.unit(),
    electionTicks: limits.electionTicks,
    heartbeatTicks: limits.heartbeatTicks,
    uncommittedBytesMax: limits.uncommittedShardBytesMax,
    keptBytes: limits.keptLogBytes,
  };
}
