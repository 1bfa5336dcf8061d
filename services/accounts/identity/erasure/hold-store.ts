/**
 * Stores holds, which identify the users and conversations whose data must not be permanently erased. Also tracks which
 * holds have been sent to each shard's log.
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
  /** When a log starts a new epoch, it may lose the holds that it received in the previous epoch. */
  readonly epoch: number;
}

/** The holds that the shards should have. */
export interface HeldIds {
  /** Concatenated raw IDs, in sorted order. */
  readonly held: Uint8Array;
  /** The shards that last received a different list, or that received it in an older epoch. */
  readonly behind: readonly number[];
}

export interface HoldStore {
  /** Returns false if the hold already exists. */
  addHold(row: HoldRow): Promise<boolean>;
  removeHold(heldId: string): Promise<HoldRow | undefined>;
  /** Returns all holds, oldest first. */
  listHolds(): Promise<readonly HoldRow[]>;
  getHeldIds(log: LogState): Promise<HeldIds>;
  /**
   * Sends the holds to the shards that are out of date. Only one node does this at a time, so that an older list never
   * overwrites a newer one. `send` returns whether the shard accepted the list. Until a database rollback is accepted,
   * `merges` is true, because a shard may have holds that the database has lost.
   */
  syncShards(
    log: LogState,
    send: (shard: number, held: Uint8Array, merges: boolean) => Promise<boolean>,
  ): Promise<void>;
  /** Puts a hold on the files that these users sent or that appear in these conversations, and releases the hold on all other files. */
  holdFiles(users: readonly string[], conversations: readonly string[]): Promise<void>;
}
