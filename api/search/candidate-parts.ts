/** Merges the parts that the index returns with the unindexed tail, newest first, and tracks a search's position in both. */
import { sameBytes } from '../../core/bytes.ts';
import { perform, type Routine } from '../common/routine.ts';
import {
  TOKEN_RANGES_MAX,
  type IndexCursor,
  type SearchCursor,
  type TailCursor,
} from './search-cursor.ts';
import type { IndexQuery, SearchPart } from './search-parts.ts';

export interface Candidate extends SearchPart {
  /** Set if the part belongs to the tail. */
  readonly range?: TailCursor;
}

/** Request many parts at once, because the index scans all of the caller's parts no matter how few are requested. */
const PARTS_NAMED = 256;
const TAIL_PART_ROWS = 64;

export class CandidateParts {
  readonly #query: Omit<IndexQuery, 'after' | 'limit'>;
  #indexed: SearchPart[] = [];
  #lastFetched: SearchPart | undefined;
  #isExhausted = false;
  #index: IndexCursor | undefined;
  /** Undefined until the first page has located the tail. */
  #ranges: readonly TailCursor[] | undefined;
  #unindexed: Candidate[];
  /** The ranges that may have produced a hit, which the index must not produce again. */
  readonly #matched: Set<TailCursor>;
  #isIncomplete: boolean;

  constructor(query: Omit<IndexQuery, 'after' | 'limit'>, cursor: SearchCursor | undefined) {
    const { index, tail, isIncomplete = false } = cursor ?? {};
    this.#query = query;
    this.#index = index;
    this.#lastFetched = index?.part;
    if (index !== undefined && index.before > 0) this.#indexed.push(index.part);
    this.#ranges = tail;
    this.#unindexed = splitRanges(tail ?? []);
    this.#matched = new Set(tail);
    this.#isIncomplete = isIncomplete;
  }

  /** Whether some unindexed rows will not be searched. */
  get isIncomplete(): boolean {
    return this.#isIncomplete;
  }

  get cursor(): SearchCursor {
    const needed =
      this.#ranges?.filter((range) => range.unread > 0 || this.#matched.has(range)) ?? [];
    // The ranges with hits come first, so that they always fit.
    const tail = [...new Set([...this.#matched, ...needed])].slice(0, TOKEN_RANGES_MAX);
    return {
      index: this.#index,
      tail,
      isIncomplete: this.#isIncomplete || tail.length < needed.length,
    };
  }

  /** Returns up to `count` parts. An empty result means that there are no more. */
  *next(count: number): Routine<readonly Candidate[]> {
    if (this.#needsFetch()) yield* this.#fetch();
    const parts: Candidate[] = [];
    while (parts.length < count && !this.#needsFetch()) {
      const isTailNewer =
        (this.#unindexed[0]?.lastTimeMs ?? -1) >= (this.#indexed[0]?.lastTimeMs ?? 0);
      const part = (isTailNewer ? this.#unindexed : this.#indexed).shift();
      if (part === undefined) break;
      parts.push(part);
    }
    return parts;
  }

  /** Omits the messages of an indexed part that an earlier page has searched, or that belong to the tail. */
  selectUnread<T extends { readonly sequence: number }>(
    part: Candidate,
    messages: readonly T[],
  ): readonly T[] {
    if (part.range !== undefined) return messages;
    const before = this.#index?.part === part ? this.#index.before : Infinity;
    const ranges =
      this.#ranges?.filter(({ conversation }) => sameBytes(conversation, part.conversation)) ?? [];
    return messages.filter(
      ({ sequence }) =>
        sequence < before &&
        !ranges.some(({ first, last }) => first <= sequence && sequence <= last),
    );
  }

  /** Records that only the part's rows before `before` remain, or none if it is 0. */
  advance(part: Candidate, before: number): void {
    const { range } = part;
    if (range === undefined) this.#index = { part, before };
    else range.unread = Math.max(before, part.first) - range.first;
  }

  recordHit({ range }: Candidate): void {
    if (range !== undefined) this.#matched.add(range);
  }

  /** Continues with the index alone. */
  abandonTail(): void {
    this.#unindexed = [];
    this.#isIncomplete = true;
  }

  #needsFetch(): boolean {
    return this.#indexed.length === 0 && !this.#isExhausted;
  }

  *#fetch(): Routine<void> {
    const tailFor = this.#ranges === undefined ? this.#query.tailFor : undefined;
    const wanted = { ...this.#query, tailFor, after: this.#lastFetched, limit: PARTS_NAMED };
    const { parts, tail } = yield* perform({ ask: 'search', wanted });
    this.#indexed = [...parts];
    this.#lastFetched = parts.at(-1);
    this.#isExhausted = parts.length < PARTS_NAMED;
    if (this.#ranges !== undefined) return;
    this.#ranges =
      tail?.ranges.map((range) => ({ ...range, unread: range.last - range.first + 1 })) ?? [];
    this.#unindexed = splitRanges(this.#ranges);
    this.#isIncomplete = tail?.isIncomplete === true;
  }
}

/** Returns the unread rows as parts, newest first. The times only order the parts, so they are interpolated. */
function splitRanges(ranges: readonly TailCursor[]): Candidate[] {
  const parts: Candidate[] = [];
  for (const range of ranges) {
    const { conversation, first, unread, firstTimeMs, lastTimeMs } = range;
    const rowMs = (lastTimeMs - firstTimeMs) / Math.max(1, range.last - first);
    for (let last = first + unread - 1; last >= first; last -= TAIL_PART_ROWS)
      parts.push({
        range,
        conversation,
        first: Math.max(first, last - TAIL_PART_ROWS + 1),
        last,
        lastTimeMs: firstTimeMs + (last - first) * rowMs,
      });
  }
  return parts.sort((a, b) => b.lastTimeMs - a.lastTimeMs);
}
