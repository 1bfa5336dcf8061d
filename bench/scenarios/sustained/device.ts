/** One user's device. It sends the same JSON frames as the SDK, but stores only cursors and has no outbox. */
import { randomUUID } from 'node:crypto';
import { Session, type SessionEvents, type SessionFrame, type SessionOptions } from './session.ts';

const FEATURES = ['partialSync', 'hints', 'progress'];

interface Cursor {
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

interface ServerFrame extends SessionFrame {
  readonly rows?: { readonly items: readonly Rows[] };
  readonly caughtUp?: { readonly syncToken?: string };
  readonly token?: { readonly syncToken: string };
  readonly presence?: { readonly users?: readonly unknown[] };
}

/** The operations that a workload needs from a device, whichever server it connects to. */
export type LoadDevice = Pick<
  Device,
  | 'isLive'
  | 'hasRequests'
  | 'connect'
  | 'refreshToken'
  | 'expireToken'
  | 'startTyping'
  | 'send'
  | 'call'
>;

export type SendMarker = (kind: 'delivered' | 'read') => void;

export interface DeviceEvents extends SessionEvents {
  onMessage(device: LoadDevice, text: string, sendMarker: SendMarker): void;
  onPresence(users: number): void;
}

interface DeviceOptions extends SessionOptions {
  readonly contacts: readonly string[];
  readonly events: DeviceEvents;
}

export class Device extends Session {
  readonly #userId: string;
  readonly #contacts: readonly string[];
  readonly #events: DeviceEvents;
  readonly #outboxId = randomUUID();
  readonly #cursors = new Map<string, Cursor>();
  readonly #sendCounts = new Map<string, number>();
  #syncToken = '';
  #openConversation: string | undefined;

  constructor(options: DeviceOptions) {
    super(options);
    this.#userId = options.account.userId;
    this.#contacts = options.contacts;
    this.#events = options.events;
  }

  startTyping(conversationId: string): void {
    if (this.#openConversation !== conversationId) {
      this.#openConversation = conversationId;
      this.notify(this.#buildFocus());
    }
    this.notify({ typing: { conversationId, state: 'typing' } });
  }

  async send(to: string, text: string): Promise<void> {
    await this.waitUntilLive();
    const after = this.#sendCounts.get(to) ?? 0;
    this.#sendCounts.set(to, after + 1);
    const order = { outboxId: this.#outboxId, clientSeq: after + 1, after };
    const body = { message: { text: { body: text } } };
    await this.request({ send: { to, ...order, clientMessageId: randomUUID(), body } });
  }

  async call<T>(method: string, request: object): Promise<T> {
    await this.waitUntilLive();
    return this.#call(method, request);
  }

  protected buildHello(): object {
    const syncToken = this.#syncToken;
    const resume =
      syncToken === '' ? undefined : { syncToken, cursors: [...this.#cursors.values()] };
    return { push: 'full', features: FEATURES, resume };
  }

  /** A connection that has not resumed lists the conversations. */
  protected async catchUp(isResumed: boolean): Promise<void> {
    if (this.#contacts.length > 0) this.write(this.#buildFocus());
    await Promise.all([
      isResumed ? this.waitUntilCaughtUp() : this.#listConversations(),
      this.#call('Users.Get', { userId: 'me' }),
    ]);
  }

  protected onFrame(frame: ServerFrame): void {
    if (frame.presence !== undefined)
      return this.#events.onPresence(frame.presence.users?.length ?? 0);
    for (const item of frame.rows?.items ?? []) this.#handleRows(item);
    this.#syncToken = (frame.caughtUp ?? frame.token)?.syncToken ?? this.#syncToken;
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
    return (await this.request({ call: { method, request } })).result as T;
  }

  /** A row that arrives after its successor is ignored, so it counts as lost. */
  #handleRows({ conversationId, epoch, rows = [] }: Rows): void {
    for (const { sequence, senderUserId, body } of rows) {
      if (sequence <= (this.#cursors.get(conversationId)?.sequence ?? 0)) continue;
      const cursor = { conversationId, epoch, sequence };
      this.#cursors.set(conversationId, cursor);
      const text = body?.message?.text?.body;
      if (text !== undefined && senderUserId !== this.#userId)
        this.#events.onMessage(this, text, (kind) =>
          this.notify({ receipt: { [kind]: [cursor] } }),
        );
    }
  }
}
