/**
 * This device's view of one conversation: its resource, the cursor, the cached ranges, the unread count and receipts.
 * This class does not perform any I/O. It takes rows and responses and returns the messages that changed. The messages
 * themselves are stored in the cache and passed in when they are needed.
 *
 * Invariant: every row at or below the cursor has either been applied or falls in a recorded hole. A row that arrives
 * out of order is buffered and triggers a sync for this conversation only.
 */
import type {
  ConversationId,
  ConversationResource,
  ConversationRows,
  Gap,
  Head,
  ListMessagesAnswer,
  LogRow,
  Message,
  ReceiptsFrame,
  Sequence,
  SyncConversationAnswer,
  UserId,
} from '../protocol/contract.ts';
import {
  countsAsMention,
  hasMention,
} from '../../../../core/portable/messages/mention-entities.ts';
import { ConversationReceipts, type Watermarks } from './conversation-receipts.ts';
import { isHidden } from './hidden-messages.ts';
import type { Messages } from './message-batch.ts';
import {
  applyControl,
  isControl,
  isCountable,
  toMessage,
  toTombstone,
  pickNewer,
  getTarget,
} from './message-merge.ts';
import { RecentControls } from './recent-controls.ts';
import { addSpan, cutAbove, cutBelow, type Ranges, type Span, findSpan } from './ranges.ts';
import {
  NOTHING_UNREAD,
  type Unread,
  withArrival,
  withRead,
  withRemoval,
  withServerCount,
  withIgnored,
} from './unread.ts';
import { isThreadOnly } from '../../../../core/portable/messages/thread-only.ts';
import { getThreadFields, isHiddenReply, withSummary } from './thread-summary.ts';

/** The persisted form of a conversation's log. */
export interface LogRecord {
  readonly resource: ConversationResource;
  readonly epoch: number;
  readonly cursor: Sequence;
  /** The highest sequence number seen so far. The conversation needs a sync whenever this is ahead of the cursor. */
  readonly head: Sequence;
  readonly ranges: Ranges;
  readonly main?: MainRanges | undefined;
  readonly unread: Unread;
  readonly first: Sequence;
  readonly isDoubtful?: true;
  /** Other members' markers. The server sends them once and does not resend them when a device resumes. */
  readonly others?: Watermarks;
  readonly unconfirmed?: UnconfirmedExpiries | undefined;
}

/** The cached ranges, including those that were fetched without thread replies. */
interface MainRanges {
  readonly ranges: Ranges;
  /** The oldest root of an omitted reply. Once the user can no longer read it, the main timeline needs its replies. */
  readonly root: Sequence;
}

/** The messages that expired according to the device's wall clock, and the latest of their expiry times. */
interface UnconfirmedExpiries {
  readonly ranges: Ranges;
  readonly untilMs: number;
}

export interface RowContext {
  readonly me: UserId;
  /**
   * Looks up the content of a message sent from this device. This is needed because the server omits the body when it
   * pushes a row to the connection that sent it.
   */
  getOwnBody(key: string): LogRow['body'];
  readonly isBlocked?: ((id: UserId | undefined) => boolean) | undefined;
  readonly messages: Messages;
}

export interface RowsOutcome {
  /** New messages from other users. */
  readonly arrived: Message[];
  /** Rows sent by the current user. Each one completes the matching send in the outbox. */
  readonly own: LogRow[];
  /** True if the resource may be stale because a row changed the members, name or settings. */
  needsResource: boolean;
  /** The range of erased messages to remove from the cache. */
  trimmed?: Span;
  /** The messages that these rows deleted, whether or not they are cached. */
  erased?: Sequence[];
}

const ASIDE_MAX = 256;

