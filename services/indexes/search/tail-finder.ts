/**
 * Locates the rows that an index does not cover yet. The indexer's saved positions narrow a user's conversations to those
 * that have changed, and each conversation's progress determines its rows.
 */
import { invariant } from '../../../core/invariant.ts';
import {
  TAIL_ROWS_MAX,
  type IndexQuery,
  type Tail,
  type TailRange,
  type TailReader,
} from '../../../api/routines/search-parts.ts';
import { joinIds } from '../../../api/sync/changes.ts';
import type { Timers } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import { encodeUuid, getSlot, splitRawIds } from '../../../core/ids.ts';
import { isQuarantinedError } from '../../../core/quarantine-error.ts';
import type { SearchQueries } from '../../../platform/broker-client/broker-queries.ts';
import type { IndexCoverage, IndexProgress } from './contract.ts';
import { compareNewestFirst } from './search-scope.ts';

interface TailFinderOptions {
  readonly broker: Omit<SearchQueries, 'readChanges' | 'readLog'>;
  readonly coverage: IndexCoverage;
  readonly timers: Timers;
}

type TailScope = Pick<IndexQuery, 'conversations' | 'fromTimeMs' | 'untilTimeMs'>;

/** Checking this many conversations directly is faster than finding out first which of them have changed. */
const FEW_CONVERSATIONS = 8;
/** The most recently active conversations have priority. */
const CONVERSATIONS_MAX = 1024;
const CONVERSATIONS_AT_ONCE = 128;
const RANGES_MAX = 512;
/** A shard that does not respond must not hold up the results from the other shards. */
const WAIT_MS_MAX = 3_000;
const UNREADABLE: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN']);

/** Serves one search. */
export class TailFinder {
  readonly #options: TailFinderOptions;
  readonly #reader: TailReader;
  #isIncomplete = false;

  constructor(options: TailFinderOptions, reader: TailReader) {
    this.#options = options;
    this.#reader = reader;
  }

  /** Call this before searching the index, so that rows that are indexed in between are not missed. */
  async find({ conversations, fromTimeMs, untilTimeMs }: TailScope): Promise<Tail> {
    const { broker, coverage } = this.#options;
    const all = splitRawIds(conversations);
    const available = all.filter((one) => !broker.isUnavailable(one));
    const changed =
      available.length <= FEW_CONVERSATIONS ? available : await this.#findChanged(available);
    this.#isIncomplete ||= available.length < all.length || changed.length > CONVERSATIONS_MAX;
    const found: TailRange[] = [];
    for (
      let at = 0;
      at < Math.min(changed.length, CONVERSATIONS_MAX);
      at += CONVERSATIONS_AT_ONCE
    ) {
      const batch = changed.slice(at, at + CONVERSATIONS_AT_ONCE);
      const known = await coverage.readProgress(batch, this.#reader.epoch);
      found.push(
        ...(await this.#gather(
          batch.map((one) => this.#readRanges(one, known.get(encodeUuid(one)))),
        )),
      );
    }
    const wanted = found.filter(
      ({ firstTimeMs, lastTimeMs }) =>
        lastTimeMs >= fromTimeMs && (untilTimeMs === 0 || firstTimeMs <= untilTimeMs),
    );
    const ranges = limitRows(wanted.sort(compareNewestFirst).slice(0, RANGES_MAX));
    return { ranges, isIncomplete: this.#isIncomplete || countRows(ranges) < countRows(wanted) };
  }

  /** Returns the conversations that have changed since the saved positions, most recently active first. */
  async #findChanged(conversations: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    const { broker, coverage } = this.#options;
    const { user, epoch } = this.#reader;
    const scanned = (await coverage.listPositions()).filter(
      (one) => one.isWhole && one.epoch === epoch,
    );
    const positions = new Map(scanned.map(({ shard, position }) => [shard, position]));
    const shardCount = broker.getShardCount();
    const byShard = Map.groupBy(conversations, (id) => getSlot(id) % shardCount);
    const answers = await this.#gather(
      [...byShard].map(async ([shard, ids]) => {
        const question = {
          shard,
          sinceIndex: positions.get(shard) ?? 0,
          conversations: joinIds(ids),
        };
        const [first] = ids;
        invariant(first !== undefined, 'tail-finder.group-not-empty');
        return (await broker.readChanged(first, { shards: [question] }, user)).shards;
      }),
    );
    // After a split, a shard no longer reports the changes of its other half.
    if (shardCount !== broker.getShardCount()) return this.#findChanged(conversations);
    return answers
      .flatMap(({ changed, changeTimeMs }) =>
        splitRawIds(changed).map((id, i) => ({ id, timeMs: changeTimeMs[i] ?? 0 })),
      )
      .sort((a, b) => b.timeMs - a.timeMs)
      .map(({ id }) => id);
  }

  async #readRanges(
    conversation: Uint8Array,
    progress: IndexProgress | undefined,
  ): Promise<readonly TailRange[]> {
    const { user, epoch, mayPreview } = this.#reader;
    const { through, changesThrough } =
      progress?.epoch === epoch ? progress : { through: 0, changesThrough: 0 };
    const request = { conversation, through, changesThrough, rowsMax: TAIL_ROWS_MAX, mayPreview };
    const { ranges, incomplete } = await this.#options.broker.readTail(conversation, request, user);
    this.#isIncomplete ||= incomplete;
    return ranges.map((range) => ({ ...range, conversation }));
  }

  /** Returns the results of the queries that succeed in time. */
  async #gather<T>(queries: readonly Promise<readonly T[]>[]): Promise<readonly T[]> {
    const results: (readonly T[])[] = [];
    const settled = queries.map((query) =>
      query.then(
        (result) => void results.push(result),
        (thrown: unknown) => {
          if (isQuarantinedError(thrown) || UNREADABLE.has(toParleyError(thrown).reason))
            results.push([]);
        },
      ),
    );
    await new Promise<void>((done) => {
      const deadline = this.#options.timers.after(WAIT_MS_MAX, done);
      void Promise.all(settled).then(() => done(deadline.cancel()));
    });
    this.#isIncomplete ||= results.length < queries.length;
    return results.flat();
  }
}

/** Shortens the longest ranges, so that a busy conversation cannot hide the new messages of a quiet one. */
function limitRows(ranges: readonly TailRange[]): readonly TailRange[] {
  const lengths = ranges.map((range) => countRows([range])).sort((a, b) => a - b);
  let [left, rowsMax] = [TAIL_ROWS_MAX, TAIL_ROWS_MAX];
  for (const [i, length] of lengths.entries()) {
    rowsMax = Math.floor(left / (lengths.length - i));
    if (length > rowsMax) break;
    left -= length;
  }
  return ranges.map((range) => ({
    ...range,
    first: Math.max(range.first, range.last - rowsMax + 1),
  }));
}

function countRows(ranges: readonly TailRange[]): number {
  return ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}
