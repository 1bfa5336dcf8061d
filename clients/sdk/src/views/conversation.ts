/** The application's handle to a conversation, which exposes state as stores and actions as methods. */
import type {
  Conversation,
  ConversationRow,
  Info,
  Place,
  ReceiptsStore,
  SendOptions,
  Timeline,
} from '../conversation-interface.ts';
import type {
  Content,
  Key,
  MessageRef,
  MessageRow,
  Quote,
  SendState,
} from '../message-interface.ts';
import type { ConversationId, Message, Reactor, Sequence, UserId } from '../protocol/contract.ts';
import { contentAsKept } from '../protocol/content-as-kept.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { reactionForm } from '../protocol/emoji-forms.ts';
import type { ViewContext } from './view-context.ts';
import { addressOf } from '../own/directs.ts';
import type { SavedDraft } from '../own/draft.ts';
import { ClientError } from '../protocol/errors.ts';
import { hasLanded } from './landed.ts';
import { messageIdOf } from '../protocol/ids.ts';
import { newUuid } from '../protocol/uuid.ts';
import { LiveBots } from './bots.ts';
import { forwarded } from './forwarded.ts';
import { type InfoContext, infoOf, listRowOf } from './info.ts';
import { LiveInvites } from './invites.ts';
import { withFiles } from '../media/outgoing.ts';
import { LiveMembers } from './members.ts';
import { MessageReceipts } from './message-receipts.ts';
import { doneRef } from '../outbox/done-ref.ts';
import type { OutboxEntry, RowRef } from '../outbox/outbox-entry.ts';
import type { SettledRef } from '../outbox/outbox.ts';
import { Quotes } from './quotes.ts';
import type { Span } from '../log/ranges.ts';
import { Cell, Derived, isShallowEqual, type Store, type Watch } from '../store.ts';
import { Ticks } from './ticks.ts';
import { type TimelineOwner, WindowTimeline } from './timeline.ts';
import { type PendingChange, RowMaker, type RowsInput } from './timeline-rows.ts';

interface ReactorsPage {
  readonly reactors?: readonly Reactor[];
  readonly nextPageToken?: string;
}

const TYPING_MS = 6_000;
const CONTENT_BYTES_MAX: number = 64 * 1024;

export class LiveConversation implements Conversation, TimelineOwner {
  readonly id: ConversationId;
  readonly info: Derived<Info>;
  readonly members: LiveMembers;
  readonly invites: LiveInvites;
  readonly bots: LiveBots;
  readonly draft: SavedDraft;
  readonly typing: Cell<readonly UserId[]>;
  readonly #context: ViewContext;
  /** Every returned store holds a reference to this field, which keeps the conversation alive while any of its stores is watched. */
  readonly #watch: Watch;
  readonly #timelines = new Set<WindowTimeline>();
  readonly #ticks: Ticks;
  readonly #typingTimers = new Map<UserId, () => void>();
  readonly #quotes: Quotes;
  readonly #receipts: MessageReceipts;
  /** This user's sends that have been accepted but are not in the log yet. They stay visible unchanged, to avoid flicker. */
  readonly #landing = new Map<Key, SettledRef>();
  #row: ConversationRow | undefined;

