/**
 * Stores holds, which identify the users and conversations whose data must never be permanently erased. Also tracks
 * which holds each shard's log has received.
 */

export interface HoldRow {
  /** The ID of a user or a conversation. */
  readonly heldId: string;
  readonly reason: string;
  /** The operator's name. */
  readonly addedBy: string;
  readonly addTimeMs: number;
}

/** The current state of the log. */
export interface LogState {
  readonly shards: number;
  /** A log that starts a new epoch may have lost the holds that it received in the previous one. */
  readonly epoch: number;
}

/** The holds that the shards should have. */
export interface HeldIds {
  /** Concatenated raw IDs, in sorted order. */
  readonly held: Uint8Array;
  /** The shards whose most recently received list is different, or was received in an older epoch. */
  readonly behind: readonly number[];
}

export interface HoldStore {
  /** Returns false if the hold already exists. */
  addHold(row: HoldRow): Promise<boolean>;
  removeHold(heldId: string): Promise<HoldRow | undefined>;
  /** Oldest first. */
  listHolds(): Promise<readonly HoldRow[]>;
  getHeldIds(log: LogState): Promise<HeldIds>;
  /**
   * Sends the holds to the shards that are out of date. Only one node does this at a time, so that an older list never
   * overwrites a newer one. `tell` returns whether the shard accepted the list.
   */
  syncShards(
    log: LogState,
    send: (shard: number, held: Uint8Array) => Promise<boolean>,
  ): Promise<void>;
  /** Puts a hold on the files that these users sent or that appear in these conversations, and releases the hold on all other files. */
  holdFiles(users: readonly string[], conversations: readonly string[]): Promise<void>;
}
