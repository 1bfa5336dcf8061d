/** The application's handle to a conversation, which exposes state as stores and actions as methods. */
import type {
  Conversation,
  ConversationRow,
  Draft,
  Info,
  Place,
  ReceiptsStore,
  SendOptions,
  Timeline,
  TimelineOptions,
} from '../conversation-interface.ts';
import type {
  Content,
  Key,
  MessagePreview,
  MessageRef,
  MessageRow,
  Quote,
  SendState,
} from '../message-interface.ts';
import type { ConversationId, Message, Reactor, Sequence, UserId } from '../protocol/contract.ts';
import { normalizeContent } from '../protocol/normalize-content.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { chooseReactionForm } from '../../../../core/portable/text/emoji-forms.ts';
import type { AttachedTimeline, ViewContext } from './view-context.ts';
import { getRecipient } from '../local/local-directs.ts';
import type { SavedDraft } from '../local/draft.ts';
import { ClientError } from '../protocol/errors.ts';
import { isInLog } from './accepted-sends.ts';
import { buildMessageId } from '../protocol/ids.ts';
import { newUuid } from '../protocol/uuid.ts';
import { cloneJson } from './clone-json.ts';
import { LiveBots } from './bots.ts';
import { toForwardedContent } from './forwarded.ts';
import { type InfoContext, buildInfo, buildListRow } from './info.ts';
import { LiveInvites } from './invites.ts';
import { withFiles } from '../media/outgoing.ts';
import { withUnreadMark } from './marked-unread.ts';
import { LiveMembers } from './members.ts';
import { applyMessageTimer } from './message-timer.ts';
import { MessageReceipts } from './message-receipts.ts';
import { createCompletedRef } from '../outbox/completed-ref.ts';
import type { OutboxEntry, RowRef } from '../outbox/outbox-entry.ts';
import type { SettledRef } from '../outbox/outbox.ts';
import { LivePreviews } from './previews.ts';
import type { PreviewUpdate } from '../sync/preview-assembler.ts';
import type { Events } from '../client-interface.ts';
import { applyExpiry, getExpireTimeMs } from '../log/expiry.ts';
import { listMediaIds } from '../protocol/message-files.ts';
import { Quotes } from './quotes.ts';
import { ALL_ROWS, type Span } from '../log/ranges.ts';
import { Cell, Derived, isShallowEqual, type Store, type Watch } from '../store.ts';
import { SendStates } from './send-states.ts';
import { type TimelineOwner, WindowTimeline } from './timeline.ts';
import { type PendingChange, RowBuilder, type RowsInput } from './timeline-rows.ts';

export interface KeyedSendOptions extends SendOptions {
  /** The key of the preview that the message replaces. */
  readonly previewKey?: Key;
  /** The draft that remains after the send. It is stored in the same transaction as the message. */
  readonly nextDraft?: Draft;
}

const TYPING_MS = 6_000;
/** Ten full timelines. */
const SEQUENCES_MAX = 2_000;

export class LiveConversation implements Conversation, TimelineOwner {
  readonly id: ConversationId;
  readonly info: Derived<Info>;
  readonly members: LiveMembers;
  readonly invites: LiveInvites;
  readonly bots: LiveBots;
  readonly draft: SavedDraft;
  readonly typing: Cell<readonly UserId[]>;
  /** Counts the changes to this user's pending sends, edits and deletions. */
  readonly outboxVersion: Cell<number> = new Cell(0);
  readonly #context: ViewContext;
  /** Every returned store holds a reference to this field, which keeps the conversation alive while any of its stores is watched. */
  readonly #watch: Watch;
  readonly #timelines = new Set<AttachedTimeline>();
  readonly #sendStates: SendStates;
  readonly #typingTimers = new Map<UserId, () => void>();
  readonly #previews: LivePreviews;
  readonly #quotes: Quotes;
  readonly #receipts: MessageReceipts;
  /** This user's sends that have been accepted but are not in the log yet. We keep displaying them as is, to avoid flicker. */
  readonly #accepted = new Map<Key, SettledRef>();
  /** The messages that timelines have shown, so that an action still works after its row has been unloaded. */
  readonly #sequences = new Map<Key, Sequence>();
  #row: ConversationRow | undefined;

