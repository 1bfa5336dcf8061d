/**
 * A window of at most 200 replies in one thread, below their root. Pages come from `Threads.Get`, so the cost does not
 * depend on the size of the conversation. They pass through sync, which decrypts and caches them.
 */
import type { Place, TimelineState } from '../conversation-interface.ts';
import { isHidden } from '../log/hidden-messages.ts';
import { pickNewer } from '../log/message-merge.ts';
import { findHoles, type Span } from '../log/ranges.ts';
import { getThreadFields } from '../log/thread-summary.ts';
import type { Message, Sequence } from '../protocol/contract.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import type { ThreadSummary } from '../protocol/thread-contract.ts';
import { Cell, isShallowEqual } from '../store.ts';
import { withUnreadMark } from '../views/marked-unread.ts';
import type { LiveConversation } from '../views/conversation.ts';
import { getRowKey, RowBuilder } from '../views/timeline-rows.ts';
import type { AttachedTimeline } from '../views/view-context.ts';
import { PAGE_ROWS, ROWS_MAX } from '../views/timeline.ts';
import type { GetThreadResponse } from '../protocol/methods.ts';

/** The number of cached messages that are scanned for replies to show before the server responds. */
const SCANNED_MAX = 500;
const PAGE_TRIES = 3;
const END = Number.MAX_SAFE_INTEGER;

type Position = Partial<Record<'before' | 'after' | 'around', Sequence>>;

interface ThreadHooks {
  /** `lacksUnread` is true if a load has failed and the window has only some of the unread replies. */
  onSummary(summary: ThreadSummary, lacksUnread: boolean): void;
  markRead(sequence: Sequence): void;
  /** Keeps the read marker from being reported, or releases it. */
  holdRead(isHeld: boolean): void;
  onOnline(): void;
  onClose(): void;
}

