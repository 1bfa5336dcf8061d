/** The record types used by the search index. */

/** A run of consecutive messages from one conversation. */
export interface IndexedPart {
  readonly conversation: Uint8Array;
  readonly block: number;
  readonly first: number;
  readonly last: number;
  readonly firstTimeMs: number;
  readonly lastTimeMs: number;
  /** A Bloom filter of the messages' tokens. */
  readonly filter: Uint8Array;
}

export type PartMatch = Pick<IndexedPart, 'conversation' | 'first' | 'last' | 'lastTimeMs'>;

/** The conversations, time range and page that a search covers. */
export interface SearchScope {
  /** Concatenated raw ids. */
  readonly conversations: Uint8Array;
  readonly fromTimeMs: number;
  /** 0 means no upper bound. */
  readonly untilTimeMs: number;
  readonly after: PartMatch | undefined;
  readonly limit: number;
}

/** A block of 64 rows in a conversation, which may or may not be in the index. */
export type IndexedBlock = Pick<IndexedPart, 'conversation' | 'block'>;

/** A conversation's indexing progress, in the form used by StandingQuery in link.proto. */
export interface IndexProgress {
  readonly conversation: Uint8Array;
  readonly epoch: number;
  readonly through: number;
  readonly changesThrough: number;
  /** The number of small appends to the newest block since it was last fully rebuilt. */
  readonly fragments: number;
}

/** The data written by one indexer step. */
export interface IndexStep {
  readonly parts: readonly IndexedPart[];
  readonly through: readonly IndexProgress[];
  /** Blocks whose existing parts are replaced by the new parts. */
  readonly stale: readonly IndexedBlock[];
  /** Conversations whose earlier rows were in the index when the step began. */
  readonly continued: readonly Uint8Array[];
}

/** A conversation whose rows from `block` through `legacyThrough` are only in the legacy index. */
export interface Backfill extends IndexedBlock {
  readonly legacyThrough: number;
  /** As in IndexProgress. */
  readonly through: number;
  readonly changesThrough: number;
}

/** The data written by one upgrade step. */
export interface BackfillStep extends Pick<IndexStep, 'parts' | 'stale'> {
  /** Each conversation's state when the step read it, and the block at which its backfill continues. */
  readonly next: readonly (Backfill & { readonly nextBlock: number })[];
}

/** Parts never span a boundary between blocks of this many rows, so an edit only has to rebuild a few parts. */
export const BLOCK_ROWS = 64;
