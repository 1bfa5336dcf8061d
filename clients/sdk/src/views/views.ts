/**
 * Tracks the conversations, lists and timelines that the application is using, plus the total unread count, and
 * notifies them of changes. Conversations are held by weak references unless one of their stores is being watched. If a
 * conversation is requested again after being garbage collected, a new object is created.
 */
import type { Events } from '../client-interface.ts';
import type { ListQuery } from '../conversation-interface.ts';
import type { ConversationId, UserId } from '../protocol/contract.ts';
import type { LiveConversation } from './conversation.ts';
import type { OpenTimeline } from './view-context.ts';
import { LiveListWindow, type ListSource } from './list-window.ts';
import type { MessageBatch } from '../log/message-batch.ts';
import type { SettledRef } from '../outbox/outbox.ts';
import { ALL_ROWS, type Span } from '../log/ranges.ts';
import { Derived } from '../store.ts';
import type { SyncOutcome } from '../sync/sync-machine.ts';

const TIMELINES_MAX = 3;
/** Dead weak references are swept once per this many new conversation objects. */
const SWEEP_AT = 1_024;

export interface UnreadCounts {
  readonly messages: number;
  readonly mentions: number;
}

export class Views {
  readonly unread: Derived<UnreadCounts>;
  readonly #create: (id: ConversationId) => LiveConversation;
  readonly #conversations = new Map<ConversationId, WeakRef<LiveConversation>>();
  /** The number of watched stores for each conversation. */
  readonly #watched = new Map<object, number>();
  readonly #windows = new Set<LiveListWindow>();
  /** Open timelines, in the order they were opened. */
  readonly #timelines = new Map<OpenTimeline, LiveConversation>();
  /** The timelines that count toward the limit, oldest first. */
  readonly #closable = new Set<OpenTimeline>();
  readonly #scheduled = new Set<() => void>();
  #isScheduled = false;

  constructor(make: (id: ConversationId) => LiveConversation, unread: () => UnreadCounts) {
    this.#create = make;
    this.unread = new Derived(unread);
  }

