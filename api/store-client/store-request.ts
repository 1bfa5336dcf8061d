/** The requests that a gateway sends to the stores (stores.ts). */
import type { ParleyError } from '../../core/errors.ts';
import type { RecordHeader, RecordKind } from '../../core/wire/record.ts';
import type { Commit } from '../methods/caller.ts';

export interface QueryResponse {
  readonly bytes: Uint8Array;
  /** The shard's log index at which the result was read. */
  readonly index: number;
  /** The store's estimated time for the query. */
  readonly costUs: number;
}

export type Callback<T> = (outcome: T | ParleyError) => void;

/** The fields of a gateway query other than its request payload. */
export interface QueryHeader {
  /** The method number. */
  readonly number: number;
  /** The conversation or user ID used for routing. The query goes to the leader of that key's shard. */
  readonly key: Uint8Array;
  readonly user: Uint8Array;
  readonly device: Uint8Array;
  /**
   * True if this query is part of a larger one. If the shard's leader has changed, the query fails and the caller has
   * to split up the larger query again.
   */
  readonly isPart?: boolean;
}

export interface StoreRequest {
  readonly kind: RecordKind;
  /** For queries, the method number. */
  readonly extra: number;
  readonly key: Uint8Array;
  readonly payload: Uint8Array;
  readonly isPart: boolean;
  readonly onCommit: Callback<Commit> | undefined;
  readonly onResult: Callback<QueryResponse> | undefined;
}

export interface PendingRequest {
  readonly request: number;
  shard: number;
  readonly isPart: boolean;
  /** `extra` holds the method number for a query, or the round number for a command. */
  readonly header: RecordHeader & { extra: number; shard: number; readonly id: Uint8Array };
  readonly payload: Uint8Array;
  readonly deadlineMs: number;
  readonly onCommit: Callback<Commit> | undefined;
  readonly onResult: Callback<QueryResponse> | undefined;
  attempts: number;
  /** The generation of the feeds when the request was last sent. */
  generation: number;
  /** The store that the request was last sent to, and the number of responses still expected from that store. */
  store: number;
  owed: number;
  /** Whether the request is waiting to be resent, because it was temporarily rejected or its shard has no known leader. */
  waits: boolean;
}
