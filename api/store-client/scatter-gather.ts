/**
 * Scatter-gather for queries that span conversations in many shards. If those shards have different leaders, each store
 * is queried for its own part and the responses are merged. If a store is no longer the leader of a shard, it rejects
 * its part, and that part is split again. The query fails as soon as one of its shards is known to be unavailable.
 */
import type { Clock, Timers } from '../../core/clock.ts';
import { TRANSIENT_REASONS, ParleyError } from '../../core/errors.ts';
import type { Shallow, Plain } from '../../proto/codec.ts';
import type {
  ChangedAnswer,
  ChangedQuery,
  ViewsAnswer,
  ViewsQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { RoutineRequest } from '../routines/routine.ts';
import { splitIds, joinIds } from '../sync/changes.ts';
import { unavailableError } from './store-responses.ts';
import { QUERY_DEADLINE_MS, type Stores } from './stores.ts';

export type ScatterRequest = Extract<RoutineRequest, { ask: 'query' }>;
type OutcomeCallback = (outcome: unknown) => void;

interface ScatterDependencies {
  readonly stores: Stores;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Queries the leader of the key's shard. Transient errors are returned immediately. */
  readonly queryLeader: (query: ScatterRequest, done: OutcomeCallback) => void;
}

/** One part of a query: the positions of its items in the full query, and its response. */
interface PartialResult {
  readonly places: readonly number[];
  readonly answer: unknown;
}

/** Describes how to split a query into items that each belong to a single shard. */
interface QuerySplitter {
  /** For each item, returns a conversation ID that determines the item's shard. */
  getKeys(request: object): readonly Uint8Array[];
  /** Returns a copy of the query that only contains the given items. */
  select(request: object, places: readonly number[]): object;
  merge(parts: readonly PartialResult[], count: number): object;
}

const AGAIN_MS = 50;
const ID_BYTES = 16;

/** Returns false without sending anything if a single store can answer the whole query. */
export function scatterGather(
  query: ScatterRequest,
  done: OutcomeCallback,
  spread: ScatterDependencies,
): boolean {
  const division = DIVISIONS[query.method];
  if (division === undefined || spread.stores.count === 1) return false;
  new ScatterQuery(query, done, division, spread).start();
  return true;
}

class ScatterQuery {
  readonly #query: ScatterRequest;
  readonly #done: OutcomeCallback;
  readonly #splitter: QuerySplitter;
  readonly #deps: ScatterDependencies;
  readonly #keys: readonly Uint8Array[];
  readonly #untilMs: number;
  readonly #shardCount: number;
  readonly #results: PartialResult[] = [];
  #remaining: number;
  #isSettled = false;

  constructor(
    query: ScatterRequest,
    done: OutcomeCallback,
    division: QuerySplitter,
    spread: ScatterDependencies,
  ) {
    this.#query = query;
    this.#done = done;
    this.#splitter = division;
    this.#deps = spread;
    this.#shardCount = spread.stores.shardCount;
    this.#keys = division.getKeys(query.request);
    this.#remaining = this.#keys.length;
    this.#untilMs = spread.clock.monotonicMs() + QUERY_DEADLINE_MS;
  }

  start(): void {
    if (this.#remaining === 0) this.#settle(this.#splitter.merge([], 0));
    else this.#scatter([...this.#keys.keys()]);
  }

  #scatter(places: readonly number[]): void {
    if (this.#isSettled) return;
    const { stores } = this.#deps;
    if (places.some((place) => stores.isKeyUnavailable(this.#getKey(place))))
      return this.#settle(unavailableError(stores));
    // Each item of this query names a shard, so the caller must build it again (`repeatAfterSplit`).
    if (this.#splitter === CHANGED && this.#shardCount !== stores.shardCount)
      return this.#settle(new ParleyError('MOVED', 'the shards were split: retry'));
    const byLeader = new Map<number, number[]>();
    for (const place of places) {
      const leader = stores.getLeader(this.#getKey(place));
      const own = byLeader.get(leader);
      if (own === undefined) byLeader.set(leader, [place]);
      else own.push(place);
    }
    for (const own of byLeader.values()) this.#queryItems(own);
  }

  #queryItems(places: readonly number[]): void {
    const part = {
      ...this.#query,
      key: this.#getKey(places[0] ?? 0),
      request: this.#splitter.select(this.#query.request, places),
    };
    this.#deps.queryLeader(part, (outcome) => {
      if (this.#isSettled) return;
      if (!(outcome instanceof ParleyError)) this.#onResult({ places, answer: outcome });
      else if (
        TRANSIENT_REASONS.has(outcome.reason) &&
        this.#deps.clock.monotonicMs() < this.#untilMs
      )
        this.#deps.timers.after(AGAIN_MS, () => this.#scatter(places));
      else this.#settle(outcome);
    });
  }

  #onResult(part: PartialResult): void {
    this.#results.push(part);
    this.#remaining -= part.places.length;
    if (this.#remaining === 0) this.#settle(this.#splitter.merge(this.#results, this.#keys.length));
  }

  #settle(outcome: unknown): void {
    this.#isSettled = true;
    this.#done(outcome);
  }

  #getKey(place: number): Uint8Array {
    return this.#keys[place] ?? this.#query.key;
  }
}

const CHANGED: QuerySplitter = {
  getKeys: (request) =>
    (request as Plain<ChangedQuery>).shards.map(({ conversations }) =>
      conversations.subarray(0, ID_BYTES),
    ),
  select: (request, places) => {
    const { shards } = request as Plain<ChangedQuery>;
    return { shards: places.map((place) => shards[place]) };
  },
  merge: (parts) => ({
    shards: parts.flatMap(({ answer }) => (answer as Plain<ChangedAnswer>).shards),
  }),
};

const VIEWS: QuerySplitter = {
  getKeys: (request) => splitIds((request as Plain<ViewsQuery>).conversations),
  select: (request, places) => {
    const { conversations, messages, messagesOf } = request as Plain<ViewsQuery>;
    const ids = splitIds(conversations);
    return {
      conversations: joinIds(places.map((place) => ids[place] ?? NO_ID)),
      messages,
      // The positions are in ascending order, so the items that come first in the full query also come first in this
      // part.
      messagesOf: places.filter((place) => place < messagesOf).length,
    };
  },
  merge: mergeViews,
};

const DIVISIONS: Partial<Record<ScatterRequest['method'], QuerySplitter>> = {
  'Link.Changed': CHANGED,
  'Link.Views': VIEWS,
};

const NO_ID = new Uint8Array(ID_BYTES);

/** Merges the results in query order, stopping at the first conversation that did not fit in a store's response. */
function mergeViews(parts: readonly PartialResult[], count: number): object {
  let answered = count;
  const conversations: [place: number, view: unknown][] = [];
  const recent: [place: number, messages: unknown][] = [];
  for (const { places, answer } of parts) {
    const views = answer as Shallow<ViewsAnswer>;
    answered = Math.min(answered, places[views.answered] ?? count);
    for (const [i, place] of views.places.entries())
      conversations.push([places[place] ?? 0, views.conversations[i]]);
    for (const [i, place] of views.recentPlaces.entries())
      recent.push([places[place] ?? 0, views.recent[i]]);
  }
  const inOrder = (items: [number, unknown][]): unknown[] =>
    items
      .filter(([place]) => place < answered)
      .sort(([a], [b]) => a - b)
      .map(([, item]) => item);
  return { conversations: inOrder(conversations), recent: inOrder(recent), answered };
}