  constructor(context: ViewContext, id: ConversationId, draft: SavedDraft) {
    this.#context = context;
    this.id = id;
    this.#watch = (by) => context.watch(this, by);
    this.draft = draft;
    draft.watchedBy(this.#watch);
    this.typing = new Cell<readonly UserId[]>([], Object.is, this.#watch);
    this.#ticks = new Ticks(this.#watch, () => context.me());
    this.#quotes = new Quotes(context, id, this.#watch, () => this.#refresh());
    this.#receipts = new MessageReceipts(context, id, {
      watch: this.#watch,
      moved: () => this.receiptsMoved(),
    });
    this.members = new LiveMembers(context, id, this.#watch);
    this.invites = new LiveInvites(context, id);
    this.bots = new LiveBots(context, id);
    this.info = new Derived<Info>(
      () => infoOf(this.id, this.#log(), this.#infoContext()),
      this.#watch,
    );
  }

  timeline(at: Place = 'latest'): Timeline {
    const timeline = new WindowTimeline(this.#context, this);
    this.#timelines.add(timeline);
    this.#context.timelineOpened(timeline, this.id);
    timeline.moveTo(at).catch(() => undefined);
    return timeline;
  }

  closed(timeline: WindowTimeline): void {
    this.#timelines.delete(timeline);
    this.#context.timelineClosed(timeline);
  }

  receipts(sequence: Sequence): ReceiptsStore {
    return this.#receipts.open(sequence);
  }

  quote(sequence: Sequence): Store<Quote> {
    return this.#quotes.store(sequence);
  }

  /** Returns this conversation's row in the list. The same object is returned until the row changes. */
  row(): ConversationRow {
    const log = this.#log();
    const last = log?.resource.lastMessage;
    const next = listRowOf(this.info.get(), last, {
      ...this.#infoContext(),
      pending: this.#pendingMessages(),
      draft: this.draft.get().text,
      typing: this.typing.get(),
      tickOf: (key, sequence) => this.tickOf(key, sequence),
    });
    const held = this.#row;
    const isSame =
      held !== undefined &&
      isShallowEqual({ ...held, last: undefined }, { ...next, last: undefined }) &&
      isShallowEqual(held.last, next.last);
    if (!isSame) this.#row = next;
    return this.#row ?? next;
  }

  send(content: Content, options: SendOptions = {}): MessageRef {
    const replyTo = options.replyTo === undefined ? undefined : this.#refOf(options.replyTo);
    const ref = this.#add(
      {
        is: 'message',
        content: withFiles(contentAsKept(content), options.files),
        ...(replyTo === undefined ? {} : { replyTo }),
      },
      { ...options, clearsDraft: options.keepDraft !== true },
    );
    for (const timeline of this.#timelines) timeline.sent();
    return ref;
  }

  edit(key: Key, written: Content): MessageRef {
    const content = copyOf(contentAsKept(written));
    this.#mustBeOwner();
    const { outbox } = this.#context;
    const rewritten = outbox.rewrite(key, content, () => this.draft.take());
    if (rewritten !== undefined) return rewritten;
    // A failed message may already be on the server, so resend it unchanged and then apply this edit to it.
    outbox.ref(key)?.retry();
    return this.#add({ is: 'edit', target: this.#refOf(key), content }, { clearsDraft: true });
  }

  remove(key: Key, scope: 'me' | 'all'): MessageRef {
    if (scope === 'me') return this.#hide(key);
    return this.#add({ is: 'delete', target: this.#refOf(key) }, {});
  }

  /** If the message has not been sent yet, cancels the send instead. */
  #hide(key: Key): MessageRef {
    const pending = this.#context.outbox.ref(key);
    if (pending?.cancel() === true) return pending;
    const sequence = this.#sequenceOf(key);
    if (sequence === undefined) throw new ClientError('MESSAGE_UNKNOWN', 'the row is not loaded');
    this.#context.setMine(this.id, { hide: [sequence] });
    return doneRef(key, { conversationId: this.id, sequence, timeMs: 0 });
  }

  clear(): void {
    const head = this.#log()?.head ?? 0;
    this.markRead(head);
    this.#context.setMine(this.id, { clearedThrough: head });
  }

  react(key: Key, emoji: string, on: boolean): MessageRef {
    const op = on ? ('add' as const) : ('remove' as const);
    const form = reactionForm(emoji, this.#rowWith(key)?.reactions ?? []);
    return this.#add({ is: 'reaction', target: this.#refOf(key), emoji: form, op }, {});
  }

  pin(key: Key, on: boolean): MessageRef {
    const op = on ? ('add' as const) : ('remove' as const);
    return this.#add({ is: 'pin', target: this.#refOf(key), op }, {});
  }

  forward(key: Key, to: Conversation): MessageRef {
    const row = this.#rowWith(key);
    if (row?.content === undefined || row.sequence === undefined)
      throw new ClientError('MESSAGE_UNKNOWN', 'the message is not loaded or not sent');
    const forwardOf = messageIdOf(this.id, { timeMs: row.timeMs, sequence: row.sequence });
    return to.send({ ...forwarded(row.content), forwardOf }, { keepDraft: true });
  }

  async reactors(key: Key, emoji = ''): Promise<readonly Reactor[]> {
    const sequence = this.#sequenceOf(key);
    // A message that exists only on this device cannot have reactions.
    if (sequence === undefined) return [];
    const found: Reactor[] = [];
    let pageToken: string | undefined = '';
    while (pageToken !== undefined) {
      const request = { conversationId: this.id, sequence, emoji, pageSize: 200, pageToken };
      const page: ReactorsPage = await this.#context.ask('Messages.ListReactions', request);
      found.push(...(page.reactors ?? []));
      pageToken = page.nextPageToken || undefined;
    }
    return found;
  }

  async report(key: Key, words: string): Promise<void> {
    const sequence = this.#sequenceOf(key);
    if (sequence === undefined) throw new ClientError('MESSAGE_UNKNOWN', 'the row is not loaded');
    await this.#context.people.tellOperator({
      conversationId: this.id,
      sequences: [sequence],
      text: words,
    });
  }

  setTyping(): void {
    this.#context.setTyping(this.id);
  }

  markRead(sequence: Sequence): void {
    this.#context.markRead(this.id, sequence);
  }

  markUnread(): void {
    this.#context.setMine(this.id, { markedUnread: true });
  }

  notify(level: 'all' | 'mentions' | 'none', until?: Date): void {
    this.#context.setMine(this.id, { notify: level, muteUntilMs: until?.getTime() ?? 0 });
  }

  arrange(change: { readonly pinned?: boolean; readonly archived?: boolean }): void {
    this.#context.setMine(this.id, change);
  }

  async update(change: Parameters<Conversation['update']>[0]): Promise<void> {
    await this.#context.ask('Conversations.Update', {
      conversationId: this.id,
      conversation: change,
      updateMask: Object.keys(change),
    });
  }

  async close(): Promise<void> {
    await this.#context.ask('Conversations.Close', { conversationId: this.id });
  }

  get isOpen(): boolean {
    return this.#timelines.size > 0;
  }

  /** Called when the log or any of its messages change. */
  changed(messages: ReadonlyMap<Sequence, Message> | undefined): void {
    this.#land();
    for (const message of messages?.values() ?? []) {
      this.#quotes.take(message);
      // A new message clears its sender's typing indicator.
      if (message.senderUserId !== undefined) this.heardTyping(message.senderUserId, false);
    }
    this.receiptsMoved();
    this.info.invalidate();
    for (const timeline of this.#timelines)
      if (messages !== undefined && messages.size > 0) timeline.take(messages);
      else timeline.refresh();
  }

  receiptsMoved(): void {
    const log = this.#log();
    if (log === undefined) return;
    this.#ticks.moved(log);
    this.#receipts.moved(log);
  }

  erased(span: Span): void {
    for (const timeline of this.#timelines) timeline.erase(span);
  }

  beginAnew(): void {
    for (const timeline of this.#timelines) timeline.moveTo('latest').catch(() => undefined);
  }

  /** Called when an accepted send reaches the cache. Returns true if the send was previously shown from `#landing`. */
  outboxCached(): boolean {
    if (!this.#land()) return false;
    this.#refresh();
    return true;
  }

  #refresh(): void {
    for (const timeline of this.#timelines) timeline.refresh();
  }

  #land(): boolean {
    const log = this.#log();
    const before = this.#landing.size;
    for (const [key, landing] of this.#landing)
      if (hasLanded(landing, log)) this.#landing.delete(key);
    return this.#landing.size < before;
  }

  outboxChanged(settled: SettledRef | undefined): void {
    if (settled !== undefined) {
      const { entry, sequence, state } = settled;
      if (entry.action.is === 'message')
        this.#ticks.adopt(entry.key, { sequence, state }, this.#log());
      if (!hasLanded(settled, this.#log())) this.#landing.set(entry.key, settled);
    }
    this.#refresh();
  }

  online(): void {
    this.#quotes.online();
    for (const timeline of this.#timelines) timeline.online();
    this.members.online();
    this.#receipts.online().catch(() => undefined);
  }

  namesChanged(): void {
    this.info.invalidate();
  }

  heardTyping(user: UserId, isTyping: boolean): void {
    const others = this.typing.get().filter((each) => each !== user);
    this.#typingTimers.get(user)?.();
    this.#typingTimers.delete(user);
    if (isTyping) {
      const stop = this.#context.host.after(TYPING_MS, () => this.heardTyping(user, false));
      this.#typingTimers.set(user, stop);
      this.typing.set([...others, user]);
    } else if (others.length !== this.typing.get().length) this.typing.set(others);
  }

  stop(): void {
    for (const timeline of [...this.#timelines]) timeline.close();
    for (const stop of this.#typingTimers.values()) stop();
    this.#typingTimers.clear();
    this.#quotes.stop();
    this.draft.flush();
  }

  rowsInput(): Omit<RowsInput, 'messages' | 'holes'> {
    const changes = this.#changes();
    return {
      me: this.#context.me(),
      pending: this.#pendingMessages(),
      changeOf: (message, key) =>
        (message === undefined ? undefined : changes.get(message.sequence)) ?? changes.get(key),
      quoteOf: (sequence) => this.#quotes.get(sequence),
      tickOf: (key, sequence) => this.tickOf(key, sequence),
    };
  }

  /** Returns the row for a message outside any timeline, or undefined if it is not shown as a message. */
  rowOf(message: Message): MessageRow | undefined {
    const input = { ...this.rowsInput(), messages: [message], holes: [], pending: [] };
    const [row] = new RowMaker().make(input);
    return row?.is === 'message' ? row : undefined;
  }

  tickOf(key: Key, sequence: Sequence): Cell<SendState> {
    return this.#ticks.get(key, sequence, this.#log());
  }

  #pendingMessages(): { readonly entry: OutboxEntry; readonly ref: MessageRef }[] {
    const landing = [...this.#landing.values()].sort((a, b) => a.sequence - b.sequence);
    return [...landing, ...this.#entries()].filter(({ entry }) => entry.action.is === 'message');
  }

  #entries(): { readonly entry: OutboxEntry; readonly ref: MessageRef }[] {
    return this.#context.outbox.machine.entriesOf(this.id).flatMap((entry) => {
      const ref = this.#context.outbox.ref(entry.key);
      return ref === undefined ? [] : [{ entry, ref }];
    });
  }

  /** Returns this user's newest pending edit, deletion or reaction for each target message. */
  #changes(): ReadonlyMap<Sequence | Key, PendingChange> {
    const changes = new Map<Sequence | Key, PendingChange>();
    for (const change of [...this.#landing.values(), ...this.#entries()]) {
      const action = change.entry.action;
      if (action.is === 'message') continue;
      const target = action.target;
      changes.set('key' in target ? target.key : target.sequence, change);
    }
    return changes;
  }

  #add(
    action: OutboxEntry['action'],
    o: Pick<SendOptions, 'after' | 'files'> & { readonly clearsDraft?: boolean },
  ): MessageRef {
    this.#mustBeOwner();
    const log = this.#log();
    const entry = {
      key: newUuid(this.#context.host),
      conversationId: this.id,
      to: addressOf(this.id, log),
      action: copyOf(action),
      ...(log === undefined ? {} : { above: { epoch: log.epoch, sequence: log.head } }),
      ...(o.after === undefined ? {} : this.#dependency(o.after)),
    };
    const draft = (): ReturnType<SavedDraft['take']> =>
      o.clearsDraft === true ? this.draft.take() : [];
    return this.#context.outbox.add(entry, draft, o.files);
  }

  #mustBeOwner(): void {
    if (!this.#context.mayWrite())
      throw new ClientError('REPLACED', 'another client instance took over');
  }

  #dependency(key: Key): { after?: Key } {
    return this.#context.outbox.machine.entry(key) === undefined ? {} : { after: key };
  }

  /** References a message by key while it is pending, and by sequence afterward. */
  #refOf(key: Key): RowRef {
    if (this.#context.outbox.machine.entry(key) !== undefined) return { key };
    const sequence = this.#sequenceOf(key);
    if (sequence === undefined) throw new ClientError('MESSAGE_UNKNOWN', 'the row is not loaded');
    return { sequence };
  }

  #sequenceOf(key: Key): Sequence | undefined {
    const known = this.#ticks.sequenceOf(key);
    if (known !== undefined) return known;
    return this.#rowWith(key)?.sequence;
  }

  /** Returns the message's row from wherever it is currently shown. */
  #rowWith(key: Key): MessageRow | undefined {
    for (const timeline of this.#timelines)
      for (const row of timeline.get().rows)
        if (row.key === key && row.is === 'message') return row;
    const last = this.#log()?.resource.lastMessage;
    return last?.clientMessageId === key ? this.rowOf(last) : undefined;
  }

  #log(): ConversationLog | undefined {
    return this.#context.log(this.id);
  }

  #infoContext(): InfoContext {
    return {
      me: this.#context.me(),
      nameOf: (id) => {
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

/** Returns a copy, so that later changes to the caller's object have no effect. */
function copyOf<T>(written: T): T {
  const json = JSON.stringify(written);
  if (json.length > CONTENT_BYTES_MAX)
    throw new ClientError('PAYLOAD_TOO_LARGE', 'content exceeds 64 KiB');
  return JSON.parse(json) as T;
}
