/** An in-memory fake of the server as the SDK sees it, with the faults that the SDK tests cover: lost replies, duplicated, dropped or late pushes, and disconnects. */
import type {
  ClientFrame,
  ConversationId,
  Cursor,
  LogRow,
  ReceiptMark,
  ServerFrame,
  UserId,
} from '../src/protocol/contract.ts';
import { directConversationId, groupConversationId } from '../src/protocol/ids.ts';
import type {
  Transport,
  TransportConnection,
  TransportEvents,
} from '../src/connection/transport.ts';
import { FakeConversation } from './fake-conversation.ts';
import { buildChangedPage, buildMainPage, buildPage } from './fake-pages.ts';

/** The maximum number of rows to push on resume, across all conversations. If there are more, the server pushes a gap instead. */
export const RESUME_ROWS_MAX = 256;

export class FakeServer {
  readonly conversations: Map<ConversationId, FakeConversation> = new Map();
  readonly connections: Set<FakeConnection> = new Set();
  readonly users: Map<UserId, string> = new Map();
  /** The number of connection attempts. */
  attempts = 0;
  isUp = true;
  /** Tokens to reject, with the reason for each. */
  readonly refusedTokens: Map<string, string> = new Map();
  readonly calls: string[] = [];
  /** Can replace or drop a frame on its way to a client. */
  onFrame: (frame: ServerFrame, connection: FakeConnection) => readonly ServerFrame[] = (frame) => [
    frame,
  ];
  /** Can reject a request before it is processed. */
  onRequest: (frame: ClientFrame, connection: FakeConnection) => ServerFrame | undefined = () =>
    undefined;
  /** The maximum number of messages that fit in one page. */
  pageMessagesMax: number = Number.POSITIVE_INFINITY;
  timeMs = 1_000;
  /** The features listed in `ready`. */
  features: readonly string[] = [];
  featureLevel = 12;
  #changes = 0;

  createTransport(userId: UserId, deviceId: string): Transport {
    return {
      name: 'websocket',
      open: (_url, events) => {
        this.attempts += 1;
        const connection = new FakeConnection(this, { userId, deviceId }, events);
        queueMicrotask(() => connection.begin());
        return connection;
      },
    };
  }

  direct(a: UserId, b: UserId): FakeConversation {
    const id = directConversationId(a, b);
    let held = this.conversations.get(id);
    if (held === undefined) {
      held = new FakeConversation(id, 'direct');
      held.members.set(a, {
        role: 'member',
        joinSequence: 0,
        read: 0,
        delivered: 0,
        historyFrom: 1,
      });
      held.members.set(b, {
        role: 'member',
        joinSequence: 0,
        read: 0,
        delivered: 0,
        historyFrom: 1,
      });
      this.conversations.set(id, held);
    }
    return held;
  }

  group(
    creator: UserId,
    requestId: string,
    o: { name: string; members: readonly UserId[]; encryption?: 'none' | 'mls' },
  ): FakeConversation {
    const id = groupConversationId(creator, requestId);
    const held = this.conversations.get(id);
    if (held !== undefined) return held;
    const made = new FakeConversation(id, 'group');
    made.name = o.name;
    made.encryption = o.encryption ?? 'none';
    made.members.set(creator, {
      role: 'owner',
      joinSequence: 0,
      read: 1,
      delivered: 1,
      historyFrom: 1,
    });
    for (const user of o.members)
      made.members.set(user, {
        role: 'member',
        joinSequence: 0,
        read: 1,
        delivered: 1,
        historyFrom: 1,
      });
    this.conversations.set(id, made);
    const row = made.service({ created: { name: o.name, userIds: o.members } }, this.tick());
    this.touch(made);
    for (const user of made.members.keys())
      this.pushToUser(user, { conversations: { items: [made.getResource(user)] } });
    this.fanOut(made, row, undefined);
    return made;
  }

  /** Appends a message from another user, as if sent through the REST API. */
  postMessage(
    conversation: FakeConversation,
    user: UserId,
    text: string,
    more: object = {},
  ): LogRow {
    return this.append(conversation, user, { message: { text: { body: text }, ...more } });
  }

  append(conversation: FakeConversation, user: UserId, body: LogRow['body'], key?: string): LogRow {
    const sequence = conversation.head + 1;
    const row: LogRow = {
      sequence,
      timeMs: this.tick(),
      senderUserId: user,
      senderDeviceId: 'dev_other',
      clientMessageId: key ?? `00000000-0000-4000-8000-${String(this.#changes).padStart(12, '0')}`,
      ...(body === undefined ? {} : { body }),
    };
    conversation.add(row);
    this.touch(conversation);
    this.fanOut(conversation, row, undefined);
    return row;
  }

