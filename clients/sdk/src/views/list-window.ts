/** The conversation list. Keeps all conversations sorted and builds rows for the visible part. */
import type { ConnectionState } from '../client-interface.ts';
import type { ConversationRow, Filter, ListQuery, ListWindow } from '../conversation-interface.ts';
import type { Store } from '../store.ts';
import type { ConversationId, UserId } from '../protocol/contract.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { getQueuedServerMs } from '../outbox/outbox-entry.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { LocalState } from '../local/local-state.ts';
import type { UserStore } from '../people/users.ts';
import { matchesName, splitQuery } from '../../../../core/portable/search/name-search.ts';
import { Cell, isShallowEqual } from '../store.ts';
import { unreadCount } from '../log/unread.ts';

/** The list's data source and refresh scheduling. */
export interface ListSource {
  readonly unlisted?: readonly ConversationId[] | undefined;
  logs(): Iterable<ConversationLog>;
  row(id: ConversationId): ConversationRow;
  /** Returns the names that a text filter matches against. */
  getNames(log: ConversationLog): readonly string[];
  /** Returns when this user's newest pending message was written, in estimated server time, or undefined if there is none. */
  pendingTimeMs(id: ConversationId): number | undefined;
  /** Whether to list the conversation even though it does not exist on the server, because it has a draft or is a group created offline. */
  shouldList(id: ConversationId): boolean;
  freshness(): 'cached' | 'catching-up' | 'live';
  /** Schedules one call to `fn`, coalescing repeated requests. */
  schedule(fn: () => void): void;
  closed(window: LiveListWindow): void;
}

type State = ReturnType<ListWindow['get']>;

const SHOWN_MAX = 200;
const SHOWN_FIRST = 50;

export class LiveListWindow implements ListWindow {
  /** The whole list, in order. Notifies after every change to any conversation. */
  readonly logs: Cell<readonly ConversationLog[]> = new Cell<readonly ConversationLog[]>([]);
  readonly order: ListWindow['order'] = this.logs;
  readonly #source: ListSource;
  readonly #filter: Filter;
  readonly #text: string;
  readonly #includesHidden: boolean | undefined;
  readonly #ids: ReadonlySet<ConversationId> | undefined;
  readonly #state: Cell<State>;
  #start = 0;
  #count = SHOWN_FIRST;
  #isClosed = false;
  readonly #refreshNow = (): void => this.#refresh();