  constructor(context: ViewContext, id: ConversationId, draft: SavedDraft) {
    this.#context = context;
    this.id = id;
    this.#watch = (by) => context.watch(this, by);
    this.draft = draft;
    draft.watchedBy(this.#watch);
    this.typing = new Cell<readonly UserId[]>([], isShallowEqual, this.#watch);
    this.#previews = new LivePreviews(context.host, this.#watch, () => this.#publishTyping());
    this.#sendStates = new SendStates(this.#watch, () => context.me());
    this.#quotes = new Quotes(context, id, this.#watch, () => this.#refresh());
    this.#receipts = new MessageReceipts(context, id, {
      watch: this.#watch,
      onChange: () => this.onReceipts(),
    });
    this.members = new LiveMembers(context, id, this.#watch);
    this.invites = new LiveInvites(context, id);
    this.bots = new LiveBots(context, id);
    this.info = new Derived<Info>(() => {
      const info = buildInfo(this.id, this.#getLog(), this.#getInfoContext());
      return info.markedUnread ? withUnreadMark(info, context.markedUnread.find(id)) : info;
    }, this.#watch);
  }

  get previews(): Store<readonly MessagePreview[]> {
    return this.#previews.store;
  }

  get context(): ViewContext {
    return this.#context;
  }

  timeline(at: Place = 'latest', options: TimelineOptions = {}): Timeline {
    return this.attach(new WindowTimeline(this.#context, this, options), at, options);
  }

  /** Keeps the timeline current until it is closed. */
  attach(timeline: AttachedTimeline, at: Place, { keepOpen = false }: TimelineOptions): Timeline {
    this.#timelines.add(timeline);
    this.#context.onTimelineOpen(timeline, this.id, keepOpen);
    timeline.moveTo(at).catch(() => undefined);
    return timeline;
  }

  closed(timeline: AttachedTimeline): void {
    this.#timelines.delete(timeline);
    this.#context.onTimelineClose(timeline);
  }

  receipts(sequence: Sequence): ReceiptsStore {
    return this.#receipts.open(sequence);
  }

  quote(sequence: Sequence): Store<Quote> {
    return this.#quotes.store(sequence);
  }

  /** Returns this conversation's row in the list. The same object is returned until the row changes. */
  row(): ConversationRow {
    const log = this.#getLog();
    const newest = log?.resource.lastMessage;
    const last = newest && applyExpiry(newest, this.#context.expiry.nowMs());
    const next = buildListRow(this.info.get(), last, {
      ...this.#getInfoContext(),
      pending: this.#getPendingMessages(),
      draft: this.draft.get().text,
      typing: this.typing.get(),
      getSendState: (key, sequence) => this.getSendState(key, sequence),
    });
    const held = this.#row;
    const isSame =
      held !== undefined &&
      isShallowEqual({ ...held, last: undefined }, { ...next, last: undefined }) &&
      isShallowEqual(held.last, next.last);
    if (!isSame) this.#row = next;
    return this.#row ?? next;
  }

  send(
    content: Content,
    options: KeyedSendOptions = {},
    draft: SavedDraft = this.draft,
  ): MessageRef {
    const root = content.threadRoot || undefined;
    // Clients that do not show threads display the root as a quote.
    const rootRef = root === undefined ? undefined : { sequence: root };
    const replyTo = options.replyTo === undefined ? rootRef : this.#toRowRef(options.replyTo);
    const ref = this.#enqueue(
      {
        is: 'message',
        content: withFiles(
          applyMessageTimer(
            normalizeContent(content),
            this.info.get(),
            this.#context.account.features.get(),
          ),
          options.files,
        ),
        ...(replyTo === undefined ? {} : { replyTo }),
      },
      { ...options, draft: options.keepDraft === true ? undefined : draft },
    );
    for (const timeline of this.#timelines) if (timeline.threadRoot === root) timeline.onSent();
    return ref;
  }

  edit(key: Key, written: Content, draft: SavedDraft = this.draft): MessageRef {
    const content = cloneJson(normalizeContent(written));
    this.#assertOwner();
    const { outbox } = this.#context;
    const rewritten = outbox.rewrite(key, content, () => draft.take());
    if (rewritten !== undefined) return rewritten;
    // The server cannot reject this edit, and every recipient would ignore it.
    if (this.findRow(key)?.content?.poll && this.info.get().encrypted)
      throw new ClientError('BAD_FIELD', 'a poll cannot be edited: delete it and send a new poll');
    // A failed message may already be on the server, so resend it unchanged and then apply this edit to it.
    outbox.getRef(key)?.retry();
    return this.#enqueue({ is: 'edit', target: this.#toRowRef(key), content }, { draft });
  }

  /** Unlike `edit`, this keeps the draft, needs no loaded row, and fails if the message already has an edit. */
  amend(sequence: Sequence, content: Content): MessageRef {
    return this.#enqueue({ is: 'edit', target: { sequence }, content, ifUnedited: true }, {});
  }

  remove(key: Key, scope: 'me' | 'all'): MessageRef {
    if (scope === 'me') return this.#hide(key);
    return this.#enqueue({ is: 'delete', target: this.#toRowRef(key) }, {});
  }

  /** If the message has not been sent yet, cancels the send instead. */
  #hide(key: Key): MessageRef {
    const pending = this.#context.outbox.getRef(key);
    if (pending?.cancel() === true) return pending;
    const sequence = this.findSequence(key);
    if (sequence === undefined) throw notLoadedError();
    this.#context.setSettings(this.id, { hide: [sequence] });
    return createCompletedRef(key, { conversationId: this.id, sequence, timeMs: 0 });
  }

  clear(): void {
    const head = this.#getLog()?.head ?? 0;
    this.markRead(head);
    for (const { entry, ref } of this.#getEntries()) if (entry.failed) ref.cancel();
    this.#context.setSettings(this.id, { clearedThrough: head });
  }

  react(key: Key, emoji: string, on: boolean): MessageRef {
    const op = on ? ('add' as const) : ('remove' as const);
    const form = chooseReactionForm(emoji, this.findRow(key)?.reactions ?? []);
    return this.#enqueue({ is: 'reaction', target: this.#toRowRef(key), emoji: form, op }, {});
  }

  pin(key: Key, on: boolean): MessageRef {
    const op = on ? ('add' as const) : ('remove' as const);
    return this.#enqueue({ is: 'pin', target: this.#toRowRef(key), op }, {});
  }

  forward(key: Key, to: Conversation): MessageRef {
    return this.forwardRow(this.findRow(key), to);
  }

  forwardRow(row: MessageRow | undefined, to: Conversation): MessageRef {
    if (row?.deleted) throw new ClientError('MESSAGE_UNKNOWN', 'the message was deleted');
    if (row?.content === undefined || row.sequence === undefined) throw notLoadedError();
    const forwardOf = buildMessageId(this.id, { timeMs: row.timeMs, sequence: row.sequence });
    const isCopy = row.content.forwardOf ?? row.content.origin?.sender;
    const forwardUserId = isCopy ? row.content.forwardUserId : row.sender;
    // The server removes an author that it cannot verify, and the local copy must match.
    const isKept = to.info.get().encrypted || !this.info.get().encrypted;
    const author = forwardUserId && isKept ? { forwardUserId } : {};
    return to.send(
      { ...toForwardedContent(row.content), forwardOf, ...author },
      { keepDraft: true },
    );
  }

  resend(key: Key): MessageRef {
    const { content, sequence, mine } = this.findRow(key) ?? {};
    if (!content || !sequence || !mine || !this.info.get().encrypted)
      throw new ClientError(
        'MESSAGE_UNKNOWN',
        'only your own loaded, encrypted messages can be resent',
      );
    return this.send({ ...content, resendOf: sequence }, { keepDraft: true });
  }

  async reactors(key: Key, emoji = ''): Promise<readonly Reactor[]> {
    const sequence = this.findSequence(key);
    // A message that exists only on this device cannot have reactions.
    if (sequence === undefined) return [];
    const found: Reactor[] = [];
    let pageToken = '';
    do {
      const request = { conversationId: this.id, sequence, emoji, pageSize: 200, pageToken };
      const page = await this.#context.callWhenReady('Messages.ListReactions', request);
      found.push(...page.reactors);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
    return found;
  }

  async report(key: Key, words: string): Promise<void> {
    const sequence = this.findSequence(key);
    if (sequence === undefined) throw notLoadedError();
    await this.#context.people.createReport({
      conversationId: this.id,
      sequences: [sequence],
      text: words,
    });
  }

  setTyping(): void {
    this.#context.setTyping(this.id);
  }

  async stopPreview({ key, sender }: Pick<MessagePreview, 'key' | 'sender'>): Promise<void> {
    const request = { conversationId: this.id, userId: sender, clientMessageId: key };
    await this.#context.callWhenReady('Messages.StopPreview', request);
  }

  markRead(sequence: Sequence): void {
    this.#context.markRead(this.id, sequence);
    this.#clearMark();
  }

  markUnread(): void {
    // A client without records may have read the conversation and left the mark behind.
    if (!this.info.get().markedUnread) this.#clearMark();
    this.#context.setSettings(this.id, { markedUnread: true });
  }

  #clearMark(): void {
    if (this.#context.mayWrite()) this.#context.markedUnread.clear(this.id);
  }

  notify(level: 'all' | 'always' | 'mentions' | 'none', until?: Date): void {
    // A mute keeps the choice of `always`, so that it returns afterward.
    const isKept = level !== 'all' && this.info.get().notifyOverride === true;
    this.#context.setSettings(this.id, {
      notify: level === 'always' ? 'all' : level,
      muteUntilMs: until?.getTime() ?? 0,
      notifyOverride: level === 'always' || isKept,
    });
  }

  readCached(from: Sequence, through: Sequence): Promise<readonly Message[]> {
    const range = { from, through, limit: through - from + 1, isNewest: true };
    return this.#context.history.readMessages(this.id, range);
  }

  arrange(change: { readonly pinned?: boolean; readonly archived?: boolean }): void {
    this.#context.setSettings(this.id, change);
  }

  async update(change: Parameters<Conversation['update']>[0]): Promise<void> {
    const { peer, onServer } = this.info.get();
    await this.#context.callWhenReady('Conversations.Update', {
      conversationId: peer === undefined || onServer ? this.id : `direct:${peer}`,
      conversation: change,
      updateMask: Object.keys(change),
    });
  }

  async close(): Promise<void> {
    await this.#context.callWhenReady('Conversations.Close', { conversationId: this.id });
  }

  get isOpen(): boolean {
    return this.#timelines.size > 0;
  }

  /** Called when the log or any of its messages change. */
  changed(messages: ReadonlyMap<Sequence, Message> | undefined): void {
    this.#pruneAccepted();
    for (const message of messages?.values() ?? []) {
      this.#quotes.take(message);
      // A new message clears its sender's typing indicator.
      if (message.senderUserId !== undefined && message.thread === undefined)
        this.onTyping(message.senderUserId, false);
    }
    this.onReceipts();
    this.members.onCount(this.#getLog()?.resource.memberCount);
    this.info.invalidate();
    // A change without messages, such as a join, can also reveal history that a timeline must load.
    for (const timeline of this.#timelines) timeline.take(messages ?? new Map());
    // The rows are published first, so that the text never disappears in between.
    for (const message of messages?.values() ?? []) this.#previews.replaceWith(message);
    this.#previews.refreshQuotes(this.#quotes);
  }

  onReceipts(): void {
    const log = this.#getLog();
    if (log === undefined) return;
    this.#sendStates.onReceipts(log);
    this.#receipts.onChange(log);
  }

  onErased(span: Span): void {
    for (const timeline of this.#timelines) timeline.erase(span);
    this.#quotes.eraseHidden();
    this.#quotes.reloadExpired(span);
  }

  /** Removes expired messages from the views of a tab that gets no changes from sync. Returns them. */
  expire(nowMs: number): Events['erased'] {
    const sequences = this.#quotes.expire(nowMs);
    const mediaIds: string[] = [];
    for (const timeline of this.#timelines)
      for (const row of timeline.get().rows) {
        if (row.is !== 'message' || !row.sequence || !row.content) continue;
        const { sequence, timeMs, content } = row;
        const expireTimeMs = getExpireTimeMs({ sequence, timeMs, content: { message: content } });
        if (expireTimeMs > nowMs) this.#context.expiry.schedule(expireTimeMs);
        else {
          timeline.erase({ from: sequence, through: sequence });
          sequences.push(sequence);
          mediaIds.push(...listMediaIds(content));
        }
      }
    return { conversationId: this.id, sequences, mediaIds };
  }

  /** Drops every copy of the conversation's content from memory. */
  erase(): void {
    this.#accepted.clear();
    this.#previews.clear();
    this.#quotes.erase();
    this.members.erase();
    this.onErased(ALL_ROWS);
  }

  beginAnew(): void {
    this.#sequences.clear();
    for (const timeline of this.#timelines) timeline.moveTo('latest').catch(() => undefined);
  }

  /** Called when an accepted send reaches the cache. Returns true if the send was previously shown from `#accepted`. */
  onSendCached(): boolean {
    if (!this.#pruneAccepted()) return false;
    this.#refresh();
    return true;
  }

  #refresh(): void {
    this.#previews.refreshQuotes(this.#quotes);
    for (const timeline of this.#timelines) timeline.refresh();
  }

  #pruneAccepted(): boolean {
    const log = this.#getLog();
    const before = this.#accepted.size;
    for (const [key, landing] of this.#accepted)
      if (isInLog(landing, log)) this.#accepted.delete(key);
    return this.#accepted.size < before;
  }

  onOutboxChange(settled: SettledRef | undefined): void {
    if (settled !== undefined) {
      const { entry, sequence, state } = settled;
      if (entry.action.is === 'message')
        this.#sendStates.adopt(entry.key, { sequence, state }, this.#getLog());
      if (!isInLog(settled, this.#getLog())) this.#accepted.set(entry.key, settled);
    }
    this.#refresh();
    this.outboxVersion.set(this.outboxVersion.get() + 1);
  }

  onOnline(): void {
    this.#quotes.onOnline();
    for (const timeline of this.#timelines) timeline.onOnline();
    this.members.onOnline();
    this.#receipts.onOnline().catch(() => undefined);
  }

  onNameChange(): void {
    this.info.invalidate();
  }

  onTyping(user: UserId, isTyping: boolean): void {
    this.#typingTimers.get(user)?.();
    this.#typingTimers.delete(user);
    if (isTyping) {
      const stop = this.#context.host.after(TYPING_MS, () => this.onTyping(user, false));
      this.#typingTimers.set(user, stop);
    }
    this.#publishTyping();
  }

  onPreview(update: PreviewUpdate): void {
    const { key, sender, quote } = update.preview;
    // A message can overtake even the first update of its preview.
    const isEnded = update.isEnded || this.findRow(key)?.sender === sender;
    // The server could forge the text and quote of an encrypted conversation.
    const preview = this.info.get().encrypted
      ? { ...update.preview, markdown: '', quote: undefined }
      : { ...update.preview, quote: quote && this.#quotes.get(quote.sequence) };
    this.#previews.apply({ ...update, preview, isEnded });
  }

  #publishTyping(): void {
    const senders = this.previews.get().map(({ sender }) => sender);
    this.typing.set([...new Set([...this.#typingTimers.keys(), ...senders])]);
  }

  stop(): void {
    for (const timeline of [...this.#timelines]) timeline.close();
    for (const stop of this.#typingTimers.values()) stop();
    this.#typingTimers.clear();
    this.#previews.clear();
    this.#quotes.stop();
    this.draft.flush();
  }

  rowsInput(): Omit<RowsInput, 'messages' | 'holes'> {
    const changes = this.#getPendingChanges();
    return {
      me: this.#context.me(),
      pending: this.#getPendingMessages(),
      getChange: (message, key) => {
        if (message === undefined) return changes.get(key);
        this.rememberSequence(key, message.sequence);
        return changes.get(message.sequence) ?? changes.get(key);
      },
      getQuote: (sequence) => this.#quotes.get(sequence),
      getSendState: (key, sequence) => this.getSendState(key, sequence),
    };
  }

  /** Builds the row for a message that is not part of a timeline. Returns undefined if it would not be displayed as a message. */
  getRow(message: Message): MessageRow | undefined {
    const input = { ...this.rowsInput(), messages: [message], holes: [], pending: [] };
    const [row] = new RowBuilder().build(input);
    return row?.is === 'message' ? row : undefined;
  }

  /** Builds the row for one of this user's messages that is not in the log yet. */
  findPendingRow(key: Key): MessageRow | undefined {
    const input = this.rowsInput();
    const pending = input.pending.filter(({ entry }) => entry.key === key);
    const [row] = new RowBuilder().build({ ...input, messages: [], holes: [], pending });
    return row?.is === 'message' ? row : undefined;
  }

  rememberSequence(key: Key, sequence: Sequence): void {
    // Another member can reuse the key of a message, which must not redirect an action.
    if (this.#sequences.has(key)) return;
    this.#sequences.set(key, sequence);
    if (this.#sequences.size > SEQUENCES_MAX)
      this.#sequences.delete(this.#sequences.keys().next().value ?? '');
  }

  getSendState(key: Key, sequence: Sequence): Cell<SendState> {
    return this.#sendStates.get(key, sequence, this.#getLog());
  }

  #getPendingMessages(): { readonly entry: OutboxEntry; readonly ref: MessageRef }[] {
    const landing = [...this.#accepted.values()].sort((a, b) => a.sequence - b.sequence);
    return [...landing, ...this.#getEntries()].filter(({ entry }) => entry.action.is === 'message');
  }

  #getEntries(): { readonly entry: OutboxEntry; readonly ref: MessageRef }[] {
    return this.#context.outbox.entries.getEntries(this.id).flatMap((entry) => {
      const ref = this.#context.outbox.getRef(entry.key);
      return ref === undefined ? [] : [{ entry, ref }];
    });
  }

  /** Returns this user's newest pending edit, deletion or reaction for each target message, with the earlier ones. */
  #getPendingChanges(): ReadonlyMap<Sequence | Key, PendingChange> {
    const changes = new Map<Sequence | Key, PendingChange>();
    for (const change of [...this.#accepted.values(), ...this.#getEntries()]) {
      const action = change.entry.action;
      if (action.is === 'message') continue;
      const target = action.target;
      const id = 'key' in target ? target.key : target.sequence;
      changes.set(id, { ...change, earlier: changes.get(id) });
    }
    return changes;
  }

  #enqueue(
    action: OutboxEntry['action'],
    o: Pick<KeyedSendOptions, 'after' | 'files' | 'previewKey' | 'nextDraft'> & {
      readonly draft?: SavedDraft | undefined;
    },
  ): MessageRef {
    this.#assertOwner();
    const log = this.#getLog();
    const entry = {
      key: o.previewKey ?? newUuid(this.#context.host),
      conversationId: this.id,
      to: getRecipient(this.id, log),
      action: cloneJson(action),
      ...(log === undefined ? {} : { above: { epoch: log.epoch, sequence: log.head } }),
      ...(o.after === undefined ? {} : this.#getDependency(o.after)),
    };
    return this.#context.outbox.add(entry, () => o.draft?.take(o.nextDraft) ?? [], o.files);
  }

  #assertOwner(): void {
    if (!this.#context.mayWrite())
      throw new ClientError('REPLACED', 'another client instance took over');
  }

  #getDependency(key: Key): { after?: Key } {
    return this.#context.outbox.entries.entry(key) === undefined ? {} : { after: key };
  }

  /** Refers to a message by its key while it is pending, and by its sequence number afterward. */
  #toRowRef(key: Key): RowRef {
    if (this.#context.outbox.entries.entry(key) !== undefined) return { key };
    const sequence = this.findSequence(key);
    if (sequence === undefined) throw notLoadedError();
    return { sequence };
  }

  findSequence(key: Key): Sequence | undefined {
    const known = this.#sendStates.getSequence(key);
    if (known !== undefined) return known;
    return this.findRow(key)?.sequence ?? this.#sequences.get(key);
  }

  /** Returns the message's row from wherever it is currently shown. */
  findRow(key: Key): MessageRow | undefined {
    for (const timeline of this.#timelines)
      for (const row of timeline.get().rows)
        if (row.key === key && row.is === 'message') return row;
    const last = this.#getLog()?.resource.lastMessage;
    return last?.clientMessageId === key ? this.getRow(last) : undefined;
  }

  #getLog(): ConversationLog | undefined {
    return this.#context.getLog(this.id);
  }

  #getInfoContext(): InfoContext {
    return {
      me: this.#context.me(),
      isDeleted: (id) => this.#context.people.known(id)?.kind === 'deleted',
      getName: (id) => {
        const user = this.#context.people.known(id);
        return user?.displayName || user?.username || '';
      },
      isBlocked: (id) => this.#context.people.contacts.get().get(id) === 'blocked',
      localGroup: this.#context.localGroup(this.id),
      more: this.#context.sealed?.info(this.id),
      nowMs: this.#context.host.nowMs(),
    };
  }
}

export function notLoadedError(): ClientError {
  const metadata = { cause: 'not_loaded' };
  return new ClientError('MESSAGE_UNKNOWN', 'the message is not loaded or not sent', { metadata });
}