  conversation(id: ConversationId): LiveConversation {
    const held = this.#find(id);
    if (held !== undefined) return held;
    if (this.#conversations.size % SWEEP_AT === SWEEP_AT - 1) this.#getAll();
    const made = this.#create(id);
    this.#conversations.set(id, new WeakRef(made));
    return made;
  }

  list(source: Omit<ListSource, 'row' | 'schedule' | 'closed'>, query: ListQuery): LiveListWindow {
    const window = new LiveListWindow(
      {
        ...source,
        row: (id) => this.conversation(id).row(),
        schedule: (fn) => this.#schedule(fn),
        closed: (closed) => this.#windows.delete(closed),
      },
      query,
    );
    this.#windows.add(window);
    return window;
  }

  refreshLists(): void {
    for (const list of this.#windows) list.changed();
  }

  /** Called when the conversation changes. */
  changed(id: ConversationId): void {
    this.#find(id)?.changed(undefined);
    this.refreshLists();
    this.unread.invalidate();
  }

  refreshAll(): void {
    for (const conversation of this.#getAll()) conversation.changed(undefined);
    this.refreshLists();
    this.unread.invalidate();
  }

  /** Call this before `stop`, because a closed timeline keeps its rows. */
  eraseAll(): void {
    for (const conversation of this.#getAll()) conversation.erase();
  }

  /** Applies the outcome of a batch of pushes, pages and responses. */
  onSynced(outcome: SyncOutcome, messages: MessageBatch): void {
    const changed = messages.changed();
    // Previews go first, because the same batch may also end them.
    for (const each of outcome.previews ?? []) this.#find(each.conversationId)?.onPreview(each);
    for (const id of outcome.touched) this.#find(id)?.changed(changed.get(id));
    for (const { conversationId, span } of outcome.trimmed)
      this.#find(conversationId)?.onErased(span);
    for (const { conversationId } of outcome.begunAnew)
      this.#find(conversationId)?.onErased(ALL_ROWS);
    for (const id of outcome.deleted ?? []) this.#find(id)?.erase();
    for (const id of outcome.resources) this.#find(id)?.members.changed();
    for (const id of outcome.skipped ?? []) this.#find(id)?.members.invalidate();
    for (const each of outcome.typing)
      this.#find(each.conversationId)?.onTyping(each.userId, each.isTyping);
    this.refreshLists();
    this.unread.invalidate();
  }

  /** Removes expired messages without sync's help. Returns them. */
  expire(nowMs: number): Events['erased'][] {
    this.refreshLists();
    return this.#getAll()
      .map((conversation) => conversation.expire(nowMs))
      .filter(({ sequences }) => sequences.length > 0);
  }

  /** Called when the conversation has been removed from the cache. */
  onReset(id: ConversationId): void {
    this.#find(id)?.beginAnew();
  }

  onOutboxChange(id: ConversationId, settled: SettledRef | undefined): void {
    // When a send completes, its state store is reused for its row. That store may be the only thing the caller still
    // references, so recreate the conversation object if necessary.
    const conversation = settled === undefined ? this.#find(id) : this.conversation(id);
    conversation?.onOutboxChange(settled);
    this.refreshLists();
  }

  /** Called once an accepted send has been written to the cache. */
  onSendCached(id: ConversationId): void {
    if (this.#find(id)?.onSendCached() === true) this.refreshLists();
  }

  /** Called when the other user in this direct conversation changes their name. */
  onNameChange(direct: ConversationId): void {
    this.#find(direct)?.onNameChange();
    this.refreshLists();
  }

  /** Called when the client connects. */
  onOnline(): void {
    for (const conversation of this.#getAll()) conversation.onOnline();
  }

  /** The server does not resend the messages that the previous owner cached. */
  onTakeover(): void {
    for (const timeline of this.#timelines.keys()) timeline.reload().catch(() => undefined);
    this.onOnline();
  }

  stop(): void {
    for (const conversation of this.#getAll()) conversation.stop();
  }

  opened(timeline: OpenTimeline, id: ConversationId, keepOpen: boolean): void {
    this.#timelines.set(timeline, this.conversation(id));
    if (!keepOpen) this.#closable.add(timeline);
    const [oldest] = this.#closable;
    if (this.#closable.size > TIMELINES_MAX) oldest?.close();
  }

  closed(timeline: OpenTimeline): void {
    this.#timelines.delete(timeline);
    this.#closable.delete(timeline);
  }

  /** Called when one of the conversation's stores becomes watched (1) or is no longer watched (-1). */
  watch(conversation: object, by: 1 | -1): void {
    const watched = (this.#watched.get(conversation) ?? 0) + by;
    if (watched > 0) this.#watched.set(conversation, watched);
    else this.#watched.delete(conversation);
  }

  isShown(page: { readonly conversationId: ConversationId; readonly span: Span }): boolean {
    for (const [timeline, conversation] of this.#timelines) {
      const { from, through } = timeline.getSpan();
      if (conversation.id !== page.conversationId) continue;
      if (from <= page.span.through && page.span.from <= through) return true;
    }
    return false;
  }

  /** Returns the users whose names appear in lists and open conversations, plus `others`. */
  people(others: readonly UserId[]): Set<UserId> {
    const users = new Set(others);
    for (const conversation of this.#timelines.values()) {
      const { peer, memberUserIds = [] } = conversation.info.get();
      if (peer !== undefined) users.add(peer);
      for (const id of memberUserIds) users.add(id);
    }
    for (const list of this.#windows)
      for (const { peer, last } of list.get().rows) {
        const id = peer ?? last?.sender;
        if (id !== undefined) users.add(id);
      }
    return users;
  }

  /** Conversations with an open timeline. */
  open(): ConversationId[] {
    return [...this.#timelines.values()].map((conversation) => conversation.id);
  }

  /** Returns the conversation if the application still holds a reference to it. */
  #find(id: ConversationId): LiveConversation | undefined {
    return this.#conversations.get(id)?.deref();
  }

  #getAll(): LiveConversation[] {
    const all: LiveConversation[] = [];
    for (const [id, ref] of this.#conversations) {
      const conversation = ref.deref();
      if (conversation === undefined) this.#conversations.delete(id);
      else all.push(conversation);
    }
    return all;
  }

  /** Calls `fn` once in a microtask, regardless of how many changes occurred. */
  #schedule(fn: () => void): void {
    this.#scheduled.add(fn);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      const due = [...this.#scheduled];
      this.#scheduled.clear();
      for (const each of due) each();
    });
  }
}
