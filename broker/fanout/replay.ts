/**
 * Pushes a shard's recorded events to one gateway that missed them. Frames are built from the current state, so a
 * conversation or marker never moves backward, and a user who has since been removed receives only the removal.
 */
import { encodeAccountEvent } from '../../core/wire/link-payload.ts';
import type { ConversationView } from '../conversation/contract.ts';
import type { FeedEvent, FeedHistory } from './feed-history.ts';
import type { Planner, PushOrigin } from './planner.ts';
import type { Outlet, Route, Routes } from './routes.ts';

/** A shard that this store leads. */
export interface FeedSource {
  readonly shard: number;
  readonly epoch: number;
  readonly applied: number;
  readonly history: FeedHistory;
  /** Returns undefined if the conversation is not in memory. */
  getView(conversation: Uint8Array): ConversationView | undefined;
  /** Returns undefined if the row is not in memory. */
  getRow(conversation: Uint8Array, sequence: number): Uint8Array | undefined;
}

/** The part of a shard's feed that a gateway has received. */
export interface FeedCursor {
  /** The gateway has the pushes of all entries up to this log index. */
  index: number;
  /** Whether it also has the row of the following entry. Rows are the only pushes that must not be repeated. */
  hasNextRow: boolean;
}

export interface ReplayBudget {
  /** The remaining work. An event costs one unit, plus one for each member that it may be sent to. */
  work: number;
  readonly hasRoom: () => boolean;
}

interface ReplayOptions {
  readonly planner: Planner;
  readonly routes: Routes;
  readonly gateway: Outlet;
}

export class Replay {
  readonly #gateway: Outlet;
  readonly #routes: Routes;
  /** Writes to the gateway even though its feed is paused. */
  readonly #outlet: Outlet;
  readonly #planner: Planner;
  /** The row that is being replayed. Members who joined after that row do not receive it. */
  #row: { readonly view: ConversationView; readonly sequence: number } | undefined;

  constructor({ planner, routes, gateway }: ReplayOptions) {
    this.#gateway = gateway;
    this.#routes = routes;
    const { out } = gateway;
    this.#outlet = {
      out,
      isWritable: true,
      admit: () => true,
      planned: [],
      takesArrivals: false,
      get takesMemberships() {
        return gateway.takesMemberships === true;
      },
    };
    this.#planner = planner.withRoutes({
      get: (user) => this.#getRoutes(user),
      getFollowers: (conversation) =>
        routes.getFollowers(conversation)?.has(gateway) === true
          ? new Set([this.#outlet])
          : undefined,
    });
  }

  /**
   * Pushes whole entries and advances the cursor. Returns `paused` if the budget ran out, and `lost` if something that
   * the gateway missed is no longer in memory.
   */
  run(source: FeedSource, cursor: FeedCursor, budget: ReplayBudget): 'done' | 'paused' | 'lost' {
    const { shard, epoch, history } = source;
    if (cursor.index < history.floor) return 'lost';
    const receivedRow = cursor.hasNextRow ? cursor.index + 1 : 0;
    for (const event of history.readAfter(cursor.index)) {
      const { index } = event;
      if (index > cursor.index) {
        if (budget.work <= 0 || !budget.hasRoom()) return 'paused';
        cursor.index = index;
        cursor.hasNextRow = false;
      }
      if (event.kind === 'row' && index === receivedRow) continue;
      if (!this.#push(source, { shard, epoch, index }, event, budget)) return 'lost';
    }
    return 'done';
  }

  #push(source: FeedSource, origin: PushOrigin, event: FeedEvent, budget: ReplayBudget): boolean {
    const { kind, subject, user } = event;
    const planner = this.#planner;
    budget.work--;
    if (kind === 'sessionRevoked') {
      const payload = encodeAccountEvent({ is: 'session-revoked', session: subject });
      planner.sendAccountEntry(origin, user, payload);
      return true;
    }
    if (kind === 'directory') {
      planner.sendDirectoryChange(origin, {
        user,
        conversation: subject,
        joinSequence: event.sequence,
      });
      return true;
    }
    const view = source.getView(subject);
    if (view === undefined) return false;
    if (kind === 'row' || kind === 'resource') budget.work -= view.memberCount;
    if (kind === 'row') {
      const row = source.getRow(subject, event.sequence);
      if (row !== undefined) this.#pushRow(origin, view, row, event.sequence);
      return row !== undefined;
    }
    if (kind === 'resource') planner.broadcastConversation(origin, view);
    else if (kind === 'left') planner.sendRemoved(origin, subject, user);
    else if (view.getMembership(user) !== 'member') return true;
    else if (kind === 'joined') planner.sendConversation(origin, view, user);
    else planner.sendRegisterChange(origin, view, { user, what: kind });
    return true;
  }

  #pushRow(origin: PushOrigin, view: ConversationView, row: Uint8Array, sequence: number): void {
    this.#row = { view, sequence };
    this.#planner.sendMentions(origin, view, row);
    this.#planner.gather(view, NO_SENDER);
    this.#planner.deliver(origin, view, row, sequence);
    this.#row = undefined;
  }

  #getRoutes(user: Uint8Array): readonly Route[] | undefined {
    const routes = this.#routes.get(user)?.filter(({ outlet }) => outlet === this.#gateway);
    if (routes === undefined || routes.length === 0) return undefined;
    const row = this.#row;
    if (row !== undefined && (row.view.member(user, user)?.joinSequence ?? Infinity) > row.sequence)
      return undefined;
    return routes.map(({ handle }) => ({ outlet: this.#outlet, handle }));
  }
}

const NO_SENDER = new Uint8Array(16);
