/**
 * The sync logic, implemented as a pure state machine. Its inputs are pushed frames and server responses. Its outputs
 * are requests and cache updates. The cache updates are written in one transaction with the batch's sync token. The
 * result does not depend on the order in which inputs arrive. The machine tracks each conversation through its
 * ConversationLog, and the caller passes in the messages that an event affects.
 */
import type {
  ClientFrame,
  ConversationId,
  ConversationResource,
  ListConversationsAnswer,
  ListMessagesAnswer,
  LogRow,
  Message,
  Ready,
  ReceiptsFrame,
  Sequence,
  ServerFrame,
  SyncConversationAnswer,
  UnavailableConversations,
  UserId,
} from '../protocol/contract.ts';
import { collectRemoved, applyHide, type PendingHide } from '../log/hidden-messages.ts';
import { ConversationLog, type RowContext, type RowsOutcome } from '../log/conversation-log.ts';
import type { MessageBatch } from '../log/message-batch.ts';
import { listMediaIds } from '../protocol/message-files.ts';
import { PreviewAssembler, type PreviewUpdate } from './preview-assembler.ts';
import { notifyLevel } from '../log/notify-level.ts';
import { ALL_ROWS, type Ranges, type Span, findSpan } from '../log/ranges.ts';
import { unreadCount } from '../log/unread.ts';

/** The maximum number of cursors that the server accepts in one hello. */
const CURSORS_MAX = 50;
/** The number of pushed thread summaries that are kept for responses in flight. */
const THREAD_PUSHES_MAX = 64;

export type Resume = NonNullable<NonNullable<ClientFrame['hello']>['resume']>;

/** In a response's event, `pushCount` is the machine's `pushCount` at the time of the request. */
export type SyncEvent =
  | { readonly is: 'ready'; readonly ready: Ready }
  | { readonly is: 'frame'; readonly frame: ServerFrame }
  | {
      readonly is: 'listed';
      readonly answer: ListConversationsAnswer;
      /** The machine's `listRound` at the time the first page was requested. */
      readonly round: number;
      readonly pushCount: number;
    }
  | {
      readonly is: 'synced';
      readonly conversationId: ConversationId;
      readonly answer: SyncConversationAnswer;
      readonly asked: Sequence;
      readonly pushCount: number;
    }
  | {
      readonly is: 'page';
      readonly conversationId: ConversationId;
      readonly answer: ListMessagesAnswer;
      readonly covers: { readonly from?: Sequence; readonly through?: Sequence };
      readonly pushCount?: number | undefined;
      /** `isTaken` is false if the page must be fetched again. */
      done(isTaken: boolean): void;
    }
  | {
      readonly is: 'committed';
      readonly conversationId: ConversationId;
      /** Absent for edits, deletions and reactions, whose rows arrive later and are applied in order. */
      readonly message?: Message;
      done(): void;
    }
  | { readonly is: 'resource'; readonly resource: ConversationResource; readonly pushCount: number }
  | { readonly is: 'read'; readonly conversationId: ConversationId; readonly sequence: Sequence }
  | {
      readonly is: 'gone';
      readonly conversationId: ConversationId;
      /** Set if `Conversations.Get` reported the removal. Only its error distinguishes a deletion. */
      readonly checked?: { readonly isDeleted: boolean };
      readonly pushCount?: number;
    }
  /** Messages may have expired. */
  | { readonly is: 'due' }
  | { readonly is: 'hidden'; readonly conversationId: ConversationId; readonly hiding: PendingHide }
  | {
      readonly is: 'truncated';
      readonly conversationId: ConversationId;
      readonly first: Sequence;
      /** Messages that expired too early on this device, and are fetched again. */
      readonly restored?: Ranges;
    };

