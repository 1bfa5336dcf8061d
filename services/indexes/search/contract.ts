/** The record types and interfaces used by the search index. */
import type { IndexQuery, SearchPosition, SearchPart } from '../../../api/routines/search-parts.ts';
import type { ShardPosition } from '../../../platform/journal/contract.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';
import type { TokenQuery } from './tokens.ts';

/** A run of consecutive messages from one conversation. */
export interface IndexedPart extends SearchPart {
  readonly block: number;
  readonly firstTimeMs: number;
  /** The messages' token hashes: a Bloom filter for PostgreSQL, and 32-bit integers for OpenSearch. */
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
  /** If set, omits the parts that have no message before this position. */
  readonly before: SearchPosition | undefined;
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
  /** The rows before this one have been trimmed from the index. Only for stores without transactions. */
  readonly firstKept?: number;
  /** Orders the steps of a conversation, including retries. Only for stores without transactions. */
  readonly revision?: number;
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

/** A conversation's oldest retained row. */
export type FirstRow = Pick<IndexedPart, 'conversation' | 'first'>;

/** Stores parts and progress. tests/opensearch/index-store-contract.ts tests every implementation. */
export interface IndexStore {
  /** True if a `put` that fails may leave parts behind without the progress that covers them. */
  readonly lacksTransactions?: boolean;
  /** Returns the progress by conversation UUID. `epoch` is the log's current epoch. */
  through(
    conversations: readonly Uint8Array[],
    epoch: number,
  ): Promise<ReadonlyMap<string, IndexProgress>>;
  /** Deletes the parts that precede each first row. Returns the blocks that have a part spanning that boundary. */
  trim(trimmed: readonly FirstRow[]): Promise<readonly IndexedBlock[]>;
  /** Returns false if the step must be read again. */
  put(step: IndexStep): Promise<boolean>;
  /** Returns the candidate parts, newest first. */
  find(query: TokenQuery<number>, scope: SearchScope): Promise<readonly PartMatch[]>;
}

export interface IndexStatus {
  readonly shards: number;
  readonly shardsWhole: number;
  readonly parts: number;
  readonly bytes: number;
}

/** Describes the rows that a search of an index is certain to cover. */
export interface IndexCoverage {
  /** Returns the saved positions of all workers. */
  listPositions(): Promise<readonly ShardPosition[]>;
  readonly readProgress: IndexStore['through'];
}

/** An index in one engine, together with this node's share of the indexing. */
export interface SearchIndex {
  /** Names the engine for operators. Contains no credentials. */
  readonly name: string;
  /** Undefined if this node is not indexing any shards. */
  readonly lagMs: number | undefined;
  /** Starts indexing if necessary, and repairs the index. Can be called repeatedly. */
  maintain(): Promise<void>;
  stopIndexing(): Promise<void>;
  find(wanted: IndexQuery): Promise<readonly PartMatch[]>;
  getCoverage(): Promise<IndexCoverage>;
  getStatus(): Promise<IndexStatus>;
  rebuild(): Promise<void>;
  /** False if the index was never built, or has been removed. */
  exists(): Promise<boolean>;
  /** Whether the initial scan is complete, and the changes made during the scan are searchable. */
  isCaughtUp(): Promise<boolean>;
  /** Whether any node may still read or write the index. */
  isInUse(): Promise<boolean>;
  remove(): Promise<void>;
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

export const SEARCH_JOB: JobKind = { name: 'search indexing', table: 'parley_consumers.positions' };
export const INDEX_SWITCH_JOB: JobKind = {
  name: 'search index maintenance',
  table: 'parley_search.generations',
};
