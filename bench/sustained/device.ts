/** One user's device. It sends the same JSON frames as the SDK, but stores only cursors and never retries. */
import { randomUUID } from 'node:crypto';
import { createTokenRefresher, type Account } from '../accounts.ts';
import { openSocket, type RawSocket } from '../raw-socket.ts';
import type { ServerUnderLoad } from '../server-process.ts';

const FEATURES = ['partialSync', 'hints', 'progress'];
const RESPONSE_MS_MAX = 60_000;
/** The pending request that a `caughtUp` frame completes. Real request IDs are positive. */
const CAUGHT_UP = -1;

export interface Cursor {
  readonly conversationId: string;
  readonly epoch: number;
  readonly sequence: number;
}

interface Rows extends Omit<Cursor, 'sequence'> {
  readonly rows?: readonly {
    readonly sequence: number;
    readonly senderUserId?: string;
    readonly body?: { readonly message?: { readonly text?: { readonly body: string } } };
  }[];
}

interface ConversationList {
  readonly conversations?: readonly (Omit<Cursor, 'sequence'> & { readonly head: number })[];
  readonly syncToken: string;
}

interface ServerFrame {
  readonly id?: number;
  readonly error?: { readonly reason: string };
  readonly result?: unknown;
  readonly rows?: { readonly items: readonly Rows[] };
  readonly caughtUp?: { readonly syncToken?: string };
  readonly token?: { readonly syncToken: string };
  readonly presence?: { readonly users?: readonly unknown[] };
  readonly ping?: object;
}

export interface DeviceEvents {
  onMessage(device: Device, text: string, cursor: Cursor): void;
  onPresence(users: number): void;
  /** Called when the server closes the connection. */
  onClosed(code: number): void;
}

export class Device {
  readonly #server: ServerUnderLoad;
  readonly #userId: string;
  readonly #contacts: readonly string[];
  readonly #events: DeviceEvents;
  readonly #fetchToken: () => Promise<string>;
  readonly #outboxId = randomUUID();
  readonly #pending = new Map<number, (frame: ServerFrame) => void>();
  readonly #cursors = new Map<string, Cursor>();
  readonly #sendCounts = new Map<string, number>();
  #socket: RawSocket | undefined;
  #connecting: Promise<void> | undefined;
  #accessToken: string;
  #syncToken = '';
  #openConversation: string | undefined;
  #lastId = 0;

  constructor(
    server: ServerUnderLoad,
    account: Account,
    contacts: readonly string[],
    events: DeviceEvents,
  ) {
    this.#server = server;
    this.#userId = account.userId;
    this.#accessToken = account.accessToken;
    this.#contacts = contacts;
    this.#events = events;
    this.#fetchToken = createTokenRefresher(server.url, account);
  }

  get isIdle(): boolean {
    return this.#connecting === undefined && this.#pending.size === 0;
  }

  /** Replaces any current connection. The first connection lists the conversations, and later ones resume. */
  connect(): Promise<void> {
    this.#connecting = this.#openSession().finally(() => (this.#connecting = undefined));
    return this.#connecting;
  }

  async refreshToken(): Promise<void> {
    this.#accessToken = await this.#fetchToken();
    this.#notify({ auth: { token: this.#accessToken } });
  }

  startTyping(conversationId: string): void {
    if (this.#openConversation !== conversationId) {
      this.#openConversation = conversationId;
      this.#notify(this.#buildFocus());
    }
    this.#notify({ typing: { conversationId, state: 'typing' } });
  }

