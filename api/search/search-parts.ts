/** A query that asks the message index for conversation ranges that may contain the search terms. */

export interface SearchPart {
  readonly conversation: Uint8Array;
  readonly first: number;
  readonly last: number;
  /** The time of the part's last message. */
  readonly lastTimeMs: number;
}

export interface IndexQuery {
  /** Concatenated raw 16-byte IDs. */
  readonly conversations: Uint8Array;
  /** The query as the user typed it. */
  readonly query: string;
  /** The required sender and kind, as labels of core/search-normalization.ts. */
  readonly labels: readonly string[];
  readonly fromTimeMs: number;
  /** 0 means up to the present. */
  readonly untilTimeMs: number;
  /** If set, only parts after this one are returned. */
  readonly after: SearchPart | undefined;
  readonly limit: number;
  /** If set, the result includes the unindexed rows that this user can read. */
  readonly tailFor?: TailReader | undefined;
}

export interface TailReader {
  readonly user: Uint8Array;
  /** The log's current epoch. */
  readonly epoch: number;
}

/** Rows that were added or edited after the indexer last read their conversation. */
export interface TailRange extends SearchPart {
  readonly firstTimeMs: number;
}

export interface Tail {
  /** Newest first. The ranges do not overlap. */
  readonly ranges: readonly TailRange[];
  /** True if some unindexed rows are not in `ranges`. */
  readonly isIncomplete: boolean;
}

export interface Candidates {
  /** Sorted by the time of their last message, most recent first. */
  readonly parts: readonly SearchPart[];
  readonly tail?: Tail | undefined;
}

/** The number of unindexed rows that one search reads, over all of its pages. */
export const TAIL_ROWS_MAX = 8192;
