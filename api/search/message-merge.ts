/**
 * Merges the messages of indexed parts and of the unindexed tail into one sequence, newest first. Parts overlap in time,
 * so a message is released only once no unread part can contain a newer one. The position of the last released message
 * is therefore all that the next page needs.
 */
import { hex } from '../../core/bytes.ts';
import { ID_BYTES } from '../../core/ids.ts';
import { perform, type Routine } from '../routines/routine.ts';
import { joinIds, splitIds } from '../sync/changes.ts';
import { CandidateQueue } from './candidate-queue.ts';
import type { Candidate, PartReader, UnreadPart } from './part-reader.ts';
import {
  comparePositions,
  type IndexQuery,
  type SearchPart,
  type SearchPosition,
  type TailReader,
} from '../routines/search-parts.ts';

type MergeQuery = Omit<IndexQuery, 'before' | 'limit'> & { readonly tailFor: TailReader };

/**
 * One request reads this many indexed parts. The parts that span its starting position do not count, because it cannot
 * advance without them. A conversation has about one such part.
 */
const PARTS_MAX = 512;
/** For a common word in one conversation, one part fills a page. Each further read covers twice as many parts. */
const PARTS_AT_ONCE_MAX = 32;
/**
 * A lookup requests every part that the request can reach, because the index scans all of the caller's parts no matter how
 * few are requested. The parts that span the starting position come on top.
 */
const LOOKUP_PARTS = PARTS_MAX + PARTS_AT_ONCE_MAX;
/** OpenSearch returns no more than this. */
const LOOKUP_PARTS_MAX = 10_000;

export class MessageMerge {
  /** True if there were no candidate parts. */
  isEmpty = true;
  /** Whether some rows will not be searched. */
  isIncomplete = false;
  /** Every candidate at or after this position has been released. */
  position: SearchPosition;
  readonly #query: MergeQuery;
  readonly #reader: PartReader;
  readonly #start: SearchPosition;
  readonly #isFromPresent: boolean;
  /** Sorted oldest first. */
  #parts: UnreadPart[] = [];
  readonly #messages = new CandidateQueue<Candidate>();
  /** The index has more parts, none of which is newer than this position. */
  #horizon: SearchPosition | undefined;
  #lookupLimit = 0;
  /** The IDs of the unreadable conversations, in hex, and how many of them the last lookup excluded. */
  readonly #denied = new Set<string>();
  #excluded = 0;
  #partsAtOnce = 1;
  #partsRead = 0;

  constructor(query: MergeQuery, reader: PartReader, cursor: SearchPosition | undefined) {
    const timeMs = Math.min((query.untilTimeMs || Infinity) + 1, Number.MAX_SAFE_INTEGER);
    const until = { timeMs, conversation: new Uint8Array(ID_BYTES), sequence: 0 };
    this.#query = query;
    this.#reader = reader;
    this.#isFromPresent = cursor === undefined && query.untilTimeMs === 0;
    this.#start = cursor !== undefined && isOlder(cursor, until) ? cursor : until;
    this.position = this.#start;
  }

