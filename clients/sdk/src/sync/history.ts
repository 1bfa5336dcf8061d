/** Reads message history from the device and from the server, and reconciles outbox sends against it. */
import type { Key } from '../message-interface.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type {
  ConversationId,
  Cursor,
  ListMessagesAnswer,
  LogRow,
  Message,
  Sequence,
} from '../protocol/contract.ts';
import { callWithOptionalFields, type OptionalFieldsClient } from '../protocol/optional-fields.ts';
import { getCoveredRange, isAtEdge, type PageRequest } from './page-coverage.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import { pickNewer } from '../log/message-merge.ts';
import type { OutboxEntry } from '../outbox/outbox-entry.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import { applyExpiry } from '../log/expiry.ts';
import type { ExpiryScheduler } from './expiry-scheduler.ts';
import type { Sync } from './sync.ts';
import type { SyncEvent } from './sync-machine.ts';

const PAGE_TRIES = 3;
const COMPARED_PAGE_ROWS = 200;

export interface HistoryHooks {
  readonly client: OptionalFieldsClient & { readonly expiry: ExpiryScheduler };
  sync(): Sync;
  entry(key: Key): OutboxEntry | undefined;
  /** Called for each fetched row that might have been sent by this user. */
  onRow(row: LogRow): void;
}

export class History {
  readonly #store: ResilientStore;
  readonly #hooks: HistoryHooks;

  constructor(store: ResilientStore, hooks: HistoryHooks) {
    this.#store = store;
    this.#hooks = hooks;
  }

  /**
   * Returns the cached messages in [from, through], in ascending order. If `isNewest` is set, returns the newest
   * `limit` messages in that range.
   */
  async readMessages(
    id: ConversationId,
    o: { from: Sequence; through: Sequence; limit: number; isNewest: boolean },
  ): Promise<readonly Message[]> {
    if (o.from > o.through) return [];
    const unwritten = [...this.#hooks.sync().getUnwritten(id)];
    const pairs = await this.#store.readCache('messages', {
      from: [id, o.from],
      through: [id, o.through],
      limit: o.limit,
      reverse: o.isNewest,
    });
    const messages = pairs.map((pair) => pair.value as Message);
    if (o.isNewest) messages.reverse();
    unwritten.push(...this.#hooks.sync().getUnwritten(id));
    return this.#expire(unwritten.length === 0 ? messages : mergeUnwritten(messages, unwritten, o));
  }