/** The result of a batch of events. Lists are in event order. */
export interface SyncOutcome {
  /** Conversations whose record must be written. */
  readonly touched: Set<ConversationId>;
  readonly arrived: { readonly conversationId: ConversationId; readonly message: Message }[];
  readonly own: { readonly conversationId: ConversationId; readonly row: LogRow }[];
  /**
   * Conversations whose cached data is invalid because the server was restored from a backup. Once the batch has been
   * stored, `own` contains this user's newest messages from the old data.
   */
  readonly begunAnew: { readonly conversationId: ConversationId; own: readonly Message[] }[];
  readonly trimmed: { readonly conversationId: ConversationId; readonly span: Span }[];
  readonly removed: ConversationId[];
  deleted?: ConversationId[];
  /** The messages that expired or were deleted. */
  erased?: Map<
    ConversationId,
    { readonly conversationId: ConversationId; sequences: Sequence[]; mediaIds: string[] }
  >;
  /** Conversations that must be synced now. */
  readonly syncs: Set<ConversationId>;
  /** Large groups that need a sync but are not being viewed. For these groups, the server only pushes the head. */
  readonly lateSyncs: Set<ConversationId>;
  readonly resources: Set<ConversationId>;
  /** Conversations whose sync skipped rows. */
  skipped?: ConversationId[];
  /**
   * Conversations that were missing from the full list. This user has either left them or joined too recently for them
   * to be listed, so we have to check with the server. Also includes removals, which may be deletions.
   */
  readonly absent: Set<ConversationId>;
  readonly typing: {
    readonly conversationId: ConversationId;
    readonly userId: UserId;
    readonly isTyping: boolean;
  }[];
  previews?: PreviewUpdate[];
  syncToken?: string;
  /** True if the full conversation list must be fetched. */
  needsList: boolean;
  isCaughtUp: boolean;
  /** Callbacks to run once the batch has been durably stored. */
  readonly afterwards: (() => void)[];
}

export function createOutcome(): SyncOutcome {
  return {
    touched: new Set(),
    arrived: [],
    own: [],
    trimmed: [],
    begunAnew: [],
    removed: [],
    syncs: new Set(),
    lateSyncs: new Set(),
    resources: new Set(),
    absent: new Set(),
    typing: [],
    needsList: false,
    isCaughtUp: false,
    afterwards: [],
  };
}

/** `message` is the last known state before the erasure. */
export function recordErased(
  outcome: SyncOutcome,
  conversationId: ConversationId,
  sequence: Sequence,
  message?: Message,
): void {
  const all = (outcome.erased ??= new Map());
  const erased = all.get(conversationId) ?? { conversationId, sequences: [], mediaIds: [] };
  all.set(conversationId, erased);
  if (!erased.sequences.includes(sequence)) erased.sequences.push(sequence);
  erased.mediaIds.push(...listMediaIds(message?.content?.message));
}

/** The messages that must be read from the cache before an event can be processed. */
export interface RequiredMessages {
  readonly conversationId: ConversationId;
  readonly sequences: readonly Sequence[];
}

export interface SyncPorts {
  readonly me: () => UserId;
  getOwnBody(key: string): LogRow['body'];
  readonly isBlocked: RowContext['isBlocked'];
}

export class SyncMachine {
  /** Counts pushed resources, removals and thread summaries, which a response's head alone cannot order. */
  pushCount = 0;
  /** The `pushCount` after each removal that still applies. A removal can arrive before its conversation has a log. */
  readonly #removals = new Map<ConversationId, number>();
  readonly #threadPushes: [pushCount: number, frame: ReceiptsFrame][] = [];
  readonly logs: Map<ConversationId, ConversationLog> = new Map();
  readonly #ports: SyncPorts;
  readonly #previews = new PreviewAssembler();
  #syncToken = '';
  /** The conversations seen in list pages or pushes since we started needing a full list. Undefined if we do not need one. */
  #listed: Set<ConversationId> | undefined;
  #needsList = false;
  /** Incremented each time a full list becomes necessary, so that a fetch that started earlier is ignored. */
  #listRound = 0;
  /** Set if the latest list was incomplete. The full list is then still needed. */
  #unlisted: UnavailableConversations | undefined;
  /** The latest `unavailable` frame. The server catches up on these conversations by itself. */
  #unsynced: UnavailableConversations | undefined;

  constructor(ports: SyncPorts) {
    this.#ports = ports;
  }

  /** Loads the cached conversations, replacing any local-only versions that were created in the meantime. */
  load(logs: readonly ConversationLog[]): void {
    for (const log of logs)
      if (this.logs.get(log.id)?.isOnServer !== true) this.logs.set(log.id, log);
  }

  /** Adds a local-only conversation, unless it is already known. */
  adopt(log: ConversationLog): void {
    if (!this.logs.has(log.id)) this.logs.set(log.id, log);
  }

  /** Call this once all the conversations covered by the token have been loaded. */
  resumeFrom(syncToken: string): void {
    this.#syncToken = syncToken;
  }