  async send(to: string, text: string): Promise<void> {
    await this.#connecting;
    const after = this.#sendCounts.get(to) ?? 0;
    this.#sendCounts.set(to, after + 1);
    const order = { outboxId: this.#outboxId, clientSeq: after + 1, after };
    const body = { message: { text: { body: text } } };
    await this.#request({ send: { to, ...order, clientMessageId: randomUUID(), body } });
  }

  sendMarker(kind: 'delivered' | 'read', cursor: Cursor): void {
    this.#notify({ receipt: { [kind]: [cursor] } });
  }

  async call<T>(method: string, request: object): Promise<T> {
    await this.#connecting;
    return this.#call(method, request);
  }

  close(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.close();
    for (const settle of this.#pending.values()) settle({ error: { reason: 'CLOSED' } });
  }

  async #openSession(): Promise<void> {
    this.close();
    let socket: RawSocket | undefined = undefined;
    const isCurrent = (): boolean => socket !== undefined && socket === this.#socket;
    socket = await openSocket(new URL(this.#server.webSocketUrls[0] ?? ''), 'parley.v1.json', {
      onMessage: (bytes, start, end) => {
        const parsed = JSON.parse(bytes.toString('utf8', start, end)) as
          | ServerFrame
          | ServerFrame[];
        for (const frame of Array.isArray(parsed) ? parsed : [parsed]) this.#handleFrame(frame);
      },
      closed: (code) => {
        if (!isCurrent()) return;
        this.close();
        this.#events.onClosed(code);
      },
    });
    this.#socket = socket;
    await Promise.all([
      this.#syncToken === '' ? undefined : this.#waitFor(CAUGHT_UP),
      this.#greet(),
    ]);
  }

  async #greet(): Promise<void> {
    const syncToken = this.#syncToken;
    const resume =
      syncToken === '' ? undefined : { syncToken, cursors: [...this.#cursors.values()] };
    await this.#request({
      hello: { token: this.#accessToken, push: 'full', features: FEATURES, resume },
    });
    if (this.#contacts.length > 0) this.#write(this.#buildFocus());
    await Promise.all([
      resume === undefined ? this.#listConversations() : undefined,
      this.#call('Users.Get', { userId: 'me' }),
    ]);
  }

  async #listConversations(): Promise<void> {
    const request = { pageSize: 30, allowPartial: true };
    const list = await this.#call<ConversationList>('Sync.ListConversations', request);
    this.#syncToken = list.syncToken;
    for (const { conversationId, epoch, head } of list.conversations ?? [])
      this.#cursors.set(conversationId, { conversationId, epoch, sequence: head });
  }

  #buildFocus(): object {
    const conversations = this.#openConversation === undefined ? [] : [this.#openConversation];
    return { focus: { conversations, users: this.#contacts } };
  }

  async #call<T>(method: string, request: object): Promise<T> {
    return (await this.#request({ call: { method, request } })).result as T;
  }

  #request(frame: object): Promise<ServerFrame> {
    if (this.#socket === undefined) return Promise.reject(new TypeError('CLOSED'));
    const id = ++this.#lastId;
    this.#write({ id, ...frame });
    return this.#waitFor(id);
  }

  #waitFor(id: number): Promise<ServerFrame> {
    return new Promise((done, fail) => {
      const settle = (frame: ServerFrame): void => {
        clearTimeout(timer);
        this.#pending.delete(id);
        if (frame.error === undefined) done(frame);
        else fail(new TypeError(frame.error.reason));
      };
      const timer = setTimeout(settle, RESPONSE_MS_MAX, { error: { reason: 'NO_RESPONSE' } });
      this.#pending.set(id, settle);
    });
  }

  #notify(frame: object): void {
    if (this.#connecting === undefined) this.#write(frame);
    // The caller of `connect` reports its failure.
    else this.#connecting.then(() => this.#write(frame)).catch(() => undefined);
  }

  #write(frame: object): void {
    this.#socket?.send(Buffer.from(JSON.stringify(frame)));
  }

  #handleFrame(frame: ServerFrame): void {
    if (frame.ping !== undefined) return this.#write({ pong: {} });
    if (frame.presence !== undefined)
      return this.#events.onPresence(frame.presence.users?.length ?? 0);
    for (const item of frame.rows?.items ?? []) this.#handleRows(item);
    this.#syncToken = (frame.caughtUp ?? frame.token)?.syncToken ?? this.#syncToken;
    this.#pending.get(frame.caughtUp === undefined ? (frame.id ?? 0) : CAUGHT_UP)?.(frame);
  }

  /** A row that arrives after its successor is ignored, so it counts as lost. */
  #handleRows({ conversationId, epoch, rows = [] }: Rows): void {
    for (const { sequence, senderUserId, body } of rows) {
      if (sequence <= (this.#cursors.get(conversationId)?.sequence ?? 0)) continue;
      const cursor = { conversationId, epoch, sequence };
      this.#cursors.set(conversationId, cursor);
      const text = body?.message?.text?.body;
      if (text !== undefined && senderUserId !== this.#userId)
        this.#events.onMessage(this, text, cursor);
    }
  }
}