export class ConversationLog {
  readonly id: ConversationId;
  resource: ConversationResource;
  epoch: number;
  cursor: Sequence;
  head: Sequence;
  first: Sequence;
  /** The ranges in which every message is cached. */
  ranges: Ranges;
  /** Undefined until a response omits replies. */
  main: MainRanges | undefined;
  unread: Unread;
  /**
   * True if this conversation was missing from the full conversation list and the server has not yet confirmed whether
   * the user has left it. Also true after a removal, until the server has reported whether it was a deletion.
   */
  isDoubtful: boolean;
  unconfirmed: UnconfirmedExpiries | undefined;
  readonly receipts: ConversationReceipts = new ConversationReceipts();
  /** Out-of-order rows, buffered until a sync fetches the rows in between. */
  #buffered: LogRow[] = [];
  readonly #controls: RecentControls;
  /** The latest pushed resource: its number among all pushes, and its head. */
  #lastPush = { number: 0, head: 0 };
  /** The head at which the server read the resource. Rows advance `resource.head`, but do not update the role or name. */
  #resourceAsOf: Sequence;

  constructor(record: LogRecord) {
    this.id = record.resource.conversationId;
    this.resource = record.resource;
    this.#resourceAsOf = record.resource.head ?? 0;
    this.epoch = record.epoch;
    this.cursor = record.cursor;
    this.head = record.head;
    this.first = record.first;
    this.ranges = record.ranges;
    this.main = record.main;
    this.unread = record.unread;
    this.isDoubtful = record.isDoubtful === true;
    this.unconfirmed = record.unconfirmed;
    this.#controls = new RecentControls(record.cursor);
    this.#applyPeerMarkers(record.resource);
    this.receipts.advance(record.others?.delivered ?? 0, record.others?.read ?? 0);
    this.receipts.setReported(record.resource.me?.deliveredThrough ?? 0, 0);
  }

  /** Creates the log for a newly discovered conversation. Its existing rows are recorded as a hole. */
  static of(resource: ConversationResource): ConversationLog {
    const head = resource.head ?? 0;
    const log = new ConversationLog({
      resource,
      epoch: resource.epoch ?? 0,
      cursor: head,
      head,
      ranges: [],
      unread: NOTHING_UNREAD,
      first: Math.max(1, resource.me?.historyFrom ?? 1),
    });
    log.#applyUnread(resource.me, head);
    return log;
  }

  /** Creates the log for a conversation that exists only on this device until its first message or Conversations.Create. */
  static createLocal(resource: ConversationResource): ConversationLog {
    return ConversationLog.of({ ...resource, head: 0 });
  }

  toRecord(): LogRecord {
    const { resource, epoch, cursor, head, ranges, unread, first, unconfirmed } = this;
    const doubt = this.isDoubtful ? ({ isDoubtful: true } as const) : {};
    const others = this.receipts.watermarks;
    return {
      resource,
      epoch,
      cursor,
      head,
      ranges,
      unread,
      first,
      others,
      ...doubt,
      ...(this.main && { main: this.main }),
      ...(unconfirmed && { unconfirmed }),
    };
  }

  get isOnServer(): boolean {
    return this.head > 0 || (this.resource.createTimeMs ?? 0) > 0;
  }

  /** The ranges in which every message of the main timeline is cached. */
  get mainRanges(): Ranges {
    return this.main && this.main.root >= this.first ? this.main.ranges : this.ranges;
  }

  /** In an encrypted conversation, only the device can find mentions in replies and verify their threads. */
  get mayOmitReplies(): boolean {
    return this.resource.encryption !== 'mls';
  }

  changeRanges(change: (ranges: Ranges) => Ranges): void {
    this.ranges = change(this.ranges);
    this.main &&= { ...this.main, ranges: change(this.main.ranges) };
  }

