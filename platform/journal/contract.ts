/**
 * Interfaces for external consumers that follow the broker. A consumer is notified of the conversations that changed in
 * each shard, and a per-shard position records its progress. Positions are stored in a database alongside the
 * consumer's output, and only the worker that holds a shard can advance that shard's position.
 */
import type { Plain } from '../../proto/codec.ts';
import type { JournalAnswer, StoredAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';

/** Each call rejects with a ParleyError while the shard has no leader. */
export interface Journal {
  readChanges(shard: number, after: number): Promise<Plain<JournalAnswer>>;
  stored(shard: number, after: Uint8Array): Promise<Plain<StoredAnswer>>;
  /**
   * Calls `heard` shortly after any shard may have changed, until the returned function is called. These notifications
   * are only hints and may be lost. Without this method, changes are only detected by polling.
   */
  listen?(onChange: () => void): () => void;
}

export interface ShardPosition {
  readonly shard: number;
  readonly epoch: number;
  /** Once the initial scan is complete, all of the shard's changes at or below this index have been processed. */
  readonly position: number;
  /** The last conversation reached by the initial full scan, or undefined if the scan has not started. */
  readonly walked: string | undefined;
  readonly isWhole: boolean;
  /** Set by `acquire` if the database lost a later position, and with it the consumer's results. */
  readonly isRewound?: boolean;
}

/** One consumer's positions, which may be divided among several workers. */
export interface PositionStore {
  /** Creates anything that does not exist yet. Safe to call from several workers at once. */
  prepare(): Promise<void>;
  /**
   * Acquires, renews and releases shards. Must be called again within LEASE_MS. Returns the position of each shard that
   * this worker holds, or just the shard number if the consumer has not started on that shard.
   */
  acquire(): Promise<readonly (ShardPosition | number)[]>;
  /**
   * A cheaper alternative to `acquire`. If it returns true, this worker still holds exactly its share and no position
   * was reset, so `acquire` can be skipped.
   */
  renewIfSettled?(): Promise<boolean>;
  /** True if the last `renewIfSettled` found no other worker. */
  isAlone?(): boolean;
  /** The interval at which the current leases must be renewed, if it can exceed RENEW_MS. */
  getRenewMs?(): number;
  /** Rejects with LeaseLostError, and saves nothing, if another worker now holds one of the shards. */
  save(positions: readonly ShardPosition[]): Promise<void>;
  /** Renews this worker's leases while it is busy. */
  renew?(): Promise<void>;
  /** Releases the shards, so that other workers do not have to wait for the lease to expire. */
  release(): Promise<void>;
}

/** The changes in a shard between two positions. */
export interface ShardChanges {
  readonly shard: number;
  readonly epoch: number;
  readonly since: number;
  /** Raw IDs, without duplicates. */
  readonly conversations: readonly Uint8Array[];
  /** For each conversation, in the same order, the first row that may have been added, or 0 if no rows were added. */
  readonly firstRows: readonly number[];
  /** For each conversation, its newest and its oldest row, if the journal reports them. */
  readonly heads?: readonly number[];
  readonly firstKept?: readonly number[];
}

/** The cause for each shard that failed. */
export type ShardFailures = ReadonlyMap<number, string>;

export interface Consumer {
  /**
   * With `all`, the consumer starts from all stored data, and starts over if the journal has been trimmed past its
   * position. With `new`, it starts from new changes and skips any that were trimmed from the journal.
   */
  readonly begins: 'all' | 'new';
  /**
   * Only applies to `new`. The first time the consumer runs on a shard, it also receives the existing changes if they
   * fit in one journal page. This is needed because a new server accepts messages before its consumers have a position.
   */
  readonly replaysShortJournal?: boolean;
  /** True if processing a change twice has no effect. Positions are then saved with each lease renewal instead of each round. */
  readonly isIdempotent?: boolean;
  /**
   * Processes the changes from several shards. Each change is delivered at least once. Returns the shards that could
   * not be fully processed, so that their changes are redelivered. If the promise rejects, all shards are treated as
   * failed. After an unexpected error, each of them is retried in a separate call.
   */
  process(changes: readonly ShardChanges[]): Promise<ShardFailures>;
  /**
   * Returns the lowest `since` of the shard's changes that the consumer has accepted but deferred, if there are any. The
   * saved position does not pass it, and `process` receives the shard in every round.
   */
  getDeferredSince?(shard: number): number | undefined;
  /** Called with all shards that this worker holds, before the first round and whenever they may have changed. */
  onAcquire?(shards: readonly number[]): void;
  /**
   * Called at the end of a round. `isComplete` means that everything committed before `beganMs` has been processed.
   * Returns how long to wait before polling again.
   */
  onRoundEnd(isComplete: boolean, beganMs: number): Promise<number>;
  /**
   * Called when the shard's epoch differs from the epoch of the saved position, which means that data derived from the
   * shard may no longer be in the log.
   */
  onEpochChange(shard: number): Promise<void>;
  /** Only applies to `new`. Called before the position moves past changes that were trimmed from the journal. */
  onChangesSkipped?(): Promise<void>;
}

/** Another worker takes over a dead worker's shards within LEASE_MS + RENEW_MS. Both are longer in a large cluster. */
export const LEASE_MS = 7000;
export const RENEW_MS = 2000;
