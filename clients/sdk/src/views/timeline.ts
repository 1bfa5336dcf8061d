/**
 * A window of at most 200 rows over a conversation. Rows cached on this device are shown immediately. Missing ranges
 * appear as holes, which are filled automatically while the window is open and the server is reachable.
 */
import type { Place, TimelineOptions, TimelineState } from '../conversation-interface.ts';
import type { ListMessagesAnswer, Message, Sequence } from '../protocol/contract.ts';
import type { AttachedTimeline, ViewContext } from './view-context.ts';
import { getCoveredRange, type PageRequest } from '../sync/page-coverage.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import { SYSTEM_USER_ID } from '../protocol/ids.ts';
import { isControl, isCountable, pickNewer } from '../log/message-merge.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { hasDisappeared } from '../log/expiry.ts';
import { findWindowHoles, type Ranges, type Span, findSpan } from '../log/ranges.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import { Cell, isShallowEqual } from '../store.ts';
import { getRowKey, RowBuilder, type RowsInput } from './timeline-rows.ts';
import { unreadCount } from '../log/unread.ts';
import { getThreadFields, isHiddenReply } from '../log/thread-summary.ts';
import type { ThreadFields } from '../protocol/thread-contract.ts';

export const ROWS_MAX = 200;
export const PAGE_ROWS = 50;
/** The number of pages that a window loads automatically before the user scrolls. */
const FILLS_MAX = 4;
const RETRIES_MAX = 3;
const BACKEND_FIELDS: readonly string[] = ['custom', 'lockedProperties'];

export interface TimelineOwner {
  readonly info: { get(): { readonly unreadFrom?: Sequence } };
  readonly id: string;
  rowsInput(): Omit<RowsInput, 'messages' | 'holes'>;
  closed(timeline: AttachedTimeline): void;
}

type Loading = 'older' | 'newer' | 'jump';

export class WindowTimeline implements AttachedTimeline {
  readonly #hidesReplies: boolean;
  readonly #hidesBackendUpdates: boolean;
  readonly #collapses: boolean;
  readonly #context: ViewContext;
  readonly #owner: TimelineOwner;
  readonly #builder = new RowBuilder();
  readonly #state: Cell<TimelineState>;
  /** The messages in the window, keyed by sequence number. */
  #messages = new Map<Sequence, Message>();
  /** Messages that changed while a jump was loading. The response to the jump is older than these and must not overwrite them. */
  #changedDuringJump = new Map<Sequence, Message>();
  /**
   * The range of sequence numbers that the window covers. `#through` is ignored while the window is at the end of the
   * conversation.
   */
  #from: Sequence = 1;
  #through: Sequence = 0;
  #isAtEnd = true;
  #isFollowing = true;
  #isClosed = false;
  #isFilling = false;
  #fillCount = 0;
  #belowCount = 0;
  /** Incremented for each hidden message, so that paging can detect a page of hidden messages. */
  #hiddenCount = 0;
  /** Whether the latest fetched page contained hidden messages. */
  #wasPageSparse = false;
  #lastExpired: Sequence = 0;
  #loading: Loading | undefined;
  #failure: Reason | undefined;
  #newFrom: Sequence | undefined;
  /** Incremented on each jump, so that the response to an earlier jump is ignored. */
  #jumpId = 0;

  constructor(context: ViewContext, owner: TimelineOwner, options: TimelineOptions) {
    this.#hidesReplies = options.hideThreadReplies === true;
    this.#hidesBackendUpdates = options.hideBackendUpdates === true;
    this.#collapses = options.collapseUnreadable === true;
    this.#context = context;
    this.#owner = owner;
    const log = context.getLog(owner.id);
    const unread = log?.unread;
    // Check the unread count, because the user's own messages and service rows can follow the read marker without being
    // unread.
    if (unread !== undefined && unreadCount(unread).messages > 0)
      this.#newFrom = unread.readThrough + 1;
    this.#newFrom = owner.info.get().unreadFrom ?? this.#newFrom;
    this.#from = (log?.cursor ?? 0) + 1;
    this.#state = new Cell<TimelineState>(this.#compute(), isShallowEqual);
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
    this.#jumpId += 1;
    this.#messages.clear();
    this.#owner.closed(this);
  }

