/**
 * Resumes a shard's feed by position whenever a store announces that it leads the shard, which happens after a leader
 * change and on every new Link. The leader then pushes what this gateway missed, including rows that a former leader
 * sent too late, so connections do not have to resync.
 */
import { EMPTY } from '../../core/bytes.ts';
import { getSlot } from '../../core/ids.ts';
import { advancesSyncPosition } from '../../core/wire/query.ts';
import { RESUME_FLAG, RESUMED_FLAG } from '../../core/wire/record-flags.ts';
import {
  flagsAt,
  idAt,
  positionAt,
  RECORD,
  type RecordKind,
  requestAt,
  rowIndexAt,
  shardAt,
  type Slab,
} from '../../core/wire/record.ts';
import type { StoreLink } from './store-link.ts';

interface FeedResumerOptions {
  readonly shardCount: number;
  readonly initialShardCount?: number | undefined;
  readonly epoch: number;
  readonly hasUsers: () => boolean;
  /** Called when the shard's feed has caught up with its leader. */
  readonly onResumed: (shard: number) => void;
}

export class FeedResumer {
  readonly #options: FeedResumerOptions;
  /** For each shard, the index up to which all pushes have been received, or 0 if unknown. */
  #positions: Float64Array;
  /** For each shard, 1 if the row of the entry after that index has also been received. */
  #hasNextRow: Uint8Array;
  /** For each shard, 1 from a `resume` request until the leader begins its response. */
  #isWaiting: Uint8Array;
  /** Maps each shard that has not caught up yet to its `resume` request. */
  readonly #requests = new Map<number, number>();
  #lastRequest = 0;
  #leadersLost = 0;
  #hasSplit: boolean;

  constructor(options: FeedResumerOptions) {
    this.#options = options;
    this.#hasSplit = options.shardCount > (options.initialShardCount ?? Infinity);
    this.#positions = new Float64Array(options.shardCount);
    this.#hasNextRow = new Uint8Array(options.shardCount);
    this.#isWaiting = new Uint8Array(options.shardCount);
  }

  /** Changes whenever a shard loses its leader. Note the value when sending a query, for `isResultUsable`. */
  get generation(): number {
    return this.#leadersLost;
  }

  /** The store must already have been sent all routes. */
  onLeader(shard: number, link: StoreLink): void {
    this.#isWaiting[shard] = 1;
    const request = (this.#lastRequest = (this.#lastRequest % 0xffffffff) + 1);
    this.#requests.set(shard, request);
    const flags =
      (this.#hasNextRow[shard] === 1 ? RESUME_FLAG.hasNextRow : 0) |
      (this.#options.hasUsers() ? 0 : RESUME_FLAG.latest);
    const position = this.#positions[shard] ?? 0;
    const { epoch: extra } = this.#options;
    link.write({ kind: RECORD.resume, flags, request, shard, extra, position }, EMPTY);
  }

  /** Adds the shards that a split creates. Their positions are unknown, so their feeds begin with a `resync`. */
  grow(length: number): void {
    this.#hasSplit = true;
    this.#positions = Float64Array.from({ length }, (_, shard) => this.#positions[shard] ?? 0);
    this.#hasNextRow = Uint8Array.from({ length }, (_, shard) => this.#hasNextRow[shard] ?? 0);
    this.#isWaiting = Uint8Array.from({ length }, (_, shard) => this.#isWaiting[shard] ?? 0);
  }

  onLeaderLost(shard: number): void {
    this.#requests.delete(shard);
    this.#leadersLost++;
  }

  /**
   * Returns false if the query must be repeated because its result may be ahead of a feed. A sync token would then cover
   * frames that have not been sent, or the replay would repeat rows from the result.
   */
  isResultUsable(method: number, generation: number): boolean {
    if (this.#requests.size === 0 && generation === this.#leadersLost) return true;
    return !advancesSyncPosition(method);
  }

  /** Tracks a record from the shard's leader. Returns false if the record must not be passed on. */
  accept(kind: RecordKind, at: number, slab: Slab): boolean {
    const shard = shardAt(slab, at);
    if (kind === RECORD.resumed) {
      this.#onResponse(shard, requestAt(slab, at), flagsAt(slab, at));
      return false;
    }
    // The leader sent these before it read the request, and its response replaces them.
    if (this.#isWaiting[shard] === 1) return !REPLACED_BY_REPLAY.has(kind);
    if (kind === RECORD.row) {
      const index = rowIndexAt(slab, at);
      this.#setPosition(shard, Math.max(0, index - 1), index > 0);
    } else if (kind === RECORD.progress) this.#setPosition(shard, positionAt(slab, at), false);
    else if (kind === RECORD.resync) this.#setPosition(shard, 0, false);
    // A parent's last pushes for a moved conversation could arrive after the child's. The child's `resync` replaces them.
    if (!this.#hasSplit || !CONVERSATION_RECORDS.has(kind)) return true;
    return getSlot(idAt(slab, at)) % this.#positions.length === shard;
  }

  #onResponse(shard: number, request: number, flags: number): void {
    if (this.#requests.get(shard) !== request) return;
    this.#isWaiting[shard] = 0;
    if (flags !== RESUMED_FLAG.end) return;
    this.#requests.delete(shard);
    this.#options.onResumed(shard);
  }

  #setPosition(shard: number, index: number, hasNextRow: boolean): void {
    this.#positions[shard] = index;
    this.#hasNextRow[shard] = hasNextRow ? 1 : 0;
  }
}

const CONVERSATION_RECORDS: ReadonlySet<RecordKind> = new Set([
  RECORD.row,
  RECORD.conversation,
  RECORD.receipts,
]);

const REPLACED_BY_REPLAY: ReadonlySet<RecordKind> = new Set([
  RECORD.row,
  RECORD.conversation,
  RECORD.progress,
  RECORD.resync,
]);