  /** Sync removes expired messages from the cache, but a read can come first. */
  #expire(messages: readonly Message[]): readonly Message[] {
    const { expiry } = this.#hooks.client;
    const nowMs = expiry.nowMs();
    const current = messages.map((message) => applyExpiry(message, nowMs));
    expiry.watch(current);
    return current;
  }

  /** Returns the cached message, or fetches it. */
  async readMessage(id: ConversationId, sequence: Sequence): Promise<Message | undefined> {
    const range = { from: sequence, through: sequence, limit: 1, isNewest: true };
    const [cached] = await this.readMessages(id, range);
    return cached ?? (await this.readPage(id, { sequence })).messages?.[0];
  }

  /** Read this before a request, and pass it to `push` with the response. */
  get pushCount(): number {
    return this.#hooks.sync().machine.pushCount;
  }

  /** Applies data that the caller fetched itself. */
  push(event: SyncEvent): void {
    this.#hooks.sync().push(event);
  }

  /** Fetches a page from the server. On return, the page has been stored and added to every open timeline. */
  async readPage(id: ConversationId, request: PageRequest): Promise<ListMessagesAnswer> {
    const { omitThreadReplies, notBefore, ...position } = request;
    const omits = omitThreadReplies && this.#hooks.sync().machine.logs.get(id)?.mayOmitReplies;
    for (let tries = 0; tries < PAGE_TRIES; tries++) {
      const { pushCount } = this;
      const answer = await callWithOptionalFields(
        this.#hooks.client,
        'Messages.List',
        { conversationId: id, ...position },
        omits ? { omitThreadReplies, ...(notBefore && { notBefore }) } : {},
      );
      const covers = getCoveredRange(request, answer);
      const isTaken = await new Promise<boolean>((done) =>
        this.push({ is: 'page', conversationId: id, answer, covers, pushCount, done }),
      );
      if (isTaken) return { ...answer, messages: this.#expire(answer.messages) };
    }
    throw new ClientError('BACKEND_UNAVAILABLE', 'the history is changing too fast');
  }

  /**
   * Searches the conversation for this user's sends by key, starting after the newest row that was known when each send
   * was created. Marks any sends that it finds as complete. Returns false if this user is not allowed to read all of
   * those rows.
   */
  async reconcile(id: ConversationId, keys: readonly Key[]): Promise<boolean> {
    try {
      return await this.#reconcileRows(id, keys);
    } catch (error) {
      // The server returns this error to users who were never members, so the conversation cannot contain any of this
      // user's sends.
      if (getReason(error) === 'CONVERSATION_UNKNOWN') return true;
      throw error;
    }
  }

  async #reconcileRows(id: ConversationId, keys: readonly Key[]): Promise<boolean> {
    await this.#hooks.sync().syncOne(id);
    const left = (): OutboxEntry[] => keys.flatMap((key) => this.#hooks.entry(key) ?? []);
    const log = this.#hooks.sync().machine.logs.get(id);
    if (log === undefined) return this.#rejectUnknown(id);
    // If we don't know the newest row at the time the send was created, compare against all readable rows.
    const getKnownSequence = ({ above }: OutboxEntry): Sequence | undefined =>
      above?.epoch === log.epoch ? (above.sequence ?? 0) : undefined;
    const floor = Math.min(...left().map((entry) => getKnownSequence(entry) ?? 0));
    let before = log.head + 1;
    while (left().length > 0 && before > floor + 1) {
      const request = { before, limit: Math.min(COMPARED_PAGE_ROWS, before - floor - 1) };
      const answer = await this.readPage(id, request);
      const oldest = answer.messages?.[0]?.sequence;
      if (oldest === undefined || isAtEdge(request, answer)) break;
      if (oldest >= before) throw repeatedPageError();
      before = oldest;
    }
    // Pages contain only messages. Edits and deletions are separate rows.
    if (left().some(({ action }) => action.is !== 'message')) await this.#readRows(log, floor);
    return left().every((entry) => (getKnownSequence(entry) ?? 0) >= log.first - 1);
  }

  /**
   * Handles a conversation that is not known locally. Either the server will reject the read, or the conversation will
   * show up in the list that is currently being fetched.
   */
  async #rejectUnknown(id: ConversationId): Promise<never> {
    await this.#hooks.client.call('Messages.List', {
      conversationId: id,
      limit: 1,
    });
    throw new ClientError('BACKEND_UNAVAILABLE', 'unknown conversation');
  }

  async #readRows({ id, epoch, first }: ConversationLog, above: Sequence): Promise<void> {
    let cursor: Cursor = { epoch, sequence: Math.max(above, first - 1) };
    for (;;) {
      const answer = await this.#hooks.client.call('Messages.ListRows', {
        conversationId: id,
        cursor,
        limit: COMPARED_PAGE_ROWS,
      });
      for (const row of answer.rows) this.#hooks.onRow(row);
      const reached = answer.cursor ?? cursor;
      if ((reached.sequence ?? 0) >= (answer.head ?? 0)) return;
      if ((reached.sequence ?? 0) <= (cursor.sequence ?? 0)) throw repeatedPageError();
      cursor = reached;
    }
  }
}

function repeatedPageError(): ClientError {
  return new ClientError('INVARIANT', 'duplicate page');
}

function mergeUnwritten(
  messages: readonly Message[],
  unwritten: readonly Message[],
  o: { from: Sequence; through: Sequence; limit: number; isNewest: boolean },
): readonly Message[] {
  const bySequence = new Map(messages.map((message) => [message.sequence, message]));
  for (const message of unwritten)
    if (o.from <= message.sequence && message.sequence <= o.through)
      bySequence.set(message.sequence, pickNewer(bySequence.get(message.sequence), message));
  const all = [...bySequence.values()].sort((a, b) => a.sequence - b.sequence);
  return o.isNewest ? all.slice(-o.limit) : all.slice(0, o.limit);
}