  /** Records a cached range. `omittedRoot` is set if the range lacks thread replies. */
  #addSpan(span: Span, omittedRoot = 0): void {
    if (omittedRoot === 0) return this.changeRanges((ranges) => addSpan(ranges, span));
    const { root = Infinity } = this.main ?? {};
    this.main = {
      ranges: addSpan(this.mainRanges, span),
      root: root < this.first ? omittedRoot : Math.min(root, omittedRoot),
    };
  }

  /** Whether the cache has every change to this message, and should receive the next ones. */
  #isCurrent(message: Message): boolean {
    const { sequence } = message;
    if (findSpan(this.ranges, sequence)) return true;
    const isReply = isHiddenReply(getThreadFields(message), this.first);
    return !isReply && findSpan(this.mainRanges, sequence) !== undefined;
  }

  get #isEmpty(): boolean {
    return this.ranges.length === 0 && !this.main?.ranges.length;
  }

  get owesSync(): boolean {
    return this.cursor < this.head;
  }

  /**
   * Whether the server has started a new epoch, in which the cached messages may have different sequence numbers or may
   * not exist at all.
   */
  isOlderEpoch({ epoch = this.epoch }: ConversationResource): boolean {
    return this.epoch !== 0 && epoch !== this.epoch;
  }

  /**
   * Merges in a conversation resource from any source. If the resource is out of date, only its markers are used, and
   * markers never move backward. Personal settings change without a row, so at the same head, a resource that was
   * pushed during a request counts as newer than the response. `pushCount` is the count when the request was sent.
   */
  applyResource(resource: ConversationResource, pushCount: number = Infinity): void {
    this.isDoubtful = false;
    const head = resource.head ?? 0;
    const isNewEpoch = this.isOlderEpoch(resource);
    const { number, head: pushedHead } = this.#lastPush;
    const isOvertaken = number > pushCount && pushedHead >= head;
    if (isNewEpoch) this.#resetEpoch(head);
    this.epoch = resource.epoch ?? this.epoch;
    if (isNewEpoch || (head >= this.#resourceAsOf && !isOvertaken)) {
      // A group that becomes a channel reveals its earlier history.
      if (resource.channel && !this.resource.channel) this.first = 1;
      const { head: heldHead = 0, messageCount = 0 } = this.resource;
      const current = head < heldHead ? { ...resource, head: heldHead, messageCount } : resource;
      this.resource = mergePreview(this.resource, current);
      this.#resourceAsOf = head;
    } else this.#offerPreview(resource.lastMessage);
    this.first = Math.max(this.first, resource.me?.historyFrom ?? 0);
    this.#erasePreview(1, this.first - 1);
    this.#applyUnread(resource.me, head);
    this.#applyPeerMarkers(resource);
    this.receipts.setReported(resource.me?.deliveredThrough ?? 0, 0);
    if (head > this.head) this.head = head;
    // With an empty cache, there are no stale rows to update, so record the missing rows as a hole. Rows after the
    // resource's head still need a sync, because they change the preview and the unread count.
    if (this.cursor < head && this.#isEmpty && this.#buffered.length === 0) this.#skipTo(head);
  }

  recordPush(number: number, { head = 0 }: ConversationResource): void {
    this.#lastPush = { number, head };
  }

  /** Whether a resource was pushed after a request that was sent at `pushCount`. */
  wasPushedSince(pushCount: number): boolean {
    return this.#lastPush.number > pushCount;
  }

  applyHead(item: Head): void {
    const rise = (item.messageCount ?? 0) - (this.resource.messageCount ?? 0);
    const head = item.head ?? 0;
    if (head <= (this.resource.head ?? 0)) return;
    this.unread = withArrival(this.unread, { sequence: head, n: Math.max(0, rise), mentions: 0 });
    this.resource = mergePreview(this.resource, {
      ...this.resource,
      head,
      messageCount: Math.max(item.messageCount ?? 0, this.resource.messageCount ?? 0),
      ...(item.lastMessage === undefined ? {} : { lastMessage: item.lastMessage }),
    });
    this.head = Math.max(this.head, head);
    // Without a message, the update does not reveal which of the skipped rows is the newest message.
    const isComplete = item.lastMessage !== undefined || head === this.cursor + 1;
    if (this.#isEmpty && isComplete) this.#skipTo(head);
  }

  applyGap(gap: Gap): void {
    this.head = Math.max(
      this.head,
      gap.head ?? 0,
      (gap.from ?? 0) > this.cursor ? (gap.from ?? 0) : 0,
    );
  }

  applyReceipts(frame: ReceiptsFrame, messages?: Messages): void {
    const root = frame.thread && messages?.get(frame.thread.root);
    if (root && frame.thread) messages?.set(root.sequence, withSummary(root, frame.thread));
    this.receipts.take(frame);
    this.#applyUnread(frame.me, frame.me?.head ?? this.resource.head ?? 0);
  }

  read(sequence: Sequence): void {
    this.unread = withRead(this.unread, sequence);
  }

  /** Stops counting and pinning a message that row `by` deleted. `by` is `Infinity` if it expired on this device. */
  onRemoved(message: Message, by: Sequence, me: UserId): void {
    const { sequence, content } = message;
    const { pins } = this.resource;
    if (pins?.includes(sequence))
      this.resource = { ...this.resource, pins: pins.filter((pin) => pin !== sequence) };
    if (message.senderUserId === me || !isCountable(content) || isThreadOnly(content)) return;
    const mentions = Number(countsAsMention(content?.message?.text, me));
    // Rows that have not been applied yet may include the server's own removal of an expired message.
    const isCounted = Math.min(by - 1, this.cursor) >= this.unread.head;
    this.unread = withRemoval(this.unread, { sequence, mentions, isCounted });
    this.unread = withIgnored(this.unread, sequence, false);
  }

  recordUnconfirmed(sequence: Sequence, expireTimeMs: number): void {
    const { ranges = [], untilMs = 0 } = this.unconfirmed ?? {};
    this.unconfirmed = {
      ranges: addSpan(ranges, { from: sequence, through: sequence }),
      untilMs: Math.max(untilMs, expireTimeMs),
    };
  }

  /** Returns the sequence numbers of the cached messages that these rows modify. */
  getTargets(rows: readonly LogRow[], ownBody: RowContext['getOwnBody']): Sequence[] {
    const all = [...rows, ...this.#buffered];
    const targets = all.flatMap(
      (row) => getTarget(row.body ?? ownBody(row.clientMessageId ?? '')) ?? [],
    );
    return [...targets, ...this.#buffered.map((row) => row.sequence)];
  }

  applyRows(item: ConversationRows, context: RowContext): RowsOutcome {
    const outcome: RowsOutcome = { arrived: [], own: [], needsResource: false };
    if ((item.epoch ?? this.epoch) !== this.epoch && this.epoch !== 0) {
      // Refetch the resource to get the initial state of the new epoch.
      return { ...outcome, needsResource: true };
    }
    if (this.epoch === 0) this.epoch = item.epoch ?? 0;
    for (const row of item.rows ?? []) this.#receiveRow(row, context, outcome);
    this.#drainBuffered(context, outcome);
    this.head = Math.max(this.head, item.head ?? 0);
    return outcome;
  }

  #receiveRow(row: LogRow, context: RowContext, outcome: RowsOutcome): void {
    if (row.sequence <= this.cursor) {
      if (!this.#isCurrent(toMessage(row))) this.#applyLate(row, context, outcome);
      else if (row.senderUserId === context.me) outcome.own.push(row);
    } else if (row.sequence === this.cursor + 1) {
      this.cursor = row.sequence;
      this.#apply(row, context, outcome);
    } else {
      // There is a gap between the cursor and this row, which only a sync can fill.
      this.head = Math.max(this.head, row.sequence);
      if (
        this.#buffered.length < ASIDE_MAX &&
        !this.#buffered.some((r) => r.sequence === row.sequence)
      )
        this.#buffered.push(row);
    }
  }

  /** Applies a row that the cursor has passed. If later changes to it are unknown, its position remains a hole. */
  #applyLate(row: LogRow, context: RowContext, outcome: RowsOutcome): void {
    const { sequence } = row;
    this.#apply(row, context, outcome);
    if (sequence < this.#controls.from) this.evict({ from: sequence, through: sequence });
    else this.#controls.replay(sequence, context);
  }

  #drainBuffered(context: RowContext, outcome: RowsOutcome): void {
    if (this.#buffered.length === 0) return;
    const waiting = this.#buffered.sort((a, b) => a.sequence - b.sequence);
    this.#buffered = [];
    for (const row of waiting) {
      const isPassed = row.sequence <= this.cursor && !this.#isCurrent(toMessage(row));
      // The row reflects the state at the time it was pushed. If it follows an evicted row or is next to a hole, later
      // rows that changed it may already have been processed.
      if (isPassed && row.sequence < this.#controls.from) continue;
      this.#receiveRow(row, context, outcome);
    }
  }

  #apply(row: LogRow, context: RowContext, outcome: RowsOutcome): void {
    const isMine = row.senderUserId === context.me;
    const key = row.clientMessageId ?? '';
    const body = row.body ?? (isMine ? context.getOwnBody(key) : undefined);
    const whole: LogRow = body === undefined ? row : { ...row, body };
    const held = context.messages.get(row.sequence);
    // The message may already have arrived in a fetched page before its row was pushed.
    const isNew = held === undefined || row.sequence > this.head;
    this.head = Math.max(this.head, row.sequence);
    if (isControl(body)) this.#applyControl(whole, context, outcome);
    else if (body === undefined && held === undefined) {
      // This is either one of the user's own rows whose content is no longer available locally, or an erased row that
      // may or may not have been a message. Treat it as not loaded, so that a later page request fetches it.
      if (isMine) outcome.own.push(whole);
      this.#moveHead(row, undefined, isMine, context);
      return;
    } else {
      const message = pickNewer(held, toMessage(whole));
      context.messages.set(row.sequence, message);
      this.#ignoreIfBlocked(row.sequence, context);
      if (getTarget(body) !== undefined) this.#applyControl(whole, context, outcome);
      // When other users send requests to a bot, they appear in the bot's note-to-self conversation.
      const isOthers = !isMine || body?.message?.event !== undefined;
      if (isOthers && isNew) outcome.arrived.push(message);
    }
    if (isMine) outcome.own.push(whole);
    if (body?.member !== undefined || body?.update !== undefined || body?.created !== undefined)
      outcome.needsResource = true;
    this.#addSpan({ from: row.sequence, through: row.sequence });
    this.#moveHead(whole, context.messages.get(row.sequence), isMine, context);
  }

  #applyControl(row: LogRow, context: RowContext, outcome: RowsOutcome): void {
    this.#controls.add(row);
    const target = getTarget(row.body) ?? 0;
    // Skip messages that fall in a hole, because they may be missing earlier changes. Applying this change would make
    // such a message look as up to date as a freshly fetched copy that has all of them.
    const cached = context.messages.get(target);
    const held = cached && this.#isCurrent(cached) ? cached : undefined;
    const isBlocked = context.isBlocked?.(row.senderUserId);
    if (held !== undefined)
      context.messages.set(target, applyControl(held, row, context.me, isBlocked));
    this.#ignoreIfBlocked(target, context);
    const last = this.resource.lastMessage;
    if (row.body?.delete !== undefined || row.body?.trim?.deleted === true) {
      const removed = held ?? (last?.sequence === target ? last : undefined);
      if (removed !== undefined) this.onRemoved(removed, row.sequence, context.me);
      if (target > 0) (outcome.erased ??= []).push(target);
    }
    if (last !== undefined && last.sequence === target)
      this.resource = { ...this.resource, lastMessage: applyControl(last, row, context.me) };
    if (row.body?.trim === undefined || row.body.trim.deleted === true) return;
    const { from = 0, through = 0 } = row.body.trim;
    outcome.trimmed = { from, through };
    this.#trim(from, through);
  }

  #ignoreIfBlocked(sequence: Sequence, { messages, isBlocked }: RowContext): void {
    const { content, senderUserId } = messages.get(sequence) ?? {};
    const isIgnored =
      isBlocked?.(senderUserId) === true &&
      !isThreadOnly(content) &&
      this.#isCountedDespiteBlock(content);
    this.unread = withIgnored(this.unread, sequence, isIgnored);
  }

  /** The server counts a blocked user's `@channel`. An encrypted conversation's count comes from this device, and omits it. */
  #isCountedDespiteBlock(content: Message['content']): boolean {
    return this.resource.encryption !== 'mls' && hasMention(content?.message?.text, 'mention_all');
  }

  /** Drops erased rows from the cached ranges. Nothing is cached before the first readable row. */
  #trim(from: Sequence, through: Sequence): void {
    this.#erasePreview(from, through);
    if (from <= this.first) {
      this.first = Math.max(this.first, through + 1);
      this.changeRanges((ranges) => cutBelow(ranges, this.first));
      return;
    }
    this.evict({ from, through });
  }

  /** The preview keeps its time, so that the conversation keeps its place in the list. */
  #erasePreview(from: Sequence, through: Sequence): void {
    const last = this.resource.lastMessage;
    if (!last || last.expired || last.sequence < from || last.sequence > through) return;
    const lastMessage = { ...toTombstone(last, last.sequence), expired: true };
    this.resource = { ...this.resource, lastMessage };
  }

  /** Makes the message the list's preview, unless the preview is newer. */
  #offerPreview(message: Message | undefined): void {
    const { resource } = this;
    if (message === undefined || isHidden(resource, message.sequence)) return;
    const held = resource.lastMessage;
    if (message.sequence < (held?.sequence ?? 1)) return;
    const lastMessage = message.sequence === held?.sequence ? pickNewer(held, message) : message;
    if (lastMessage !== held) this.resource = { ...resource, lastMessage };
  }

  #moveHead(
    row: LogRow,
    message: Message | undefined,
    isMine: boolean,
    { me, isBlocked }: RowContext,
  ): void {
    const countable = isCountable(row.body) && !isThreadOnly(row.body);
    // The resource may have arrived before the row, with or without its preview.
    if (isPreviewed(row.body)) this.#offerPreview(message);
    if (row.sequence <= (this.resource.head ?? 0)) return;
    const mentions = isBlocked?.(row.senderUserId)
      ? this.#isCountedDespiteBlock(row.body)
      : countsAsMention(row.body?.message?.text, me);
    this.resource = {
      ...this.resource,
      head: row.sequence,
      messageCount: (this.resource.messageCount ?? 0) + (countable ? 1 : 0),
    };
    if (!isMine && countable)
      this.unread = withArrival(this.unread, {
        sequence: row.sequence,
        n: 1,
        mentions: mentions ? 1 : 0,
      });
  }

  /**
   * Handles the commit acknowledgment for a message sent from this device. The message is inserted at its sequence
   * number even if earlier rows are missing. A commit below the cursor is a replay, so rows processed since then may
   * have changed the message. Those rows are applied if they are still available. Otherwise the position remains a hole
   * until a page is fetched.
   */
  applyCommit(committed: Message, context: Pick<RowContext, 'me' | 'messages'>): void {
    const { messages } = context;
    if (!this.#isCurrent(committed) && committed.sequence < this.#controls.from) return;
    const held = messages.get(committed.sequence);
    // The message's row follows the commit, and has the timer that the server applied.
    const own = withTimer(committed, this.resource.messageTimerMs);
    const isKnown = held !== undefined && held.content?.sealed === undefined;
    messages.set(committed.sequence, isKnown ? held : pickNewer(held, own));
    this.#controls.replay(committed.sequence, context);
    const message = messages.get(committed.sequence) ?? committed;
    this.head = Math.max(this.head, message.sequence);
    this.#addSpan({ from: message.sequence, through: message.sequence });
    if (isThreadOnly(committed.content)) return;
    this.#offerPreview(message);
  }

  /**
   * Applies one page of Sync.SyncConversation. Only the last page moves the cursor. `asked` is the cursor that was
   * sent. If the page predates changes that are no longer available locally, its messages are left as a hole and
   * fetched again later.
   */
  applySync(
    answer: SyncConversationAnswer,
    o: { readonly asked: Sequence; readonly isLast: boolean; readonly pushCount?: number },
    context: RowContext,
  ): RowsOutcome {
    const outcome: RowsOutcome = { arrived: [], own: [], needsResource: false };
    const through = answer.cursor?.sequence ?? this.cursor;
    const isOutdated = through < this.#controls.from;
    if (!isOutdated) {
      for (const message of [...(answer.changed ?? []), ...(answer.messages ?? [])])
        this.#mergeMessage(message, through, context, outcome);
      outcome.needsResource = (answer.messages ?? []).some(
        ({ sequence, content }) => sequence > this.cursor && content?.member,
      );
      const { hole, oldestOmittedRoot } = answer;
      const from = hole?.before ?? o.asked + 1;
      // Drop the cached ranges inside the hole. They only contain committed messages sent from this device, and the
      // response does not include later changes to those messages.
      // The same applies to omitted replies.
      const skipped = { from: o.asked + 1, through: oldestOmittedRoot ? through : from - 1 };
      if (skipped.from <= skipped.through) this.evict(skipped);
      this.#addSpan({ from: Math.max(from, this.first), through }, oldestOmittedRoot);
    }
    // The resource may be newer than the messages. Now that the messages are cached, any rows between them and the
    // resource's head have to be synced.
    if (answer.conversation !== undefined) this.applyResource(answer.conversation, o.pushCount);
    for (const receipt of answer.receipts ?? [])
      if (receipt.userId === this.resource.peerUserId)
        this.receipts.advance(receipt.deliveredThrough ?? 0, receipt.readThrough ?? 0);
    if (!o.isLast || isOutdated) return outcome;
    this.epoch = answer.cursor?.epoch ?? this.epoch;
    if (through > this.cursor) this.#skipTo(through);
    this.#drainBuffered(context, outcome);
    return outcome;
  }

  /**
   * Applies a page of Messages.List. Returns false if the page predates changes that are no longer available locally,
   * in which case it must be fetched again.
   */
  applyPage(
    answer: ListMessagesAnswer,
    covers: { readonly from?: Sequence; readonly through?: Sequence },
    context: RowContext,
  ): boolean {
    const asOf = answer.asOf ?? answer.head ?? 0;
    if (asOf < this.#controls.from) return false;
    const outcome: RowsOutcome = { arrived: [], own: [], needsResource: false };
    for (const message of answer.messages ?? [])
      this.#mergeMessage(message, asOf, context, outcome);
    this.first = Math.max(this.first, answer.first ?? 0);
    const oldest = answer.messages?.[0]?.sequence;
    const newest = answer.messages?.at(-1)?.sequence;
    const from = Math.max(this.first, covers.from ?? oldest ?? this.first);
    // The page does not cover rows that arrived after it was read.
    const through = Math.min(asOf, covers.through ?? newest ?? asOf);
    this.#addSpan({ from, through }, answer.oldestOmittedRoot);
    return true;
  }

  #mergeMessage(fetched: Message, asOf: Sequence, context: RowContext, outcome: RowsOutcome): void {
    const held = context.messages.get(fetched.sequence);
    // Decryption resubmits cached messages with the maximum `asOf`, and their summaries keep their version.
    const hasSummary = (fetched.thread ?? held?.thread) && asOf < Number.MAX_SAFE_INTEGER;
    const message = hasSummary
      ? withSummary(fetched, { thread: fetched.thread, head: asOf })
      : fetched;
    context.messages.set(message.sequence, pickNewer(held, message));
    if (held && message.deleted) this.onRemoved(held, message.changeSequence ?? 0, context.me);
    this.#controls.replay(message.sequence, context);
    this.#ignoreIfBlocked(message.sequence, context);
    if (message.senderUserId === context.me) outcome.own.push(message);
    else if (held === undefined && message.sequence > this.cursor) outcome.arrived.push(message);
    if (isPreviewed(message.content)) this.#offerPreview(context.messages.get(message.sequence));
    const last = this.resource.lastMessage;
    if (last?.sequence === message.sequence)
      this.resource = { ...this.resource, lastMessage: pickNewer(last, message) };
  }

  /** Marks all cached messages as missing, for example after CURSOR_TRUNCATED. */
  invalidate(first: Sequence): void {
    this.ranges = [];
    this.main = undefined;
    this.first = Math.max(this.first, first);
    this.#buffered = [];
    this.#skipTo(this.head);
  }

  /** Records that these messages were evicted from the cache. They become a hole, which is refetched when viewed. */
  evict({ from, through }: Span): void {
    this.changeRanges((ranges) => [
      ...cutAbove(ranges, from - 1),
      ...cutBelow(ranges, through + 1),
    ]);
  }

  /** Called when this user has left or been removed from the conversation, or when it no longer exists. */
  leave(): void {
    this.isDoubtful = false;
    this.resource = { ...this.resource, me: { role: '' } };
    this.head = this.cursor;
    this.unread = NOTHING_UNREAD;
  }

  /** Returns the empty log that replaces this one after a deletion. Its head stands for the row of the deletion. */
  toDeleted(): ConversationLog {
    const { kind = 'group', peerUserId, encryption, head: listedHead = 0 } = this.resource;
    const head = Math.max(this.head, listedHead, this.mainRanges.at(-1)?.through ?? 0) + 1;
    return ConversationLog.of({
      conversationId: this.id,
      kind,
      ...(peerUserId && { peerUserId }),
      ...(encryption && { encryption }),
      epoch: this.epoch,
      head,
      deleted: true,
      me: { role: '', historyFrom: head + 1 },
    });
  }

  #skipTo(through: Sequence): void {
    this.cursor = Math.max(this.cursor, through);
    this.#controls.restart(this.cursor);
  }

  /** The caller must remove the cached messages, because the entire log becomes a hole. */
  #resetEpoch(head: Sequence): void {
    const { lastMessage: _lastMessage, ...rest } = this.resource;
    this.resource = { ...rest, head: 0 };
    this.ranges = [];
    this.main = undefined;
    this.first = 1;
    this.cursor = head;
    this.head = head;
    this.receipts.reset();
    this.unread = { ...NOTHING_UNREAD };
    this.#buffered = [];
    this.unconfirmed = undefined;
    this.#lastPush = { number: 0, head: 0 };
    this.#controls.restart(this.cursor);
  }

  #applyUnread(me: ReceiptsFrame['me'], head: Sequence): void {
    if (me === undefined) return;
    const { unreadCount: count = 0, mentionCount: mentions = 0, readThrough = 0 } = me;
    this.receipts.setReported(0, readThrough);
    this.unread = withServerCount(this.unread, { count, mentions, head, readThrough });
    // The server's count omits hidden and erased messages.
    for (const sequence of this.unread.ignored ?? [])
      if (sequence < this.first || isHidden(this.resource, sequence))
        this.unread = withIgnored(this.unread, sequence, false);
  }

  #applyPeerMarkers(resource: ConversationResource): void {
    this.receipts.advance(resource.peerDeliveredThrough ?? 0, resource.peerReadThrough ?? 0);
  }
}

function withTimer(committed: Message, timerMs = 0): Message {
  const { message } = committed.content ?? {};
  if (timerMs === 0 || message === undefined) return committed;
  const expireAfterMs = Math.min(message.expireAfterMs || Infinity, timerMs);
  return { ...committed, content: { message: { ...message, expireAfterMs } } };
}

/** An imported message counts as read, but the broker still makes it the preview. */
function isPreviewed(body: LogRow['body']): boolean {
  return (isCountable(body) || body?.message?.origin !== undefined) && !isThreadOnly(body);
}

/** Returns the incoming resource, with whichever of the two last-message previews is newer. */
function mergePreview(
  held: ConversationResource,
  incoming: ConversationResource,
): ConversationResource {
  const [a, b] = [held.lastMessage, incoming.lastMessage];
  if (
    a === undefined ||
    isHidden(incoming, a.sequence) ||
    (b !== undefined && b.sequence > a.sequence)
  )
    return incoming;
  if (b === undefined || b.sequence < a.sequence) return { ...incoming, lastMessage: a };
  return { ...incoming, lastMessage: pickNewer(a, b) };
}
