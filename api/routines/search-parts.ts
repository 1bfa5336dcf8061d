/** A query that asks the message index for conversation ranges that may contain the search terms. */
import { compareBytes } from '../../core/bytes.ts';

/** Orders messages across conversations: by time, then by conversation ID, and then by sequence. */
export interface SearchPosition {
  readonly timeMs: number;
  readonly conversation: Uint8Array;
  readonly sequence: number;
}

export interface SearchPart {
  readonly conversation: Uint8Array;
  readonly first: number;
  readonly last: number;
  /** The latest time of the part's messages. */
  readonly lastTimeMs: number;
}

export interface IndexQuery {
  /** Concatenated raw 16-byte IDs. */
  readonly conversations: Uint8Array;
  /** The query as the user typed it. */
  readonly query: string;
  /** The required sender and kind, as labels of core/portable/search/search-normalization.ts. */
  readonly labels: readonly string[];
  readonly fromTimeMs: number;
  /** 0 means up to the present. */
  readonly untilTimeMs: number;
  /** If set, omits the parts that have no message before this position. */
  readonly before: SearchPosition | undefined;
  readonly limit: number;
  /** If set, the result includes the unindexed rows that this user can read. */
  readonly tailFor?: TailReader | undefined;
}

export interface TailReader {
  readonly user: Uint8Array;
  /** The log's current epoch. */
  readonly epoch: number;
  /** Whether the user can read channels without joining them. */
  readonly mayPreview: boolean;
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

/** The number of unindexed rows that one page of a search covers. */
export const TAIL_ROWS_MAX = 8192;

/** Negative if `a` is older. */
export function comparePositions(a: SearchPosition, b: SearchPosition): number {
  return (
    a.timeMs - b.timeMs || compareBytes(a.conversation, b.conversation) || a.sequence - b.sequence
  );
}
