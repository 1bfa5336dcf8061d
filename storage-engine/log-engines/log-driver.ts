/**
 * The engine-specific operations that a driver implements for an external log engine. `RemoteLogEngine` builds a
 * LogEngine on top of them.
 */
import type { Durability, LogBounds, ShardRecord, StoredRecord } from './contract.ts';
import type { LogIdentity } from './engine-errors.ts';

export interface ReadCursor {
  readonly shard: number;
  readonly after: number;
}

export interface ReadResult {
  /** The next records of each shard, in order and without gaps. They have the same durability as acknowledged records. */
  readonly records: readonly StoredRecord[];
  /** Shards whose next record has been trimmed. */
  readonly trimmed: readonly number[];
}

/** Every call has a deadline and rejects with a ParleyError on failure. */
export interface LogDriver {
  open(logs: LogIdentity): Promise<Durability>;
  /** Only one call may be in flight at a time. Resolves with the position of each record. */
  write(records: readonly ShardRecord[]): Promise<readonly number[]>;
  /** Does not wait for new records to arrive. */
  read(from: readonly ReadCursor[]): Promise<ReadResult>;
  bounds(): Promise<readonly LogBounds[]>;
  trim(shard: number, through: number): Promise<void>;
  /** Aborts in-flight calls. */
  close(): Promise<void>;
}

/** Each lane has its own connection, so a long read or trim never blocks an append. */
export type Lane = 'write' | 'read' | 'bounds' | 'upkeep';
