/**
 * Snapshots of shards whose logs lie on an engine. A snapshot is all that the state store held of a shard after one
 * flush. With the records behind it, it makes the shard anew on a node that has nothing.
 */
import type { LogPlace } from '../../consensus/contract.ts';
import type { Keeper } from '../../consensus/message.ts';

/** A directory or a bucket that all nodes reach. Names are relative paths with `/`. */
export interface SnapshotFiles {
  /** For people; holds no secret. */
  readonly label: string;
  /** Undefined = there is none. */
  read(name: string): Promise<Uint8Array | undefined>;
  /** The file is there whole or not at all. Durable after `settle`. */
  write(name: string, bytes: Uint8Array): Promise<void>;
  settle(): Promise<void>;
  /** A missing one is no error. */
  remove(name: string): Promise<void>;
  /** In any order, also what is half written: that has more behind its name. */
  list(folder: string): AsyncIterable<{ readonly name: string }>;
}

export interface SnapshotSeal {
  readonly wrap: (bytes: Uint8Array) => Uint8Array;
  /** Throws unless every bit is as it was sealed. */
  readonly unwrap: (bytes: Uint8Array) => Uint8Array;
}

export interface SnapshotLimits {
  /** A shard gets a new one when so much log has gathered, and at least half of what the last one holds. */
  readonly bytesMin: number;
  /** Or when the last one is so old, and anything happened since: erased text lies in it and in the log. */
  readonly ageMs: number;
  /** What a new one replaces stays so long, for replicas that are a little behind or just read it. */
  readonly keptMs: number;
  /** How often a store asks itself what is due. */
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
  readonly seal: SnapshotSeal;
  /** Whether the snapshots there are those of this cluster in its present epoch. */
  readonly areOurs: () => Promise<boolean>;
  /** Before the first is written. Rejects if they are those of another. */
  readonly makeOurs: () => Promise<void>;
}

/** A snapshot all of whose parts were written. */
export interface Snapshot {
  readonly shard: number;
  /** Sorts as snapshots replace each other. */
  readonly name: string;
  /** The last entry in it, and what is stored of that (flush/shard-meta.ts). */
  readonly at: LogPlace;
  readonly applied: Uint8Array;
  /** The engine, and the position through which its records are in the snapshot. */
  readonly keeper: Keeper;
  /** By the clock of its writer. */
  readonly timeMs: number;
  readonly parts: number;
  readonly bytes: number;
}
