/** One user's device. It sends the same frames as a device of `npm run bench -- sustained`. */
import { READ_AFTER_MS } from '../../load/community.ts';
import type { Cursor } from '../client/inbox.ts';
import type { ServerFrame } from '../client/transport.ts';
import type { ApiError } from '../run/failures.ts';
import { sleep } from '../run/sleep.ts';
import { DeviceConnection, type Context } from './connection.ts';
import type { StoredSession } from './dataset.ts';

interface DeviceOptions {
  readonly session: StoredSession;
  readonly contacts: readonly string[];
  readonly onMessage: (device: Device, text: string) => void;
}

interface ConversationList {
  readonly conversations?: readonly (Omit<Cursor, 'sequence'> & { readonly head: number })[];
  readonly syncToken: string;
}

const FEATURES = ['partialSync', 'hints', 'progress'];

export class Device {
  readonly connection: DeviceConnection;
  /** The last period in which this user was counted as offline. */
  offlinePeriod = -1;
  readonly #userId: string;
  readonly #contacts: readonly string[];
  readonly #onMessage: DeviceOptions['onMessage'];
  readonly #cursors = new Map<string, Cursor>();
  #outbox: { readonly id: string; readonly counts: Map<string, number> } | undefined;
  #syncToken = '';
  #openConversation: string | undefined;
  #onCaughtUp: (() => void) | undefined;

  constructor(context: Context, { session, contacts, onMessage }: DeviceOptions) {
    this.#userId = session.userId;
    this.#contacts = contacts;
    this.#onMessage = onMessage;
    this.connection = new DeviceConnection(context, session.refreshToken, this);
  }

  startTyping(conversationId: string): void {
    if (this.#openConversation !== conversationId) {
      this.#openConversation = conversationId;
      this.#sendFocus();
    }
    this.connection.notify({ typing: { conversationId, state: 'typing' } });
  }

  async send(to: string, text: string): Promise<ApiError | undefined> {
    this.#outbox ??= { id: crypto.randomUUID(), counts: new Map<string, number>() };
    const { id, counts } = this.#outbox;
    const after = counts.get(to) ?? 0;
    counts.set(to, after + 1);
    const order = { outboxId: id, clientSeq: after + 1, after };
    const body = { message: { text: { body: text } } };
    const send = { to, ...order, clientMessageId: crypto.randomUUID(), body };
    const { error } = await this.connection.request({ send });
    // The server would reject every later message of this outbox as out of order.
    if (error !== undefined) this.#outbox = undefined;
    return error;
  }

  buildHello(): object {
    const syncToken = this.#syncToken;
    const resume =
      syncToken === '' ? undefined : { syncToken, cursors: [...this.#cursors.values()] };
    return { push: 'full', features: FEATURES, resume };
  }

  async catchUp(isResumed: boolean): Promise<ApiError | undefined> {
    this.#sendFocus();
    const [error, profile] = await Promise.all([
      isResumed ? this.#waitUntilCaughtUp() : this.#listConversations(),
      this.connection.call('Users.Get', { userId: 'me' }),
    ]);
    return error ?? profile.error;
  }

  onFrame({ rows, caughtUp, token }: ServerFrame): void {
    if (rows !== undefined) for (const item of rows.items) this.#handleRows(item);
    this.#syncToken = (caughtUp ?? token)?.syncToken ?? this.#syncToken;
    if (caughtUp !== undefined) this.#onCaughtUp?.();
  }

  #waitUntilCaughtUp(): Promise<undefined> {
    return new Promise((resolve) => {
      this.#onCaughtUp = () => resolve(undefined);
    });
  }

  async #listConversations(): Promise<ApiError | undefined> {
    const request = { pageSize: 30, allowPartial: true };
    const { result, error } = await this.connection.call('Sync.ListConversations', request);
    if (error !== undefined) return error;
    const { syncToken, conversations = [] } = result as ConversationList;
    this.#syncToken = syncToken;
    for (const { conversationId, epoch, head } of conversations)
      this.#cursors.set(conversationId, { conversationId, epoch, sequence: head });
    return undefined;
  }

  #sendFocus(): void {
    const conversations = this.#openConversation === undefined ? [] : [this.#openConversation];
    this.connection.notify({ focus: { conversations, users: this.#contacts } });
  }

  /** While a connection resumes, new rows can arrive before missed rows, which then need no receipt. */
  #handleRows(item: NonNullable<ServerFrame['rows']>['items'][number]): void {
    const { conversationId, epoch, rows = [] } = item;
    for (const { sequence, senderUserId, body } of rows) {
      const cursor = { conversationId, epoch, sequence: Number(sequence) };
      const isNewest = cursor.sequence > (this.#cursors.get(conversationId)?.sequence ?? 0);
      if (isNewest) this.#cursors.set(conversationId, cursor);
      const text = body?.message?.text?.body;
      if (text === undefined || senderUserId === this.#userId) continue;
      this.#onMessage(this, text);
      if (isNewest) void this.#sendReceipts(cursor);
    }
  }

  async #sendReceipts(cursor: Cursor): Promise<void> {
    this.connection.notify({ receipt: { delivered: [cursor] } });
    await sleep(READ_AFTER_MS);
    this.connection.notify({ receipt: { read: [cursor] } });
  }
}