  tick(): number {
    this.timeMs += 1;
    return this.timeMs;
  }

  touch(conversation: FakeConversation): void {
    this.#changes += 1;
    conversation.changedAt = this.#changes;
  }

  token(): string {
    return `t${this.#changes}`;
  }

  fanOut(conversation: FakeConversation, row: LogRow, sender: FakeConnection | undefined): void {
    for (const user of conversation.members.keys())
      for (const connection of this.getConnections(user)) {
        if (row.sequence === 1 && conversation.kind === 'direct')
          connection.push({ conversations: { items: [conversation.getResource(user)] } });
        connection.push({
          rows: {
            items: [
              {
                conversationId: conversation.id,
                epoch: conversation.epoch,
                head: conversation.head,
                rows: [connection === sender ? withoutBody(row) : row],
              },
            ],
          },
        });
        connection.push({ token: { syncToken: this.token() } });
      }
  }

  pushToUser(user: UserId, frame: ServerFrame): void {
    for (const connection of this.getConnections(user)) connection.push(frame);
  }

  getConnections(user: UserId): FakeConnection[] {
    return [...this.connections].filter((each) => each.userId === user && each.isReady);
  }

  setMarker(user: UserId, kind: 'read' | 'delivered', mark: ReceiptMark): void {
    const conversation = this.conversations.get(mark.conversationId);
    const member = conversation?.members.get(user);
    if (conversation === undefined || member === undefined) return;
    const through = Math.min(mark.sequence, conversation.head);
    if (kind === 'read') member.read = Math.max(member.read, through);
    member.delivered = Math.max(member.delivered, through);
    this.touch(conversation);
    const {
      readThrough = 0,
      deliveredThrough = 0,
      unreadCount = 0,
      mentionCount = 0,
    } = conversation.getResource(user).me ?? {};
    const me = {
      readThrough,
      deliveredThrough,
      unreadCount,
      mentionCount,
      head: conversation.head,
    };
    this.pushToUser(user, { receipts: { conversationId: conversation.id, me } });
    for (const other of conversation.members.keys()) {
      if (other === user) continue;
      if (conversation.kind === 'direct')
        this.pushToUser(other, {
          receipts: {
            conversationId: conversation.id,
            peer: { userId: user, deliveredThrough: member.delivered, readThrough: member.read },
          },
        });
      else {
        const own = conversation.rows.filter((row) => row.senderUserId === other);
        const counts = own.map((row) => conversation.getReceiptCounts(row.sequence));
        this.pushToUser(other, { receipts: { conversationId: conversation.id, counts } });
      }
    }
  }

  /** Drops every connection, simulating a network failure. */
  cut(): void {
    for (const connection of [...this.connections]) connection.disconnect();
  }
}

export class FakeConnection implements TransportConnection {
  readonly userId: UserId;
  readonly deviceId: string;
  isReady = false;
  /** The frames that this client has sent. */
  readonly heard: ClientFrame[] = [];
  readonly #server: FakeServer;
  readonly #events: TransportEvents;
  #isClosed = false;
  #out: ServerFrame[] = [];

  constructor(
    server: FakeServer,
    who: { readonly userId: UserId; readonly deviceId: string },
    events: TransportEvents,
  ) {
    this.#server = server;
    this.userId = who.userId;
    this.deviceId = who.deviceId;
    this.#events = events;
  }