  /**
   * Returns the resume position for the hello frame: the token, plus cursors for the open conversations and then the
   * most recent ones.
   */
  resume(open: ReadonlySet<ConversationId>): Resume | undefined {
    if (this.#syncToken === '') return undefined;
    const known = [...this.logs.values()].filter(
      (log) => log.isOnServer && log.cursor > 0 && !log.resource.deleted,
    );
    known.sort((a, b) => {
      if (open.has(a.id) !== open.has(b.id)) return open.has(a.id) ? -1 : 1;
      return (b.resource.lastMessage?.timeMs ?? 0) - (a.resource.lastMessage?.timeMs ?? 0);
    });
    const cursors = known.slice(0, CURSORS_MAX).map(({ id, epoch, cursor }) => ({
      conversationId: id,
      epoch,
      sequence: cursor,
    }));
    return { syncToken: this.#syncToken, cursors };
  }

  get isListOwed(): boolean {
    return this.#needsList;
  }

  /** Undefined if no conversation is known to be unavailable. */
  get unavailable(): UnavailableConversations | undefined {
    return [this.#unlisted, this.#unsynced].find(
      (part) => part?.all === true || (part?.conversationIds?.length ?? 0) > 0,
    );
  }

  get listRound(): number {
    return this.#listRound;
  }

  /**
   * Returns the unread totals across all unarchived conversations. For a muted conversation, only messages that match
   * its notification level are counted.
   */
  unread(nowMs: number): { readonly messages: number; readonly mentions: number } {
    let messages = 0;
    let mentions = 0;
    for (const log of this.logs.values()) {
      if (log.resource.me?.archived === true) continue;
      const level = notifyLevel(log.resource.me ?? {}, nowMs);
      if (level === 'none') continue;
      const unread = unreadCount(log.unread);
      messages += level === 'all' ? unread.messages : unread.mentions;
      mentions += unread.mentions;
    }
    return { messages, mentions };
  }

  getNeeds(event: SyncEvent): readonly RequiredMessages[] {
    switch (event.is) {
      case 'frame':
        if (event.frame.receipts?.thread !== undefined) {
          const { conversationId, thread } = event.frame.receipts;
          return [{ conversationId, sequences: [thread.root] }];
        }
        return (event.frame.rows?.items ?? []).map((item) => ({
          conversationId: item.conversationId,
          sequences: this.#getRowNeeds(item.conversationId, item.rows ?? []),
        }));
      case 'synced':
        return [
          toRequiredMessages(event.conversationId, event.answer.changed, event.answer.messages),
          {
            conversationId: event.conversationId,
            sequences: this.#getRowNeeds(event.conversationId, []),
          },
        ];
      case 'page':
        return [toRequiredMessages(event.conversationId, event.answer.messages)];
      case 'committed':
        return event.message === undefined
          ? []
          : [toRequiredMessages(event.conversationId, [event.message])];
      default:
        return [];
    }
  }

  step(event: SyncEvent, messages: MessageBatch, outcome: SyncOutcome): void {
    switch (event.is) {
      case 'ready':
        return this.#onReady(event.ready, outcome);
      case 'frame':
        return this.#onFrame(event.frame, messages, outcome);
      case 'listed':
        return this.#onListPage(event, messages, outcome);
      case 'synced':
        return this.#onSynced(event, messages, outcome);
      case 'page':
        return this.#onPage(event, messages, outcome);
      case 'committed':
        return this.#onCommitted(event, messages, outcome);
      case 'resource':
        return this.#onResource(event, messages, outcome);
      case 'read':
        this.logs.get(event.conversationId)?.read(event.sequence);
        outcome.touched.add(event.conversationId);
        return;
      case 'gone':
        return this.#onGone(event, messages, outcome);
      case 'hidden':
        return this.#onHidden(event, outcome);
      case 'truncated':
        return this.#onTruncated(event, outcome);
      case 'due':
        return;
    }
  }

  #onTruncated(event: Extract<SyncEvent, { is: 'truncated' }>, outcome: SyncOutcome): void {
    const { conversationId, first, restored } = event;
    const log = this.logs.get(conversationId);
    log?.invalidate(first);
    outcome.resources.add(conversationId);
    outcome.touched.add(conversationId);
    if (log === undefined || restored === undefined) return;
    for (const span of restored) outcome.trimmed.push({ conversationId, span });
    const { lastMessage, ...resource } = log.resource;
    if (lastMessage?.expired) log.resource = resource;
    log.unconfirmed = undefined;
  }

  #getRowNeeds(conversationId: ConversationId, rows: readonly LogRow[]): Sequence[] {
    const log = this.logs.get(conversationId);
    if (log === undefined) return [];
    const own = (key: string): LogRow['body'] => this.#ports.getOwnBody(key);
    // A row may already be cached, either from a fetched page or, if this user sent it, from the send response.
    const mayBeHeld = rows.filter(
      ({ body, sequence }) =>
        body === undefined ||
        sequence <= log.head ||
        findSpan(log.mainRanges, sequence) !== undefined,
    );
    return [...mayBeHeld.map((row) => row.sequence), ...log.getTargets(rows, own)];
  }

