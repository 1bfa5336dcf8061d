/**
 * Snapshots of shards whose logs are stored on an engine. A snapshot contains all of a shard's data in the state store
 * after one flush. Together with the records that follow it, it can rebuild the shard on an empty node.
 */
import type { EntryId } from '../../consensus/contract.ts';
import type { LogBackend } from '../../consensus/message.ts';

/** A directory or bucket that all nodes can access. Names are relative paths separated by `/`. */
export interface SnapshotFiles {
  /** A human-readable label. Does not contain secrets. */
  readonly label: string;
  /** Returns undefined if the file does not exist. */
  read(name: string): Promise<Uint8Array | undefined>;
  /** Writes the file atomically. The write is not guaranteed to be durable until `settle` completes. */
  write(name: string, bytes: Uint8Array): Promise<void>;
  settle(): Promise<void>;
  /** Removing a missing file is not an error. */
  remove(name: string): Promise<void>;
  /** Lists files in any order, including partially written files, whose names have an extra suffix. */
  list(folder: string): AsyncIterable<{ readonly name: string }>;
}

export interface SnapshotCipher {
  readonly wrap: (bytes: Uint8Array) => Uint8Array;
  /** Throws if the encrypted data was modified in any way. */
  readonly unwrap: (bytes: Uint8Array) => Uint8Array;
}

export interface SnapshotLimits {
  /** A new snapshot is written once the shard's log has grown by this many bytes and by at least half the size of the last snapshot. */
  readonly bytesMin: number;
  /**
   * A new snapshot is also written once the last one reaches this age and the shard has changed, because the old
   * snapshot and the log still contain erased text.
   */
  readonly ageMs: number;
  /** How long to retain superseded data, for the benefit of replicas that are slightly behind or still reading it. */
  readonly keptMs: number;
  /** How often a store checks for pending snapshot work. */
  readonly lookMs: number;
  readonly partBytes: number;
}

export const SNAPSHOT_LIMITS: SnapshotLimits = {
  bytesMin: 16 * 1024 * 1024,
  ageMs: 12 * 3_600_000,
  keptMs: 60_000,
  lookMs: 1000,
  partBytes: 2 * 1024 * 1024,
};

export interface SnapshotOptions extends SnapshotLimits {
  readonly files: SnapshotFiles;
  readonly seal: SnapshotCipher;
  /** Whether the stored snapshots belong to this cluster in its current epoch. */
  readonly isOwned: () => Promise<boolean>;
  /** Called before the first snapshot is written. Rejects if the existing snapshots belong to another cluster. */
  readonly claimOwnership: () => Promise<void>;
}

/** A snapshot whose parts have all been written. */
export interface Snapshot {
  readonly shard: number;
  /** Newer snapshots sort after the snapshots that they replace. */
  readonly name: string;
  /** The last entry in the snapshot, and its stored metadata (flush/shard-meta.ts). */
  readonly at: EntryId;
  readonly applied: Uint8Array;
  /** Identifies the engine and the position of the last engine record included in the snapshot. */
  readonly keeper: LogBackend;
  /** The time according to the writer's clock. */
  readonly timeMs: number;
  readonly parts: number;
  readonly bytes: number;
}
