/**
 * Scatter-gather for queries that span conversations in many shards. If those shards have different leaders, each store
 * is queried for its own part and the responses are merged. A store that no longer leads a shard rejects its part,
 * which is then split again.
 */
import type { Clock, Timers } from '../core/clock.ts';
import { PASSING, ParleyError } from '../core/errors.ts';
import type { Opened, Plain } from '../proto/codec.ts';
import type {
  ChangedAnswer,
  ChangedQuery,
  ViewsAnswer,
  ViewsQuery,
} from '../proto/gen/parley/broker/v1/link_pb.ts';
import type { Ask } from './api/routine.ts';
import { idsOf, joinIds } from './api/changes.ts';
import { QUERY_DEADLINE_MS, type Stores } from './stores.ts';

export type SpreadAsk = Extract<Ask, { ask: 'query' }>;
type Outcome = (outcome: unknown) => void;

interface SpreadParts {
  readonly stores: Stores;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Queries the leader of the key's shard. Transient errors are returned immediately. */
  readonly askOne: (ask: SpreadAsk, done: Outcome) => void;
}

/** The positions of this part's items in the full query, and the part's response. */
interface Part {
  readonly places: readonly number[];
  readonly answer: unknown;
}

/** Describes how a query splits into items, each belonging to one shard. */
interface Division {
  /** Returns, for each item, a conversation in that item's shard. */
  keys(request: object): readonly Uint8Array[];
  /** Returns the query restricted to these items. */
  part(request: object, places: readonly number[]): object;
  join(parts: readonly Part[], count: number): object;
}

const AGAIN_MS = 50;
const ID_BYTES = 16;

/** Returns false without sending anything if a single store can answer the whole query. */
export function askEachLeader(ask: SpreadAsk, done: Outcome, spread: SpreadParts): boolean {
  const division = DIVISIONS[ask.method];
  if (division === undefined || spread.stores.count === 1) return false;
  new SpreadQuestion(ask, done, division, spread).begin();
  return true;
}

class SpreadQuestion {
  readonly #ask: SpreadAsk;
  readonly #done: Outcome;
  readonly #division: Division;
  readonly #spread: SpreadParts;
  readonly #keys: readonly Uint8Array[];
  readonly #untilMs: number;
  readonly #answers: Part[] = [];
  #left: number;
  #isOver = false;

  constructor(ask: SpreadAsk, done: Outcome, division: Division, spread: SpreadParts) {
    this.#ask = ask;
    this.#done = done;
    this.#division = division;
    this.#spread = spread;
    this.#keys = division.keys(ask.request);
    this.#left = this.#keys.length;
    this.#untilMs = spread.clock.monotonicMs() + QUERY_DEADLINE_MS;
  }

  begin(): void {
    if (this.#left === 0) this.#settle(this.#division.join([], 0));
    else this.#divide([...this.#keys.keys()]);
  }

  #divide(places: readonly number[]): void {
    const byLeader = new Map<number, number[]>();
    for (const place of places) {
      const leader = this.#spread.stores.leaderOf(this.#keyOf(place));
      const own = byLeader.get(leader);
      if (own === undefined) byLeader.set(leader, [place]);
      else own.push(place);
    }
    for (const own of byLeader.values()) this.#askFor(own);
  }

  #askFor(places: readonly number[]): void {
    const part = {
      ...this.#ask,
      key: this.#keyOf(places[0] ?? 0),
      request: this.#division.part(this.#ask.request, places),
    };
    this.#spread.askOne(part, (outcome) => {
      if (this.#isOver) return;
      if (!(outcome instanceof ParleyError)) this.#answered({ places, answer: outcome });
      else if (PASSING.has(outcome.reason) && this.#spread.clock.monotonicMs() < this.#untilMs)
        this.#spread.timers.after(AGAIN_MS, () => this.#divide(places));
      else this.#settle(outcome);
    });
  }

  #answered(part: Part): void {
    this.#answers.push(part);
    this.#left -= part.places.length;
    if (this.#left === 0) this.#settle(this.#division.join(this.#answers, this.#keys.length));
  }

  #settle(outcome: unknown): void {
    this.#isOver = true;
    this.#done(outcome);
  }

  #keyOf(place: number): Uint8Array {
    return this.#keys[place] ?? this.#ask.key;
  }
}

const CHANGED: Division = {
  keys: (request) =>
    (request as Plain<ChangedQuery>).shards.map(({ conversations }) =>
      conversations.subarray(0, ID_BYTES),
    ),
  part: (request, places) => {
    const { shards } = request as Plain<ChangedQuery>;
    return { shards: places.map((place) => shards[place]) };
  },
  join: (parts) => ({
    shards: parts.flatMap(({ answer }) => (answer as Plain<ChangedAnswer>).shards),
  }),
};

const VIEWS: Division = {
  keys: (request) => idsOf((request as Plain<ViewsQuery>).conversations),
  part: (request, places) => {
    const { conversations, messages, messagesOf } = request as Plain<ViewsQuery>;
    const ids = idsOf(conversations);
    return {
      conversations: joinIds(places.map((place) => ids[place] ?? NO_ID)),
      messages,
      // Positions are ascending, so these items also come first in the part.
      messagesOf: places.filter((place) => place < messagesOf).length,
    };
  },
  join: joinViews,
};

const DIVISIONS: Partial<Record<SpreadAsk['method'], Division>> = {
  'Link.Changed': CHANGED,
  'Link.Views': VIEWS,
};

const NO_ID = new Uint8Array(ID_BYTES);

/** Merges in query order, up to the first conversation that did not fit in a store's response. */
function joinViews(parts: readonly Part[], count: number): object {
  let answered = count;
  const conversations: [place: number, view: unknown][] = [];
  const recent: [place: number, messages: unknown][] = [];
  for (const { places, answer } of parts) {
    const views = answer as Opened<ViewsAnswer>;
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