  begin(): void {
    if (this.#isClosed) return;
    if (!this.#server.isUp) return this.disconnect();
    this.#server.connections.add(this);
    this.#events.opened();
  }

  send(frames: readonly ClientFrame[]): void {
    if (this.#isClosed) return;
    const copies = JSON.parse(JSON.stringify(frames)) as ClientFrame[];
    queueMicrotask(() => {
      for (const frame of copies) if (!this.#isClosed) this.#take(frame);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#server.connections.delete(this);
  }

  disconnect(code = 1006, reason = ''): void {
    if (this.#isClosed) return;
    this.close();
    queueMicrotask(() => this.#events.closed(code, reason));
  }

  push(frame: ServerFrame): void {
    if (this.#isClosed) return;
    for (const each of this.#server.onFrame(frame, this)) this.#emit(each);
  }

  /** Sends the frame, bypassing fault injection. */
  pushRaw(frame: ServerFrame): void {
    this.#emit(frame);
  }

  #emit(frame: ServerFrame): void {
    this.#out.push(JSON.parse(JSON.stringify(frame)) as ServerFrame);
    if (this.#out.length > 1) return;
    queueMicrotask(() => {
      const frames = this.#out;
      this.#out = [];
      if (!this.#isClosed) this.#events.frames(frames);
    });
  }

  #take(frame: ClientFrame): void {
    this.heard.push(frame);
    const refused = this.#server.onRequest(frame, this);
    if (refused !== undefined) return this.push({ id: frame.id ?? 0, ...refused });
    const id = frame.id ?? 0;
    if (frame.hello !== undefined) this.#hello(id, frame.hello);
    else if (frame.send !== undefined) this.#send(id, frame.send);
    else if (frame.call !== undefined) this.#call(id, frame.call);
    else if (frame.receipt !== undefined) {
      for (const mark of frame.receipt.delivered ?? [])
        this.#server.setMarker(this.userId, 'delivered', mark);
      for (const mark of frame.receipt.read ?? [])
        this.#server.setMarker(this.userId, 'read', mark);
    } else if (frame.ping !== undefined) this.push({ pong: {} });
  }

  #hello(id: number, hello: NonNullable<ClientFrame['hello']>): void {
    const refused = this.#server.refusedTokens.get(hello.token);
    if (refused !== undefined) {
      this.push({ id, error: { reason: refused } });
      return;
    }
    for (const other of [...this.#server.connections])
      if (other !== this && other.isReady && other.deviceId === this.deviceId)
        other.disconnect(4505, 'REPLACED');
    this.isReady = true;
    const resumed = hello.resume !== undefined;
    this.push({
      id,
      ready: {
        resumed,
        serverTimeMs: this.#server.timeMs,
        reconnect: { baseMs: 500, maxMs: 30_000 },
        userId: this.userId,
        deviceId: this.deviceId,
        features: this.#server.features,
        featureLevel: this.#server.featureLevel,
        epoch: 7,
        progress: true,
        partialSync: hello.features?.includes('partialSync') === true,
      },
    });
    if (hello.resume !== undefined) this.#resume(hello.resume.syncToken, hello.resume.cursors);
    this.push({ caughtUp: resumed ? { syncToken: this.#server.token() } : {} });
  }

  #resume(
    token: string,
    cursors: readonly (Cursor & { readonly conversationId: ConversationId })[],
  ): void {
    const since = Number(token.slice(1));
    const changed = [...this.#server.conversations.values()].filter(
      (each) => each.changedAt > since && each.members.has(this.userId),
    );
    const items = changed.map((each) => each.getResource(this.userId));
    if (items.length > 0) this.push({ conversations: { items } });
    let room = RESUME_ROWS_MAX;
    for (const conversation of changed) {
      const cursor = cursors.find((each) => each.conversationId === conversation.id);
      if (cursor === undefined) continue;
      const from = cursor.sequence ?? 0;
      const rows = conversation.rows.slice(from);
      const { id: conversationId, head, epoch } = conversation;
      if (rows.length > room)
        this.push({ gap: { scope: 'conversation', conversationId, from: from + 1, head, epoch } });
      else if (rows.length > 0)
        this.push({ rows: { items: [{ conversationId, epoch, head, rows }] } });
      room -= Math.min(room, rows.length);
    }
  }

  #send(id: number, request: NonNullable<ClientFrame['send']>): void {
    const server = this.#server;
    const peer = request.to.startsWith('direct:') ? request.to.slice(7) : undefined;
    const conversation =
      peer === undefined ? server.conversations.get(request.to) : server.direct(this.userId, peer);
    if (conversation === undefined) {
      this.push({ id, error: { reason: 'CONVERSATION_UNKNOWN' } });
      return;
    }
    const appended = conversation.append(this.userId, this.deviceId, request, server.tick());
    if ('error' in appended) {
      this.push({ id, error: appended.error });
      return;
    }
    const { row, isReplay } = appended;
    if (!isReplay) {
      server.touch(conversation);
      server.fanOut(conversation, row, this);
    }
    this.push({
      id,
      commit: {
        conversationId: conversation.id,
        sequence: row.sequence,
        timeMs: row.timeMs ?? 0,
        ...(isReplay ? { replayed: true } : {}),
      },
    });
  }

  #call(id: number, call: { readonly method: string; readonly request: unknown }): void {
    this.#server.calls.push(call.method);
    const answer = this.#answer(call.method, call.request as Record<string, unknown>);
    this.push(
      answer === undefined
        ? { id, error: { reason: 'CONVERSATION_UNKNOWN' } }
        : { id, result: answer },
    );
  }

  #answer(method: string, request: Record<string, unknown>): object | undefined {
    const server = this.#server;
    const conversation = server.conversations.get(String(request['conversationId']));
    switch (method) {
      case 'Sync.ListConversations':
        return this.#list(Number(request['pageToken'] ?? 0), Number(request['pageSize'] ?? 50));
      case 'Sync.SyncConversation':
        return conversation?.filterHidden(this.userId, this.#sync(conversation, request));
      case 'Messages.ListRows':
        return conversation && this.#listRows(conversation, request);
      case 'Messages.List':
        return conversation?.filterHidden(this.userId, this.#page(conversation, request));
      case 'Conversations.Get':
        // Only members can see a conversation, and a direct conversation is visible only once it has a message.
        return conversation?.members.has(this.userId) === true && conversation.head > 0
          ? conversation.getResource(this.userId)
          : undefined;
      case 'Conversations.ListMembers':
        return { members: [...(conversation?.members.keys() ?? [])].map((userId) => ({ userId })) };
      case 'Conversations.SetMyState':
        if (conversation === undefined) return undefined;
        conversation.setSettings(this.userId, request);
        // The real server also pushes the change to the device that made it.
        this.push({ conversations: { items: [conversation.getResource(this.userId)] } });
        return conversation.getResource(this.userId);
      case 'Conversations.Create':
        return server
          .group(this.userId, String(request['requestId']), {
            name: (request['name'] as string | undefined) ?? '',
            members: request['members'] as UserId[],
            encryption: request['encryption'] === 'mls' ? 'mls' : 'none',
          })
          .getResource(this.userId);
      case 'Messages.ListReceipts':
        return {
          counts: conversation?.getReceiptCounts(Number(request['sequence'])),
          receipts: [],
        };
      case 'Messages.ListReactions':
        return { reactors: conversation?.listReactors(Number(request['sequence'])) ?? [] };
      case 'Users.Get':
        return { userId: this.userId, displayName: server.users.get(this.userId) ?? '' };
      case 'Users.Search': {
        const ids = (request['ids'] as UserId[] | undefined) ?? [...server.users.keys()];
        return {
          users: ids.map((userId) => ({ userId, displayName: server.users.get(userId) ?? '' })),
        };
      }
      default:
        return undefined;
    }
  }

  #listRows(conversation: FakeConversation, request: Record<string, unknown>): object {
    const after = (request['cursor'] as Cursor | undefined)?.sequence ?? 0;
    const rows = conversation.rows.slice(after, after + Number(request['limit'] ?? 50));
    const sequence = rows.at(-1)?.sequence ?? after;
    return { rows, cursor: { epoch: conversation.epoch, sequence }, head: conversation.head };
  }

  #list(from: number, size: number): object {
    const mine = [...this.#server.conversations.values()]
      .filter((each) => each.members.has(this.userId) && each.head > 0)
      .sort((a, b) => b.changedAt - a.changedAt);
    const conversations = mine
      .slice(from, from + size)
      .map((each) => each.getResource(this.userId));
    return from + size < mine.length
      ? { conversations, nextPageToken: String(from + size) }
      : { conversations, syncToken: this.#server.token() };
  }

  #sync(conversation: FakeConversation, request: Record<string, unknown>): object {
    const cursor = (request['cursor'] as Cursor | undefined)?.sequence ?? 0;
    const limit = Number(request['limit'] ?? 50);
    const most = this.#server.pageMessagesMax;
    const changesAbove = Number(request['pageToken'] ?? cursor);
    const changed = buildChangedPage(conversation, cursor, { above: changesAbove, most });
    if (request['pageToken'] !== undefined) return changed;
    const above = conversation.getPage(cursor + 1, conversation.head);
    const first = conversation.members.get(this.userId)?.historyFrom ?? 1;
    const main =
      request['omitThreadReplies'] === true
        ? buildMainPage(conversation, { limit }, { first, most, from: cursor + 1 })
        : undefined;
    const messages = main?.messages ?? above.slice(-Math.min(limit, most));
    const before = main?.coveredFrom ?? messages[0]?.sequence ?? conversation.head + 1;
    return {
      ...changed,
      messages,
      ...(main?.oldestOmittedRoot ? { oldestOmittedRoot: main.oldestOmittedRoot } : {}),
      ...(above.some(({ sequence }) => sequence < before)
        ? { hole: { after: cursor, before } }
        : {}),
      conversation: conversation.getResource(this.userId),
      cursor: { epoch: conversation.epoch, sequence: conversation.head },
    };
  }

  #page(conversation: FakeConversation, request: Record<string, unknown>): object {
    const first = conversation.members.get(this.userId)?.historyFrom ?? 1;
    return buildPage(conversation, request, { first, most: this.#server.pageMessagesMax });
  }
}

/** The connection that sent a row gets it back without the body. */
function withoutBody(row: LogRow): LogRow {
  const { body: _body, ...rest } = row;
  return rest;
}