  #onReady(ready: Ready, outcome: SyncOutcome): void {
    // If the server resumes, it sends everything that changed since the stored token, regardless of what was pending
    // before.
    this.#listRound += 1;
    this.#needsList = false;
    this.#listed = undefined;
    this.#unlisted = undefined;
    this.#unsynced = undefined;
    if (ready.resumed !== true) this.#requestList(outcome);
  }

  #requestList(outcome: SyncOutcome): void {
    this.#listRound += 1;
    this.#needsList = true;
    // A conversation that is pushed from now on may be newer than the list, so we must not remove it just because the
    // list does not include it.
    this.#listed = new Set();
    outcome.needsList = true;
  }

  #onFrame(frame: ServerFrame, messages: MessageBatch, outcome: SyncOutcome): void {
    for (const item of frame.rows?.items ?? []) {
      const log = this.#getUndeleted(item.conversationId);
      if (log === undefined) outcome.resources.add(item.conversationId);
      else {
        const taken = log.applyRows(item, this.#getRowContext(log, messages));
        this.#recordRows(log, taken, outcome);
      }
    }
    for (const item of frame.heads?.items ?? []) {
      const log = this.#getUndeleted(item.conversationId);
      if (log === undefined) outcome.resources.add(item.conversationId);
      else {
        log.applyHead(item);
        outcome.touched.add(log.id);
        if (log.owesSync) outcome.lateSyncs.add(log.id);
      }
    }
    for (const resource of frame.conversations?.items ?? []) {
      this.#removals.delete(resource.conversationId);
      this.#onResource({ resource, pushCount: this.pushCount++ }, messages, outcome);
      this.logs.get(resource.conversationId)?.recordPush(this.pushCount, resource);
    }
    for (const conversationId of frame.conversations?.removed ?? [])
      this.#onGone({ conversationId }, messages, outcome);
    if (frame.receipts !== undefined) {
      const id = frame.receipts.conversationId;
      this.logs.get(id)?.applyReceipts(frame.receipts, messages.of(id));
      if (frame.receipts.thread?.head) this.#threadPushes.push([++this.pushCount, frame.receipts]);
      if (this.#threadPushes.length > THREAD_PUSHES_MAX) this.#threadPushes.shift();
      outcome.touched.add(id);
    }
    if (frame.gap !== undefined) this.#onGap(frame.gap, outcome);
    this.#unsynced = frame.unavailable ?? this.#unsynced;
    if (frame.typing !== undefined) this.#onTyping(frame.typing, outcome);
    if (frame.token?.syncToken !== undefined) this.#setToken(frame.token.syncToken, outcome);
    if (frame.caughtUp !== undefined) this.#onCaughtUp(frame.caughtUp.syncToken ?? '', outcome);
  }

  #onTyping(typing: NonNullable<ServerFrame['typing']>, outcome: SyncOutcome): void {
    const { conversationId, userId, state, preview } = typing;
    const update = this.#getUndeleted(conversationId) && this.#previews.apply(typing);
    if (update) (outcome.previews ??= []).push(update);
    else if (userId !== undefined && preview === undefined)
      outcome.typing.push({ conversationId, userId, isTyping: state !== 'stopped' });
  }

  #onGap(gap: NonNullable<ServerFrame['gap']>, outcome: SyncOutcome): void {
    if (gap.scope === 'all') {
      return this.#requestList(outcome);
    }
    const log = this.logs.get(gap.conversationId ?? '');
    if (log === undefined) {
      if (gap.conversationId !== undefined) outcome.resources.add(gap.conversationId);
      return;
    }
    log.applyGap(gap);
    outcome.touched.add(log.id);
    if (log.owesSync) outcome.syncs.add(log.id);
  }

  #setToken(syncToken: string, outcome: SyncOutcome): void {
    // Do not save the token while a list fetch is pending, because it would cover conversations that are not cached
    // yet.
    if (syncToken === '' || this.#needsList) return;
    this.#syncToken = syncToken;
    outcome.syncToken = syncToken;
  }

  #onCaughtUp(syncToken: string, outcome: SyncOutcome): void {
    this.#setToken(syncToken, outcome);
    outcome.isCaughtUp = true;
    for (const log of this.logs.values()) if (log.owesSync) outcome.syncs.add(log.id);
  }

  #onResource(
    { resource, pushCount }: Omit<Extract<SyncEvent, { is: 'resource' }>, 'is'>,
    messages: MessageBatch,
    outcome: SyncOutcome,
  ): void {
    if (this.#checkRemoval(resource.conversationId, pushCount, outcome)) return;
    this.#listed?.add(resource.conversationId);
    const known = this.logs.get(resource.conversationId);
    // A response from before the deletion must not restore the conversation.
    if (
      known?.resource.deleted &&
      !known.isOlderEpoch(resource) &&
      (resource.head ?? 0) <= known.head
    )
      return;
    const log = known ?? ConversationLog.of(resource);
    if (known === undefined) this.logs.set(log.id, log);
    else {
      if (log.isOlderEpoch(resource)) {
        messages.drop(log.id);
        outcome.begunAnew.push({ conversationId: log.id, own: [] });
      }
      this.#applyAndTrim(log, outcome, () => log.applyResource(resource, pushCount));
    }
    outcome.touched.add(log.id);
    if (log.owesSync) outcome.syncs.add(log.id);
  }

  /**
   * Processes one page of the full list. The last page contains the token, and at that point we know which
   * conversations are missing.
   */
  #onListPage(
    event: Extract<SyncEvent, { is: 'listed' }>,
    messages: MessageBatch,
    outcome: SyncOutcome,
  ): void {
    const { answer, pushCount } = event;
    for (const resource of answer.conversations ?? [])
      this.#onResource({ resource, pushCount }, messages, outcome);
    for (const conversationId of answer.removed ?? [])
      this.#onGone({ conversationId, pushCount }, messages, outcome);
    // Ignore a fetch that started before the current round, because it does not include changes that we missed after it
    // started.
    if ((answer.nextPageToken ?? '') !== '' || event.round !== this.#listRound) return;
    this.#unlisted = answer.unavailable;
    // A partial list does not show that the user has left the conversations that it omits.
    if (this.#unlisted !== undefined) return;
    for (const log of this.logs.values()) {
      const isNamed = this.#listed?.has(log.id) === true;
      if (isNamed || !log.isOnServer || log.resource.me?.role === '') continue;
      // Persist the flag, because the next token covers a list that does not include this conversation.
      log.isDoubtful = true;
      outcome.touched.add(log.id);
      outcome.absent.add(log.id);
    }
    this.#listed = undefined;
    this.#needsList = false;
    this.#setToken(answer.syncToken ?? '', outcome);
  }

  #onSynced(
    event: Extract<SyncEvent, { is: 'synced' }>,
    messages: MessageBatch,
    outcome: SyncOutcome,
  ): void {
    const log = this.#getUndeleted(event.conversationId);
    if (log === undefined) return;
    const isLast = (event.answer.nextPageToken ?? '') === '';
    const o = { asked: event.asked, isLast, pushCount: event.pushCount };
    const answer = { ...event.answer };
    if (this.#checkRemoval(log.id, event.pushCount, outcome)) delete answer.conversation;
    this.#applyAndTrim(log, outcome, () =>
      this.#recordRows(log, log.applySync(answer, o, this.#getRowContext(log, messages)), outcome),
    );
    if (isLast && answer.hole) (outcome.skipped ??= []).push(log.id);
    this.#replayThreadPushes(log, messages, event.pushCount);
  }

  /** Returns true if the user was removed during a request. The response may follow a rejoin, so the server is queried. */
  #checkRemoval(id: ConversationId, pushCount: number, outcome: SyncOutcome): boolean {
    const wasRemoved = (this.#removals.get(id) ?? 0) > pushCount;
    if (wasRemoved) outcome.absent.add(id);
    return wasRemoved;
  }

  /** Reading or following a thread adds no row, so at the same head, a summary pushed during the request is newer. */
  #replayThreadPushes(log: ConversationLog, messages: MessageBatch, pushCount = Infinity): void {
    for (const [number, frame] of this.#threadPushes)
      if (number > pushCount && frame.conversationId === log.id)
        log.applyReceipts(frame, messages.of(log.id));
  }

  #onPage(
    event: Extract<SyncEvent, { is: 'page' }>,
    messages: MessageBatch,
    outcome: SyncOutcome,
  ): void {
    const log = this.#getUndeleted(event.conversationId);
    if (log === undefined) {
      outcome.afterwards.push(() => event.done(true));
      return;
    }
    const context = this.#getRowContext(log, messages);
    const isTaken = log.applyPage(event.answer, event.covers, context);
    this.#replayThreadPushes(log, messages, event.pushCount);
    for (const message of isTaken ? (event.answer.messages ?? []) : [])
      if (message.senderUserId === context.me)
        outcome.own.push({ conversationId: log.id, row: message });
    outcome.touched.add(log.id);
    outcome.afterwards.push(() => event.done(isTaken));
  }

  #onCommitted(
    event: Extract<SyncEvent, { is: 'committed' }>,
    messages: MessageBatch,
    outcome: SyncOutcome,
  ): void {
    const log = this.#getUndeleted(event.conversationId);
    if (log !== undefined && event.message !== undefined)
      log.applyCommit(event.message, this.#getRowContext(log, messages));
    outcome.touched.add(event.conversationId);
    outcome.afterwards.push(() => event.done());
  }

  #getUndeleted(id: ConversationId): ConversationLog | undefined {
    const log = this.logs.get(id);
    return log?.resource.deleted ? undefined : log;
  }

  #onGone(
    {
      conversationId,
      checked,
      pushCount = Infinity,
    }: Omit<Extract<SyncEvent, { is: 'gone' }>, 'is'>,
    messages: MessageBatch,
    outcome: SyncOutcome,
  ): void {
    const log = this.#getUndeleted(conversationId);
    // The user may have been added again during the request. If not, another removal follows the push.
    if (log?.wasPushedSince(pushCount)) return;
    this.#removals.set(conversationId, ++this.pushCount);
    if (log === undefined) return;
    if (log.resource.me?.role !== '') outcome.removed.push(conversationId);
    log.leave();
    this.#previews.forget(conversationId);
    outcome.touched.add(conversationId);
    // The flag is stored with the sync token, so that the check survives a restart.
    log.isDoubtful = !checked && log.isOnServer;
    if (log.isDoubtful) outcome.absent.add(conversationId);
    if (checked?.isDeleted !== true) return;
    this.logs.set(conversationId, log.toDeleted());
    messages.drop(conversationId);
    outcome.trimmed.push({ conversationId, span: ALL_ROWS });
    (outcome.deleted ??= []).push(conversationId);
  }

  #onHidden(event: Extract<SyncEvent, { is: 'hidden' }>, outcome: SyncOutcome): void {
    const log = this.logs.get(event.conversationId);
    if (log === undefined) return;
    this.#applyAndTrim(log, outcome, () => applyHide(log, event.hiding));
    outcome.touched.add(log.id);
  }

  /** Applies `change` and removes from the cache anything that this user can no longer see as a result. */
  #applyAndTrim(log: ConversationLog, outcome: SyncOutcome, change: () => void): void {
    for (const span of collectRemoved(log, change))
      outcome.trimmed.push({ conversationId: log.id, span });
  }

  #recordRows(log: ConversationLog, taken: RowsOutcome, outcome: SyncOutcome): void {
    outcome.touched.add(log.id);
    for (const message of taken.arrived) outcome.arrived.push({ conversationId: log.id, message });
    for (const row of taken.own) outcome.own.push({ conversationId: log.id, row });
    for (const sequence of taken.erased ?? []) recordErased(outcome, log.id, sequence);
    if (taken.needsResource) outcome.resources.add(log.id);
    if (taken.trimmed !== undefined)
      outcome.trimmed.push({ conversationId: log.id, span: taken.trimmed });
    if (log.owesSync) outcome.syncs.add(log.id);
  }

  #getRowContext(log: ConversationLog, batch: MessageBatch): RowContext {
    return {
      me: this.#ports.me(),
      getOwnBody: (key) => this.#ports.getOwnBody(key),
      isBlocked: this.#ports.isBlocked,
      messages: batch.of(log.id),
    };
  }
}

function toRequiredMessages(
  conversationId: ConversationId,
  ...lists: readonly (readonly Message[] | undefined)[]
): RequiredMessages {
  const sequences = lists.flatMap((list) => (list ?? []).map((message) => message.sequence));
  return { conversationId, sequences };
}
