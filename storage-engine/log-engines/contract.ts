/**
 * An engine that somebody else runs, as the keeper of the shards' logs. It orders opaque records and makes them
 * durable, no more: who owns a shard, and which records count, the readers work out from the records.
 *
 * What an engine may do, and callers therefore expect: store a record twice, store one whose `append` was
 * rejected, mix the records of several writers, and show readers a record some time after it was acknowledged.
 */

export interface ShardRecord {
  readonly shard: number;
  /** At most `RECORD_BYTES_MAX`, and sealed: an engine never sees what people wrote. */
  readonly bytes: Uint8Array;
}

export interface StoredRecord extends ShardRecord {
  /** Above 0, and rising within a shard; numbers may be skipped. */
  readonly position: number;
}

/** Below what a Kafka broker takes by default. */
export const RECORD_BYTES_MAX: number = 900 * 1024;

/** What this engine, as it is set up, has done with a record when it acknowledges it. */
export interface Durability {
  /** For the log of the start, such as "synced on the primary and on 1 standby". */
  readonly promise: string;
  /** By what an acknowledged record can be lost, each with the setting that mends it. */
  readonly warnings: readonly string[];
}

/** `first` > `last` = no record is kept. A log that never had one has `first` 1 and `last` 0. */
export interface LogBounds {
  /** Records below it were trimmed. */
  readonly first: number;
  /** At or above every record that anybody had been acknowledged when the question was asked. */
  readonly last: number;
}

export interface FeedListener {
  /** In order within each shard, each record once, and only records that are as durable as `Durability` says. */
  readonly records: (records: readonly StoredRecord[]) => void;
  /** Records that this feed has yet to show were trimmed. It shows nothing more of the shard. */
  readonly trimmed: (shard: number) => void;
  /** The engine cannot be read; undefined = it can again. The feed goes on trying by itself. */
  readonly troubled: (cause: unknown) => void;
}

/** The listener is never called from inside one of these calls. */
export interface Feed {
  /** Shows the shard's records above the position, in place of whatever was to come of it. */
  follow(shard: number, after: number): void;
  /** Shows nothing more of the shard until it is followed again: a reader that is behind stays bounded so. */
  leave(shard: number): void;
  close(): Promise<void>;
}

/** Every call has a deadline, rejects with a ParleyError, and finds the engine again after it was away. */
export interface LogEngine {
  /** Makes the logs where they are missing. Refuses logs of another cluster or another number of shards. */
  open(logs: { readonly cluster: string; readonly shards: number }): Promise<Durability>;
  /**
   * Resolves with the position of each record once all are durable. After a rejection any of them may stand in
   * the log, now or later. Calls may overlap; order holds only among the records of one shard in one call.
   */
  append(records: readonly ShardRecord[]): Promise<readonly number[]>;
  feed(listener: FeedListener): Feed;
  /** Of each shard, by its number. */
  bounds(): Promise<readonly LogBounds[]>;
  /** Records up to and including the position may go. */
  trim(shard: number, through: number): Promise<void>;
  close(): Promise<void>;
}

/** Keeps what records say from the engine and those who run it. */
export interface RecordSeal {
  /** Adds less than 1 KiB. */
  readonly seal: (shard: number, bytes: Uint8Array) => Uint8Array;
  /** Undefined = damaged, or of another key file, cluster or shard. */
  readonly open: (shard: number, bytes: Uint8Array) => Uint8Array | undefined;
}