  getSpan(): Span {
    const isWhole = this.#isAtEnd || this.#loading === 'jump';
    return { from: this.#from, through: isWhole ? Number.MAX_SAFE_INTEGER : this.#through };
  }

  follow(isFollowing: boolean): void {
    if (this.#isFollowing === isFollowing || this.#isClosed) return;
    this.#isFollowing = isFollowing;
    const log = this.#context.getLog(this.#owner.id);
    if (!isFollowing && this.#isAtEnd && log !== undefined) {
      this.#isAtEnd = false;
      this.#through = Math.max(log.cursor, this.#getNewestSequence());
      this.#belowCount = 0;
    } else if (isFollowing && !this.#isAtEnd) this.#catchUp();
  }

  /** Moves the window to the end of the conversation after the user sends a message. */
  onSent(): void {
    this.follow(true);
    if (!this.#isAtEnd) this.moveTo('latest').catch(() => undefined);
    this.refresh();
  }

  async moveTo(place: Place): Promise<void> {
    const jump = ++this.#jumpId;
    this.#changedDuringJump = new Map();
    this.#setLoading('jump');
    try {
      const hiddenCount = this.#hiddenCount;
      await this.#jumpTo(place, jump);
      const hasHidden = (): boolean => jump === this.#jumpId && this.#hiddenCount > hiddenCount;
      const isAboveUnread =
        place === 'first-unread' && this.#getNewestSequence() < (this.#newFrom ?? 0);
      if (hasHidden() && isAboveUnread) await this.#loadVisible('newer');
      if (hasHidden() && this.#messages.size === 0) await this.#loadVisible('older');
      if (jump === this.#jumpId) this.#failure = undefined;
    } catch (error) {
      if (jump === this.#jumpId) this.#failure = getReason(error);
    }
    if (jump !== this.#jumpId) return;
    this.#setLoading(undefined);
    this.#fill();
  }

  async more(edge: 'older' | 'newer'): Promise<void> {
    if (this.#isClosed || this.#loading !== undefined) return;
    const jump = this.#jumpId;
    this.#fillCount = 0;
    this.#setLoading(edge);
    try {
      await this.#loadVisible(edge);
      this.#failure = undefined;
    } catch (error) {
      this.#failure = getReason(error);
    }
    if (jump !== this.#jumpId) return;
    this.#trim(edge === 'older' ? 'newest' : 'oldest');
    this.#setLoading(undefined);
    this.#fill();
  }

  /** Updates the window with messages that changed in the cache as a result of pushed rows, fetched pages or syncs. */
  take(changed: ReadonlyMap<Sequence, Message>): void {
    const me = this.#context.me();
    for (const [sequence, message] of changed) {
      if (this.#loading === 'jump') this.#changedDuringJump.set(sequence, message);
      if (sequence < this.#from) continue;
      if (this.#isWithin(message)) this.#put(message);
      else if (
        message.senderUserId !== me &&
        isCountable(message.content) &&
        !message.thread &&
        !this.#isHidden(message)
      )
        this.#belowCount += 1;
    }
    // While older messages are loading, the user is looking at the oldest rows, so the newest are trimmed afterwards
    // instead.
    if (this.#isAtEnd && this.#loading !== 'older') this.#trim('oldest');
    this.refresh();
    this.#fill();
  }

  async reload(): Promise<void> {
    const jump = this.#jumpId;
    const range = { ...this.getSpan(), limit: ROWS_MAX, isNewest: true };
    const messages = await this.#context.history.readMessages(this.#owner.id, range);
    if (jump === this.#jumpId) this.take(new Map(messages.map((each) => [each.sequence, each])));
  }

  /** Removes erased rows. */
  erase(span: Span): void {
    for (const sequence of this.#messages.keys())
      if (span.from <= sequence && sequence <= span.through) this.#messages.delete(sequence);
    this.refresh();
  }

  refresh(): void {
    if (this.#isClosed) return;
    this.#state.set(this.#compute());
    this.#skipExpired();
  }

  /** The server stops counting only so many expired messages, and the rest have no row that the user could read. */
  #skipExpired(): void {
    const log = this.#context.getLog(this.#owner.id);
    if (!log || !this.#isAtEnd || this.#loading || log.resource.me?.markedUnread) return;
    const { readThrough } = log.unread;
    if (this.#lastExpired <= readThrough || unreadCount(log.unread).messages === 0) return;
    const isNothingToRead =
      this.#from <= Math.max(readThrough + 1, log.first) &&
      this.#findHoles().every(({ through }) => through <= readThrough) &&
      this.#getNewestSequence() <= readThrough;
    if (isNothingToRead) this.#context.markRead(log.id, this.#lastExpired);
  }

  /** Called on reconnect. Retries anything that failed while offline. */
  onOnline(): void {
    if (this.#isClosed) return;
    this.#failure = undefined;
    this.#fillCount = 0;
    this.refresh();
    this.#fill();
  }

  async #jumpTo(place: Place, jump: number): Promise<void> {
    if (place === 'latest') return this.#loadLatest(jump);
    if (place === 'first-unread') {
      if (this.#newFrom === undefined) return this.#loadLatest(jump);
      return this.#loadAround(this.#newFrom, jump);
    }
    if ('sequence' in place) return this.#loadAround(place.sequence, jump);
    if ('key' in place) return this.#loadAtKey(place.key, jump);
    const atTimeMs = place.at.getTime();
    const { messages, coveredFrom } = await this.#context.history.readPage(this.#owner.id, {
      atTimeMs,
      omitThreadReplies: this.#hidesReplies,
    });
    const found = messages?.findLast(({ timeMs = 0 }) => timeMs <= atTimeMs) ?? messages?.[0];
    // The page is empty if only thread replies surround that time.
    const sequence = found?.sequence ?? coveredFrom;
    return sequence ? this.#loadAround(sequence, jump) : this.#loadLatest(jump);
  }

  async #loadLatest(jump: number): Promise<void> {
    const log = this.#context.getLog(this.#owner.id);
    // Messages that were fetched without their replies would be scattered across a hole.
    const wholeFrom =
      log?.main && !this.#hidesReplies && this.#context.isReady()
        ? (findSpan(log.ranges, log.cursor)?.from ?? log.cursor + 1)
        : undefined;
    const range = { from: wholeFrom ?? log?.first ?? 1, through: Number.MAX_SAFE_INTEGER };
    const messages = await this.#context.history.readMessages(this.#owner.id, {
      ...range,
      limit: PAGE_ROWS,
      isNewest: true,
    });
    if (jump !== this.#jumpId) return;
    this.#isAtEnd = true;
    this.#isFollowing = true;
    this.#belowCount = 0;
    const oldest = messages[0]?.sequence;
    const isFull = messages.length >= PAGE_ROWS && oldest !== undefined;
    const spanFrom = wholeFrom ?? (log && this.#getRanges(log)[0]?.from) ?? (log?.cursor ?? 0) + 1;
    this.#replace(messages, isFull ? oldest : Math.min(spanFrom, oldest ?? spanFrom));
    this.#context.syncNow(this.#owner.id);
  }

  async #loadAround(sequence: Sequence, jump: number): Promise<void> {
    const id = this.#owner.id;
    const log = this.#context.getLog(id);
    const cached = log && findSpan(this.#getRanges(log), sequence);
    // A message that was fetched for a quote or a thread is cached without its neighbors.
    const isAlone = cached?.from === cached?.through && this.#context.isReady();
    if (log !== undefined && (cached === undefined || isAlone) && sequence <= log.head)
      await this.#fetchPage({ around: sequence, limit: PAGE_ROWS });
    const span = log === undefined ? undefined : findSpan(this.#getRanges(log), sequence);
    if (log === undefined || span === undefined) return this.#loadLatest(jump);
    const half = PAGE_ROWS / 2;
    const earlier = await this.#context.history.readMessages(id, {
      from: span.from,
      through: sequence,
      limit: half,
      isNewest: true,
    });
    const later = await this.#context.history.readMessages(id, {
      from: sequence + 1,
      through: span.through,
      limit: half,
      isNewest: false,
    });
    if (jump !== this.#jumpId) return;
    this.#through = later.length < half ? span.through : (later.at(-1)?.sequence ?? sequence);
    this.#isAtEnd = this.#through >= log.cursor;
    this.#isFollowing = this.#isAtEnd;
    this.#belowCount = this.#isAtEnd ? 0 : log.head - this.#through;
    this.#replace(
      [...earlier, ...later],
      earlier.length < half ? span.from : (earlier[0]?.sequence ?? sequence),
    );
  }

  async #loadAtKey(key: string, jump: number): Promise<void> {
    for (const message of this.#messages.values())
      if (getRowKey(message) === key) return this.#loadAround(message.sequence, jump);
    // Limitation: lookup by key only searches the latest 200 cached messages. Lookup by sequence number works for any
    // message.
    const newest = await this.#context.history.readMessages(this.#owner.id, {
      from: 1,
      through: Number.MAX_SAFE_INTEGER,
      limit: ROWS_MAX,
      isNewest: true,
    });
    const found = newest.find((message) => getRowKey(message) === key);
    return found === undefined ? this.#loadLatest(jump) : this.#loadAround(found.sequence, jump);
  }

  /** Loads a page, and continues with larger pages while they contain only hidden or unreadable messages. */
  async #loadVisible(edge: 'older' | 'newer'): Promise<void> {
    const jump = this.#jumpId;
    const { size } = this.#messages;
    for (let limit = PAGE_ROWS; jump === this.#jumpId;) {
      const [hiddenCount, width] = [this.#hiddenCount, this.#through - this.#from];
      await (edge === 'older' ? this.#loadOlder(limit) : this.#loadNewer(limit));
      const outermost = this.#collapse().at(edge === 'older' ? 0 : -1)?.content?.sealed;
      // Only plaintext can be readable above the messages that wait for a link or predate a reset.
      const mayFindMore =
        edge === 'newer' ||
        outermost?.lost === 'no-key' ||
        this.#context.getLog(this.#owner.id)?.resource.encryptedFrom;
      const added = this.#messages.size - size;
      const hasSkipped =
        outermost && mayFindMore
          ? added < PAGE_ROWS
          : this.#hiddenCount > hiddenCount && added === 0;
      if (!hasSkipped || this.#through - this.#from <= width) return;
      if (outermost || this.#wasPageSparse) limit = ROWS_MAX;
    }
  }

  /** Drops the rows inside each run of unreadable messages. Returns the messages that can start or end a run. */
  #collapse(): readonly Message[] {
    if (!this.#collapses) return [];
    const kept: Message[] = [];
    let inside: Message[] = [];
    for (const message of this.#sort()) {
      const { content, deleted } = message;
      if (deleted || isControl(content)) inside.push(message);
      else {
        const isInRun = (back: number): boolean => {
          const other = kept.at(-back)?.content?.sealed;
          return !!other && !!content?.sealed && other.lost === content.sealed.lost;
        };
        if (isInRun(1))
          for (const { sequence } of [...inside, ...(isInRun(2) ? kept.splice(-1) : [])])
            this.#messages.delete(sequence);
        kept.push(message);
        inside = [];
      }
    }
    return kept;
  }

  #sort(): Message[] {
    return [...this.#messages.values()].sort((a, b) => a.sequence - b.sequence);
  }

  async #loadOlder(limit: number): Promise<void> {
    const log = this.#context.getLog(this.#owner.id);
    if (log === undefined || this.#from <= log.first) return;
    const isSame = this.#createTopGuard();
    const span = findSpan(this.#getRanges(log), this.#from - 1);
    if (span === undefined) return this.#fillTop(limit);
    const messages = await this.#context.history.readMessages(this.#owner.id, {
      from: span.from,
      through: this.#from - 1,
      limit: PAGE_ROWS,
      isNewest: true,
    });
    if (!isSame()) return;
    for (const message of messages) this.#put(message);
    const isFull = messages.length >= PAGE_ROWS;
    this.#from = Math.max(log.first, isFull ? (messages[0]?.sequence ?? span.from) : span.from);
    if (!isFull && this.#from > log.first && this.#context.isReady()) await this.#fillTop(limit);
  }

  /** Fetches the page above the window from the server. */
  async #fillTop(limit: number): Promise<void> {
    const isSame = this.#createTopGuard();
    const before = this.#from;
    const request = { before, limit };
    const answer = await this.#fetchPage(request);
    const log = this.#context.getLog(this.#owner.id);
    if (!isSame() || log === undefined) return;
    for (const message of answer.messages ?? []) this.#put(message);
    const { from = answer.messages?.[0]?.sequence ?? 0 } = getCoveredRange(request, answer);
    this.#from = Math.min(before, Math.max(from, log.first));
    const isStillSame = this.#createTopGuard();
    // A message that was stored in the meantime is newer than the response.
    const stored = await this.#context.history.readMessages(this.#owner.id, {
      from: this.#from,
      through: before - 1,
      limit: limit * 2,
      isNewest: true,
    });
    if (!isStillSame()) return;
    for (const message of stored) this.#put(message);
  }

  /**
   * Returns a function that checks whether the start of the window is still where it was at the time of this call. If
   * it has moved, the caller discards the rows that it loaded.
   */
  #createTopGuard(): () => boolean {
    const jump = this.#jumpId;
    const from = this.#from;
    return () => jump === this.#jumpId && from === this.#from;
  }

  async #loadNewer(limit: number): Promise<void> {
    const log = this.#context.getLog(this.#owner.id);
    if (log === undefined || this.#isAtEnd) return;
    const jump = this.#jumpId;
    const next = this.#through + 1;
    if (findSpan(this.#getRanges(log), next) === undefined && next <= log.cursor)
      await this.#fetchPage({ after: this.#through, limit });
    const span = findSpan(this.#getRanges(log), next);
    const messages = await this.#context.history.readMessages(this.#owner.id, {
      from: next,
      through: span?.through ?? log.head,
      limit: PAGE_ROWS,
      isNewest: false,
    });
    if (jump !== this.#jumpId) return;
    for (const message of messages) this.#put(message);
    const newest = messages.at(-1)?.sequence ?? this.#through;
    this.#through = messages.length >= PAGE_ROWS ? newest : (span?.through ?? newest);
    this.#isAtEnd = this.#through >= log.cursor;
    this.#belowCount = this.#isAtEnd ? 0 : Math.min(this.#belowCount, log.head - this.#through);
    if (this.#isAtEnd) this.#isFollowing = true;
  }

  /**
   * Called when the user returns to the end of the timeline. Loads newer messages directly if they are close to the
   * window, and jumps to them otherwise.
   */
  #catchUp(): void {
    const log = this.#context.getLog(this.#owner.id);
    const isNear = log !== undefined && log.cursor - this.#through <= ROWS_MAX;
    const jump = this.#jumpId;
    const through = this.#through;
    const go = isNear ? this.#loadVisible('newer') : this.moveTo('latest');
    go.then(
      () => {
        if (jump !== this.#jumpId) return;
        this.#trim('oldest');
        this.refresh();
        // A page ends early at a gap in the cache.
        if (this.#isFollowing && !this.#isAtEnd && this.#through > through) this.#catchUp();
      },
      () => undefined,
    );
  }

  async #fetchPage(request: PageRequest): Promise<ListMessagesAnswer> {
    if (!this.#context.isReady()) throw new ClientError('BACKEND_UNAVAILABLE', 'not connected');
    const answer = await this.#context.history.readPage(this.#owner.id, {
      ...request,
      omitThreadReplies: this.#hidesReplies,
    });
    if (answer.oldestOmittedRoot) this.#hiddenCount += 1;
    // A page that was truncated because of its size, or that has hidden messages, counts as a fraction of a page.
    const { messages = [], cut } = answer;
    const shown = messages.filter((each) => !this.#isHidden(each)).length;
    const part = shown / PAGE_ROWS;
    this.#wasPageSparse = shown < messages.length;
    if (cut === true || this.#wasPageSparse)
      this.#fillCount = Math.max(0, this.#fillCount - 1 + part);
    return answer;
  }

  /** Fills the newest hole in the window or, if the window is nearly empty, loads the messages above it. */
  #fill(): void {
    if (
      this.#isFilling ||
      this.#isClosed ||
      !this.#context.isReady() ||
      this.#loading !== undefined
    )
      return;
    if (this.#fillCount >= FILLS_MAX) return;
    const log = this.#context.getLog(this.#owner.id);
    if (log === undefined || !log.isOnServer || log.resource.me?.role === '') return;
    // The hole above the window is not filled until the user scrolls there, unless the window is nearly empty.
    const hole = this.#findHoles().findLast((each) => each.through >= this.#from);
    const isThin = this.#messages.size < PAGE_ROWS && this.#from > log.first;
    if (hole === undefined && !isThin) return;
    this.#isFilling = true;
    this.#fillCount += 1;
    const isTop = hole === undefined || hole.from < this.#from;
    const jump = this.#jumpId;
    const fetched = isTop
      ? this.#loadVisible('older')
      : this.#fetchPage({ before: hole.through + 1, notBefore: hole.from, limit: PAGE_ROWS }).then(
          () => undefined,
        );
    fetched
      .then(() => {
        if (jump === this.#jumpId) this.#failure = undefined;
      })
      .catch((error: unknown) => {
        if (jump !== this.#jumpId) return;
        this.#failure = getReason(error);
        this.#fillCount = Math.max(this.#fillCount, FILLS_MAX - RETRIES_MAX + 1);
      })
      .finally(() => {
        this.#isFilling = false;
        this.refresh();
        if (this.#failure === undefined) this.#fill();
      });
  }

  #findHoles(): readonly Span[] {
    const log = this.#context.getLog(this.#owner.id);
    if (log === undefined || !log.isOnServer) return [];
    const through = this.#isAtEnd ? log.cursor : this.#through;
    const cached = { ranges: this.#getRanges(log), first: log.first };
    return findWindowHoles(cached, { from: this.#from, through });
  }

  #getRanges(log: ConversationLog): Ranges {
    return this.#hidesReplies ? log.mainRanges : log.ranges;
  }

  #replace(messages: readonly Message[], from: Sequence): void {
    const meanwhile = this.#changedDuringJump;
    this.#changedDuringJump = new Map();
    this.#messages = new Map();
    this.#from = Math.max(1, from);
    this.#fillCount = 0;
    for (const message of messages) this.#put(message);
    for (const message of meanwhile.values()) if (this.#isWithin(message)) this.#put(message);
  }

  /** A message read from the cache may be older than one received in the meantime. */
  #put(message: Message): void {
    const newer = pickNewer(this.#messages.get(message.sequence), message);
    if (this.#isHidden(newer)) {
      this.#hiddenCount += 1;
      if (newer.expired) this.#lastExpired = Math.max(this.#lastExpired, newer.sequence);
      this.#messages.delete(message.sequence);
    } else this.#messages.set(message.sequence, newer);
  }

  #isHidden(message: Message): boolean {
    if (hasDisappeared(message)) return true;
    const fields = (this.#hidesBackendUpdates && message.content?.update?.fields) || [];
    // Members see a retention period that one of them has set.
    const isSystem = message.senderUserId === SYSTEM_USER_ID;
    if (fields.length > 0)
      return fields.every((one) => BACKEND_FIELDS.includes(one) || (isSystem && one === 'keepMs'));
    return this.#isHiddenReply(getThreadFields(message));
  }

  #isHiddenReply(fields: ThreadFields): boolean {
    return (
      this.#hidesReplies && isHiddenReply(fields, this.#context.getLog(this.#owner.id)?.first ?? 1)
    );
  }

  #isWithin(message: Message): boolean {
    if (message.sequence < this.#from) return false;
    return this.#isAtEnd || message.sequence <= this.#through;
  }

  #getNewestSequence(): Sequence {
    return Math.max(0, ...this.#messages.keys());
  }

  #trim(side: 'oldest' | 'newest'): void {
    if (this.#messages.size > ROWS_MAX) this.#collapse();
    const excess = this.#messages.size - ROWS_MAX;
    if (excess <= 0) return;
    const sorted = [...this.#messages.keys()].sort((a, b) => a - b);
    if (side === 'oldest') {
      for (const sequence of sorted.slice(0, excess)) this.#messages.delete(sequence);
      this.#from = sorted[excess] ?? this.#from;
      return;
    }
    for (const sequence of sorted.slice(-excess)) this.#messages.delete(sequence);
    const log = this.#context.getLog(this.#owner.id);
    this.#through = sorted.at(-excess - 1) ?? this.#through;
    this.#isAtEnd = false;
    this.#isFollowing = false;
    this.#belowCount = (log?.head ?? this.#through) - this.#through;
  }

  #setLoading(loading: Loading | undefined): void {
    this.#loading = loading;
    this.refresh();
  }

  #compute(): TimelineState {
    const log = this.#context.getLog(this.#owner.id);
    const messages = this.#sort();
    const input = this.#owner.rowsInput();
    const rows = this.#builder.build({
      ...input,
      pending: input.pending.filter(
        ({ entry: { action, failed } }) =>
          failed || action.is !== 'message' || !this.#isHiddenReply(action.content),
      ),
      messages,
      holes: this.#findHoles(),
    });
    const held = this.#state?.get().rows;
    const isSame = held?.length === rows.length && held.every((row, i) => row === rows[i]);
    const isWhole = log && this.#isAtEnd && this.#from <= log.first && log.cursor >= log.head;
    return {
      rows: isSame ? held : rows,
      first: log?.first ?? 1,
      head: log?.head ?? 0,
      below: this.#belowCount,
      atEnd: this.#isAtEnd,
      ...(isWhole && rows.length === 0 && { isEmpty: true }),
      ...(this.#newFrom === undefined ? {} : { newFrom: this.#newFrom }),
      ...(this.#loading === undefined ? {} : { loading: this.#loading }),
      ...(this.#failure === undefined ? {} : { failed: this.#failure }),
    };
  }
}