  /** Returns the newest remaining candidate, or `budget` if the search must continue in another request. */
  *peek(): Routine<Candidate | 'budget' | 'end'> {
    if (this.#lookupLimit === 0) yield* this.#lookUp();
    for (;;) {
      const message = this.#messages.newest;
      const part = this.#parts.at(-1);
      const next = part === undefined || (message && isOlder(part, message)) ? message : part;
      const hasAdvanced = this.position !== this.#start;
      if (this.#horizon !== undefined && (next === undefined || isOlder(next, this.#horizon))) {
        // A page must not end because of parts that the caller cannot read. That would reveal their words.
        if (hasAdvanced && this.#denied.size === this.#excluded) return 'budget';
        yield* this.#lookUp();
      } else if (next === undefined || next.timeMs < this.#query.fromTimeMs) return 'end';
      else if (next === message) {
        // An edited message can be in both the tail and the index.
        if (isOlder(message, this.position)) return message;
        this.#messages.removeNewest();
      } else if (hasAdvanced && this.#partsRead >= PARTS_MAX) return 'budget';
      else yield* this.#read(next as UnreadPart);
    }
  }

  /** Moves past the candidate that `peek` returned. */
  advance(candidate: Candidate): void {
    this.position = candidate;
    this.#messages.removeNewest();
  }

  /** Continues with the index alone. */
  abandonTail(): void {
    this.#parts = this.#parts.filter(({ isTail }) => !isTail);
    this.#messages.add(this.#messages.removeAll().filter(({ isTail }) => !isTail));
    this.isIncomplete = true;
  }

  /** Replaces the parts, because the indexer may have merged some of them since the previous lookup. */
  *#lookUp(): Routine<void> {
    if (this.#lookupLimit === LOOKUP_PARTS_MAX && this.#denied.size === this.#excluded) {
      this.#horizon = undefined;
      this.isIncomplete = true;
      return;
    }
    const all = this.#query.conversations;
    const spanning = this.#isFromPresent ? 0 : all.length / ID_BYTES;
    const firstLimit = Math.min(LOOKUP_PARTS + spanning, LOOKUP_PARTS_MAX);
    const limit = this.#lookupLimit === 0 ? firstLimit : LOOKUP_PARTS_MAX;
    const conversations =
      this.#denied.size === 0
        ? all
        : joinIds(splitIds(all).filter((id) => !this.#denied.has(hex(id))));
    const { timeMs, conversation, sequence } = this.position;
    const before = { timeMs, conversation, sequence };
    const wanted = { ...this.#query, conversations, untilTimeMs: timeMs, before, limit };
    const { parts, tail } = yield* perform({ ask: 'search', wanted });
    const indexed = parts.map((part) => toUnread(part, false));
    const unindexed = tail?.ranges.map((range) => toUnread(range, true)) ?? [];
    this.#parts = [...indexed, ...unindexed].sort(comparePositions);
    this.#messages.removeAll();
    this.#horizon = indexed[limit - 1];
    this.#lookupLimit = limit;
    this.#excluded = this.#denied.size;
    this.isEmpty &&= this.#parts.length === 0;
    this.isIncomplete ||= tail?.isIncomplete === true;
  }

  /**
   * Reads the parts that reach the time of `newest`, and some older ones. The store returns only the months that the merge
   * is about to reach, because the part of a quiet conversation can span years.
   */
  *#read(newest: UnreadPart): Routine<void> {
    const parts = this.#parts;
    const before = this.position;
    const isFew = parts.length <= PARTS_AT_ONCE_MAX;
    const dueTimeMs = Math.min(newest.timeMs, before.timeMs);
    const firstDue = parts.findLastIndex(({ timeMs }) => timeMs < dueTimeMs) + 1;
    const batch = parts.splice(-Math.max(parts.length - firstDue, this.#partsAtOnce)).reverse();
    this.#partsAtOnce = Math.min(2 * this.#partsAtOnce, PARTS_AT_ONCE_MAX);
    const reachedMs = isFew ? 0 : Math.min(dueTimeMs, batch.at(-1)?.timeMs ?? 0);
    const afterTimeMs = Math.max(reachedMs, this.#query.fromTimeMs);
    const contents = yield* this.#reader.read(batch, { before, afterTimeMs });
    const deniedBefore = this.#denied.size;
    for (const { part, isDenied, messages, rest } of contents) {
      if (isDenied) {
        this.#denied.add(hex(part.conversation));
        continue;
      }
      if (!part.isTail && !part.isRest && isOlder(part, this.#start)) this.#partsRead++;
      if (part === newest) {
        // Nothing newer than this part remains, so the search advances even if the parts have no messages.
        const above = { ...part, sequence: part.sequence + 1 };
        if (isOlder(above, before)) this.position = above;
      }
      this.#messages.add(messages);
      if (rest !== undefined) parts.push(rest);
    }
    if (contents.some(({ rest }) => rest !== undefined)) parts.sort(comparePositions);
    if (this.#denied.size > deniedBefore)
      this.#parts = parts.filter(({ conversation }) => !this.#denied.has(hex(conversation)));
  }
}

function toUnread(
  { conversation, first, last, lastTimeMs }: SearchPart,
  isTail: boolean,
): UnreadPart {
  return { timeMs: lastTimeMs, conversation, sequence: last, first, isTail, isRest: false };
}

function isOlder(a: SearchPosition, b: SearchPosition): boolean {
  return comparePositions(a, b) < 0;
}
