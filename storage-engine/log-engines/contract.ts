/**
 * The interface to an external engine that stores the shards' logs. The engine only orders opaque records and makes
 * them durable. Readers use the records to determine which node owns a shard and which records are valid.
 *
 * Callers must expect that an engine may store a record twice, store a record whose `append` was rejected, interleave
 * records from several writers, and make a record visible to readers some time after acknowledging it.
 */

export interface ShardRecord {
  readonly shard: number;
  /** At most `RECORD_BYTES_MAX` bytes, and encrypted so that the engine never sees user content. */
  readonly bytes: Uint8Array;
}

export interface StoredRecord extends ShardRecord {
  /** Positive and increasing within a shard. Gaps are allowed. */
  readonly position: number;
}

/** Stays below a Kafka broker's default size limit. */
export const RECORD_BYTES_MAX: number = 900 * 1024;

/** The durability guarantee for acknowledged records, given the engine's configuration. */
export interface Durability {
  /** A description for the startup log, such as "synced on the primary and on 1 standby". */
  readonly promise: string;
  /** Ways in which an acknowledged record can be lost, each with the setting that fixes it. */
  readonly warnings: readonly string[];
}

/** `first` > `last` means that the log is empty. If the log has never been written to, `first` is 1 and `last` is 0. */
export interface LogBounds {
  /** Records below this position have been trimmed. */
  readonly first: number;
  /**
   * Greater than or equal to the position of every record acknowledged before this call, regardless of which writer
   * appended it.
   */
  readonly last: number;
}

export interface FeedListener {
  /** Delivers each record once, in order within its shard, and only after the record meets the `Durability` guarantee. */
  readonly onRecords: (records: readonly StoredRecord[]) => void;
  /** Called when records that this feed has not delivered yet were trimmed. The feed stops delivering that shard. */
  readonly trimmed: (shard: number) => void;
  /**
   * Called with the cause when the engine cannot be read, and with undefined when it recovers. The feed retries
   * automatically.
   */
  readonly onError: (cause: unknown) => void;
}

/** These methods never call the listener synchronously. */
export interface Feed {
  /** Delivers the shard's records after the given position, replacing any pending deliveries for that shard. */
  follow(shard: number, after: number): void;
  /** Stops delivering the shard's records until `follow` is called again. This limits the backlog of a slow reader. */
  unfollow(shard: number): void;
  close(): Promise<void>;
}

/** Every call has a deadline and rejects with a ParleyError on failure. The client reconnects automatically after an outage. */
export interface LogEngine {
  /** Creates any missing logs. Rejects logs that belong to another cluster or have a different shard count. */
  open(logs: { readonly cluster: string; readonly shards: number }): Promise<Durability>;
  /**
   * Resolves with each record's position once all are durable. After a rejection, any of the records may still appear
   * in the log, now or later. Calls may overlap. Order is guaranteed only among the records of one shard within one
   * call.
   */
  append(records: readonly ShardRecord[]): Promise<readonly number[]>;
  createFeed(listener: FeedListener): Feed;
  /** Returns the bounds of each shard, indexed by shard number. */
  getBounds(): Promise<readonly LogBounds[]>;
  /** Allows records up to and including `through` to be removed. */
  trim(shard: number, through: number): Promise<void>;
  close(): Promise<void>;
}

/** Encrypts records to hide their contents from the engine and its operators. */
export interface RecordCipher {
  /** Encryption adds less than 1 KiB of overhead. */
  readonly seal: (shard: number, bytes: Uint8Array) => Uint8Array;
  /** Returns undefined if the record is corrupt or belongs to another key file, cluster or shard. */
  readonly open: (shard: number, bytes: Uint8Array) => Uint8Array | undefined;
}
