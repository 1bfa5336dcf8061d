/** The index of messages: what it keeps. */

/** Hashes of stems, rising, each once. */
export interface HashedStems {
  /** Parts are looked up by these. */
  readonly stems: readonly number[];
  /** There are many more of these, and a look-up by them would cost more to keep than all the rest. */
  readonly longStems: readonly number[];
}

/** Messages of one conversation that were put into the index together, or were joined since. */
export interface IndexedPart extends HashedStems {
  readonly conversation: Uint8Array;
  readonly block: number;
  readonly first: number;
  readonly last: number;
  readonly firstTimeMs: number;
  readonly lastTimeMs: number;
}

/** 64 rows of a conversation, whether they are in the index or not. */
export type IndexedBlock = Pick<IndexedPart, 'conversation' | 'block'>;

/** How far a conversation is in the index, as StandingQuery of link.proto has it. */
export interface IndexedThrough {
  readonly conversation: Uint8Array;
  readonly epoch: number;
  readonly through: number;
  readonly changesThrough: number;
}

/** What one step of the indexer writes. */
export interface IndexedStep {
  readonly parts: readonly IndexedPart[];
  readonly through: readonly IndexedThrough[];
  /** Of these blocks the new parts alone stay. */
  readonly stale: readonly IndexedBlock[];
  /** Conversations whose earlier rows were in the index when the step began. */
  readonly continued: readonly Uint8Array[];
}

/** Parts do not cross a multiple of this many rows, so that reading one is cheap. */
export const BLOCK_ROWS = 64;