  constructor(source: ListSource, query: ListQuery) {
    this.#source = source;
    this.#filter = query.filter;
    this.#includesHidden = query.includeHidden;
    this.#text = query.text ?? '';
    this.#ids = query.ids && new Set(query.ids);
    this.logs.set(this.#computeOrder());
    this.#state = new Cell<State>(this.#compute(undefined), isShallowEqual);
  }

  get(): State {
    return this.#state.get();
  }

  subscribe(fn: () => void): () => void {
    return this.#state.subscribe(fn);
  }

  show(start: number, count: number): void {
    this.#start = Math.max(0, start);
    this.#count = Math.min(Math.max(1, count), SHOWN_MAX);
    this.#state.set(this.#compute(this.#state.get()));
  }

  close(): void {
    this.#isClosed = true;
    this.#source.closed(this);
  }

  /** Called when a row in the list may have changed. */
  changed(): void {
    if (!this.#isClosed) this.#source.schedule(this.#refreshNow);
  }

  #refresh(): void {
    if (this.#isClosed) return;
    this.logs.set(this.#computeOrder());
    this.#state.set(this.#compute(this.#state.get()));
  }

  #compute(held: State | undefined): State {
    const shown = this.logs.get().slice(this.#start, this.#start + this.#count);
    const rows = shown.map(({ id }) => this.#source.row(id));
    const isSame =
      held?.rows.length === rows.length && rows.every((row, i) => row === held.rows[i]);
    return {
      total: this.logs.get().length,
      start: this.#start,
      rows: isSame ? held.rows : rows,
      freshness: this.#source.freshness(),
    };
  }

  /** Sorts by match, then pinned conversations first, then by newest message, including this user's pending messages. */
  #computeOrder(): readonly ConversationLog[] {
    const found: { log: ConversationLog; rank: number; timeMs: number }[] = [];
    for (const log of this.#source.logs()) {
      if (this.#ids?.has(log.id) === false) continue;
      const pendingMs = this.#source.pendingTimeMs(log.id);
      if (!this.#isShown(log, pendingMs !== undefined)) continue;
      const { me, lastMessage, createTimeMs } = log.resource;
      const lastMs = lastMessage?.timeMs ?? createTimeMs ?? 0;
      const timeMs = Math.max(lastMs, pendingMs ?? 0);
      found.push({ log, rank: 2 * this.#rankMatch(log) + Number(me?.pinned !== true), timeMs });
    }
    found.sort((a, b) => a.rank - b.rank || b.timeMs - a.timeMs || (a.log.id < b.log.id ? -1 : 1));
    return found.map((each) => each.log);
  }

  /** Exact names come first. Group DMs come last, so that a message meant for one of their members does not reach all. */
  #rankMatch(log: ConversationLog): number {
    if (this.#text === '') return 0;
    if (log.resource.groupDm === true) return 2;
    const words = splitQuery(this.#text).join();
    return this.#source.getNames(log).some((name) => splitQuery(name).join() === words) ? 0 : 1;
  }

  #isShown(log: ConversationLog, hasPending: boolean): boolean {
    if (log.resource.deleted && !hasPending) return false;
    // Like a DM, a group DM appears with its first message.
    const isUnused = log.resource.groupDm === true && log.head <= 1;
    const isKept = (log.isOnServer && !isUnused) || hasPending || this.#source.shouldList(log.id);
    // Hide a conversation that this user has left, unless they still have unsent messages in it. It can still be found
    // by searching for its name.
    const isLeft = log.resource.me?.role === '';
    if (!isKept || (isLeft && !hasPending && this.#text === '')) return false;
    const isArchived = log.resource.me?.archived === true;
    // Searching by name also finds archived conversations.
    const isSearch = this.#filter === 'all' && this.#text !== '';
    const isHidden =
      (!isSearch && isArchived !== (this.#filter === 'archived')) ||
      this.#source.unlisted?.includes(log.id);
    if (isHidden && !this.#includesHidden) return false;
    if (this.#filter === 'groups' && log.resource.kind !== 'group') return false;
    if (this.#filter === 'unread' || this.#filter === 'mentions') {
      const unread = unreadCount(log.unread);
      const isMarked = log.resource.me?.markedUnread === true;
      const { mentions } = isMarked ? this.#source.row(log.id) : unread;
      if (this.#filter === 'mentions' ? mentions === 0 : unread.messages === 0 && !isMarked)
        return false;
    }
    return this.#text === '' || matchesName(this.#text, ...this.#source.getNames(log));
  }
}

/** The client components that the list builds its rows from. */
interface ListDependencies {
  readonly own: LocalState;
  readonly people: UserStore;
  readonly connection: Store<ConnectionState>;
  /** Each start and takeover creates a new outbox. */
  outbox(): Outbox;
  logs(): Iterable<ConversationLog>;
  me(): UserId;
}

export function createListSource(
  deps: ListDependencies,
): Omit<ListSource, 'row' | 'schedule' | 'closed'> {
  const { own, people: users, connection } = deps;
  return {
    logs: () => deps.logs(),
    getNames: ({ resource: { kind, name = '', peerUserId = '', memberUserIds } }) =>
      memberUserIds?.filter((id) => id !== deps.me()).flatMap((id) => users.getNames(id)) ??
      (kind === 'group' ? [name] : users.getNames(peerUserId)),
    pendingTimeMs: (id) => {
      const newest = deps.outbox().entries.getEntries(id).at(-1);
      return newest === undefined ? undefined : getQueuedServerMs(newest);
    },
    shouldList: (id) => own.drafts.has(id) || own.groups.has(id),
    freshness: () => {
      const { phase, unavailable } = connection.get();
      if (unavailable?.all === true) return 'cached';
      return phase === 'live' || phase === 'catching-up' ? phase : 'cached';
    },
  };
}
