/**
 * The log of a shard as shard.ts sees it: one total order of entries, in which everything acknowledged
 * is durable. RaftShardLog and EngineShardLog implement it, and pass one suite.
 *
 * Rules for every implementation:
 *  - indexes are dense and rise; an entry that was handed out as committed never changes;
 *  - `append` accepts all or nothing and says nothing about durability: that is the committed feed;
 *  - an owner may answer, refuse by state or read only while `isReady`: its claim is applied;
 *  - an entry may be committed twice or after its owner was told otherwise: send windows sort it out.
 */

export type AppendResult =
  | { readonly ok: true; readonly term: number; readonly first: number }
  | {
      readonly ok: false;
      /** handing_over: another is to own the log, or this one still does in a moment. Try again then. */
      readonly why: 'not_owner' | 'overloaded' | 'handing_over';
    };

/** command: for the machines; claim: a new owner's first entry; other: the log's own business. */
export type LoggedKind = 'command' | 'claim' | 'other';

export interface LoggedEntry {
  readonly index: number;
  /** The term of the leader that appended it: only that leader answers for it. */
  readonly term: number;
  readonly kind: LoggedKind;
  readonly payload: Uint8Array;
}

export interface ShardLog {
  /** Owns the shard, and its claim is applied. */
  readonly isReady: boolean;
  /** Another one owns the shard, as far as is known here. */
  readonly isFollowing: boolean;
  /** The engine that keeps the log cannot be used. */
  readonly isEngineAway?: boolean;
  /** Entries up to here may be applied; grows only. */
  readonly committed: number;

  /** Bytes belong to the log from now on. */
  append(payloads: readonly Uint8Array[]): AppendResult;
  /** A committed entry that is not applied yet. */
  entry(index: number): LoggedEntry;
  /** Everything up to `index` is applied, and not asked for again. */
  applied(index: number): void;
  /**
   * Asks for the index that a linearizable read may be served at, once that is applied. False = not
   * now (not the owner, not ready, too many). The answer comes by `reads`.
   */
  readIndex(context: number): boolean;
}

/** What a log tells its shard, never from inside `append`. */
export interface ShardLogEvents {
  /** `context` may be served once `index` is applied; undefined = refused, ask the new owner. */
  readonly read: (context: number, index: number | undefined) => void;
  /** This replica began or ceased to lead; what waits for an answer of an older term has an unknown
   *  outcome. */
  readonly leadershipChanged: (leaderTerm: number) => void;
}