export class ThreadTimeline implements AttachedTimeline {
  readonly threadRoot: Sequence;
  readonly #conversation: LiveConversation;
  readonly #hooks: ThreadHooks;
  readonly #builder = new RowBuilder();
  readonly #state = new Cell<TimelineState>(
    { rows: [], first: 1, head: 0, below: 0, atEnd: true },
    isShallowEqual,
  );
  /** The root and the window's replies. During a load, it also collects replies outside the window. */
  readonly #messages = new Map<Sequence, Message>();
  #span: Span;
  #isFollowing = true;
  #isClosed = false;
  #loading: TimelineState['loading'];
  /** Incremented on each load, so that the response to an earlier load is ignored. */
  #loadId = 0;
  #failure: { readonly reason: Reason; retry(): Promise<void> } | undefined;
  #newFrom: Sequence | undefined;
  /** The window has every reply up to this row. A later hole in the log may hide replies. */
  #checkedThrough: Sequence = END;
  /** The newest reply that the server lists but this device cannot show, such as one with invalid ciphertext. */
  #lastInvalid: Sequence = 0;

  constructor(conversation: LiveConversation, root: Sequence, hooks: ThreadHooks) {
    this.#conversation = conversation;
    this.threadRoot = root;
    this.#hooks = hooks;
    this.#span = { from: root, through: END };
  }

  get(): TimelineState {
    return this.#state.get();
  }

  subscribe(fn: () => void): () => void {
    return this.#state.subscribe(fn);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#loadId += 1;
    this.#conversation.closed(this);
    this.#hooks.holdRead(false);
    this.#hooks.onClose();
  }

  getSpan(): Span {
    return { from: this.threadRoot, through: this.#span.through };
  }

  follow(isFollowing: boolean): void {
    if (this.#isFollowing === isFollowing) return;
    this.#isFollowing = isFollowing;
    if (isFollowing && this.#span.through < END) void this.moveTo('latest');
  }

  onSent(): void {
    this.follow(true);
  }

  moveTo(place: Place): Promise<void> {
    const { context, id } = this.#conversation;
    // Reading a cached reply clears the mark.
    const initialMark = context.markedUnread.find(id, this.threadRoot);
    return this.#load('jump', async () => {
      if (this.#messages.size === 0) await this.reload();
      const target = await this.#locate(place);
      // Offline, the cached summary places the divider. Opening at the end would mark the replies above as read.
      const cached = this.#messages.get(this.threadRoot)?.thread;
      if (place === 'first-unread' && cached?.unreadCount && !context.isReady())
        this.#newFrom = Math.max(cached.readThrough ?? 0, this.threadRoot) + 1;
      const page = await this.#fetch(target === undefined ? {} : { around: target });
      const { unreadCount, readThrough = 0 } = page.root.thread ?? {};
      const span = this.#toWindow(page);
      const mark = context.markedUnread.find(id, this.threadRoot) ?? initialMark;
      const { unreadFrom } = withUnreadMark({ unread: 0, mentions: 0, readThrough }, mark);
      if (place !== 'first-unread' || !(unreadCount || unreadFrom)) return span;
      this.#newFrom = unreadFrom ?? Math.max(readThrough, this.threadRoot) + 1;
      if (this.#newFrom >= span.from) return span;
      return this.#toWindow(await this.#fetch({ around: this.#newFrom }));
    });
  }

  async more(edge: 'older' | 'newer'): Promise<void> {
    if (this.#loading !== undefined) return;
    if (this.#failure !== undefined) return this.#failure.retry();
    const { from, through } = this.#span;
    if (edge === 'older' && from > this.threadRoot)
      await this.#load(edge, async () => ({
        ...this.#toWindow(await this.#fetch({ before: from })),
        through,
      }));
    else if (edge === 'newer' && through < END) await this.#loadAfter(through);
  }

  take(changed: ReadonlyMap<Sequence, Message>): void {
    for (const message of changed.values()) this.#put(message);
    this.#trim(this.#isFollowing);
    this.refresh();
  }

  async reload(): Promise<void> {
    const { context, id } = this.#conversation;
    const read = (through: Sequence): Promise<readonly Message[]> =>
      context.history.readMessages(id, {
        from: this.threadRoot,
        through,
        limit: SCANNED_MAX,
        isNewest: true,
      });
    const [root] = await read(this.threadRoot);
    if (root === undefined) return;
    for (const message of [root, ...(await read(root.thread?.lastSequence ?? 0))])
      this.#put(message);
    this.refresh();
  }

  erase({ from, through }: Span): void {
    for (const sequence of this.#messages.keys())
      if (from <= sequence && sequence <= through) this.#messages.delete(sequence);
    this.refresh();
  }

  onOnline(): void {
    void this.#failure?.retry();
    this.#hooks.onOnline();
  }

  refresh(): void {
    if (this.#isClosed) return;
    const summary = this.#messages.get(this.threadRoot)?.thread ?? {};
    const { readThrough = 0, unreadCount = 0 } = summary;
    const isUnread = ({ sequence }: Message): boolean =>
      sequence > Math.max(readThrough, this.threadRoot);
    const lacksUnread =
      this.#failure !== undefined && this.#listWindow().filter(isUnread).length < unreadCount;
    this.#hooks.onSummary(summary, lacksUnread);
    this.#state.set(this.#compute());
    this.#fetchMissedReplies();
    this.#skipInvalidReplies();
  }

  /** The user cannot read a reply that has no row, so it would stay unread. */
  #skipInvalidReplies(): void {
    const { readThrough = 0 } = this.#messages.get(this.threadRoot)?.thread ?? {};
    if (this.#lastInvalid <= readThrough || this.#loading || this.#span.through < END) return;
    const lastShown = this.#listWindow().at(-1)?.sequence ?? END;
    if (lastShown <= Math.max(readThrough, this.threadRoot))
      this.#hooks.markRead(this.#lastInvalid);
  }

  /** After a long disconnect, sync skips rows, and some of them may be replies. */
  #fetchMissedReplies(): void {
    const log = this.#conversation.context.getLog(this.#conversation.id);
    if (log === undefined || this.#loading || this.#failure || this.#span.through < END) return;
    const after = this.#checkedThrough;
    if (after >= log.cursor) return;
    this.#checkedThrough = log.cursor;
    if (findHoles(log.ranges, { from: after + 1, through: log.cursor }).length > 0)
      void this.#loadAfter(after);
  }

  #loadAfter(after: Sequence): Promise<void> {
    return this.#load('newer', async () => ({
      ...this.#toWindow(await this.#fetch({ after })),
      from: this.#span.from,
    }));
  }

  /** `read` fetches replies and returns the new window. */
  async #load(
    kind: NonNullable<TimelineState['loading']>,
    read: () => Promise<Span>,
  ): Promise<void> {
    if (this.#isClosed) return;
    const loadId = ++this.#loadId;
    this.#loading = kind;
    this.#failure = undefined;
    // The user can read cached replies during a jump. Their marker would clear the count that the divider depends on.
    this.#hooks.holdRead(kind === 'jump');
    this.refresh();
    const result = await read().catch(getReason);
    if (loadId !== this.#loadId) return;
    if (typeof result === 'string')
      this.#failure = { reason: result, retry: () => this.#load(kind, read) };
    else this.#span = result;
    this.#loading = undefined;
    this.#trim(kind !== 'older');
    if (this.#span.through < END) this.#isFollowing = false;
    this.refresh();
    this.#hooks.holdRead(false);
  }

  async #locate(place: Place): Promise<Sequence | undefined> {
    if (typeof place === 'string') return undefined;
    if ('sequence' in place) return place.sequence;
    if ('key' in place)
      return [...this.#messages.values()].find((each) => getRowKey(each) === place.key)?.sequence;
    const { context, id } = this.#conversation;
    const page = await context.history.readPage(id, { atTimeMs: place.at.getTime(), limit: 1 });
    return page.messages?.[0]?.sequence;
  }

  async #fetch(position: Position): Promise<GetThreadResponse> {
    const { context, id } = this.#conversation;
    // Sync discards messages until the conversation list has arrived.
    if (!context.isReady() || context.getLog(id) === undefined)
      throw new ClientError('BACKEND_UNAVAILABLE', 'not connected');
    const request = { conversationId: id, root: this.threadRoot, limit: PAGE_ROWS, ...position };
    for (let tries = 0; tries < PAGE_TRIES; tries++) {
      const { pushCount } = context.history;
      const page = await context.call('Threads.Get', request);
      const { root, replies, asOf = 0 } = page;
      const stored = await Promise.all(
        [root, ...replies].map((each) => this.#store(each, { asOf, pushCount })),
      );
      if (stored.includes(false)) continue;
      if (position.before === undefined && !page.hasNewer) this.#checkedThrough = asOf;
      return page;
    }
    throw new ClientError('BACKEND_UNAVAILABLE', 'the thread is changing too fast');
  }

  /** Stores the message as its own page, because the rows between two replies are unknown. Returns false if it is outdated. */
  async #store(
    message: Message,
    { asOf, pushCount }: { asOf: Sequence; pushCount: number },
  ): Promise<boolean> {
    const { context, id } = this.#conversation;
    const covers = { from: message.sequence, through: message.sequence };
    const isTaken = await new Promise<boolean>((done) =>
      context.history.push({
        is: 'page',
        conversationId: id,
        answer: { messages: [message], asOf },
        covers,
        pushCount,
        done,
      }),
    );
    const [stored] = await context.history.readMessages(id, {
      ...covers,
      limit: 1,
      isNewest: true,
    });
    if (stored === undefined) return isTaken;
    this.#put(stored);
    if (!this.#messages.has(stored.sequence))
      this.#lastInvalid = Math.max(this.#lastInvalid, stored.sequence);
    return isTaken;
  }

  #toWindow({ replies, hasOlder, hasNewer }: GetThreadResponse): Span {
    return {
      from: (hasOlder && replies[0]?.sequence) || this.threadRoot,
      through: (hasNewer && replies.at(-1)?.sequence) || END,
    };
  }

  #put(incoming: Message): void {
    const { sequence } = incoming;
    const message = pickNewer(this.#messages.get(sequence), incoming);
    const resource = this.#conversation.context.getLog(this.#conversation.id)?.resource;
    const isReply = !message.deleted && getThreadFields(message).threadRoot === this.threadRoot;
    const isShown =
      (isReply || sequence === this.threadRoot) && !(resource && isHidden(resource, sequence));
    if (isShown) this.#messages.set(sequence, message);
    else this.#messages.delete(sequence);
  }

  #listWindow(): Message[] {
    const { from, through } = this.#span;
    return [...this.#messages.values()]
      .filter(({ sequence }) => from <= sequence && sequence <= through)
      .sort((a, b) => a.sequence - b.sequence);
  }

  #trim(keepsNewest: boolean): void {
    if (this.#loading !== undefined) return;
    const shown = this.#listWindow();
    let { from, through } = this.#span;
    if (shown.length > ROWS_MAX) {
      if (keepsNewest) from = shown.at(-ROWS_MAX)?.sequence ?? from;
      else through = shown[ROWS_MAX - 1]?.sequence ?? through;
    }
    this.#span = { from, through };
    for (const sequence of this.#messages.keys())
      if (sequence !== this.threadRoot && (sequence < from || sequence > through))
        this.#messages.delete(sequence);
  }

  #compute(): TimelineState {
    const root = this.threadRoot;
    const input = this.#conversation.rowsInput();
    const messages = this.#listWindow();
    const rows = this.#builder.build({
      ...input,
      messages,
      holes: [],
      pending: input.pending.filter(
        ({ entry: { action } }) => action.is === 'message' && action.content.threadRoot === root,
      ),
      // Replies quote their root only for clients that do not show threads.
      getQuote: (sequence) => (sequence === root ? undefined : input.getQuote(sequence)),
    });
    const previous = this.#state.get().rows;
    const {
      lastSequence = root,
      unreadCount = 0,
      replyCount = 0,
    } = this.#messages.get(root)?.thread ?? {};
    const atEnd = this.#span.through === END;
    // Cached replies need no error while offline, because the load is repeated on the next connection.
    const isWhole = atEnd && messages[0]?.sequence === root && messages.length > replyCount;
    const failure = isWhole && !this.#conversation.context.isReady() ? undefined : this.#failure;
    const isLoaded = atEnd && this.#span.from <= root && !this.#loading && !failure;
    return {
      rows: isShallowEqual(previous, rows) ? previous : rows,
      first: this.#span.from > root ? root : (messages[0]?.sequence ?? root),
      head: lastSequence,
      below: atEnd ? 0 : unreadCount,
      atEnd,
      ...(isLoaded && rows.length === 0 && { isEmpty: true }),
      ...(this.#newFrom !== undefined && { newFrom: this.#newFrom }),
      ...(this.#loading && { loading: this.#loading }),
      ...(failure && { failed: failure.reason }),
    };
  }
}
