/** What differs between the engines that others run: single requests. `RemoteLogEngine` makes a LogEngine of them. */
import type { Durability, LogBounds, ShardRecord, StoredRecord } from './contract.ts';
import type { Logs } from './engine-errors.ts';

export interface ReadFrom {
  readonly shard: number;
  readonly after: number;
}

export interface ReadRecords {
  /** Of each shard the next ones, in order and without a hole, and as durable as acknowledged ones. */
  readonly records: readonly StoredRecord[];
  /** Shards whose next record is gone. */
  readonly trimmed: readonly number[];
}

/** Every call ends within a deadline and rejects with a ParleyError. */
export interface LogDriver {
  open(logs: Logs): Promise<Durability>;
  /** One call at a time. Resolves with the position of each record. */
  write(records: readonly ShardRecord[]): Promise<readonly number[]>;
  /** Does not wait for records. */
  read(from: readonly ReadFrom[]): Promise<ReadRecords>;
  bounds(): Promise<readonly LogBounds[]>;
  trim(shard: number, through: number): Promise<void>;
  /** Ends the calls that are under way. */
  close(): Promise<void>;
}

/** A connection each: a long read or trim never stands before an append. */
export type Lane = 'write' | 'read' | 'bounds' | 'upkeep';
