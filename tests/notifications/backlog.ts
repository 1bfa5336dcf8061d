/** Builds a long backlog for one user in a store, and reads it the way the Threads and Activity methods do. */
import { checkContent } from '../../api/messages/content.ts';
import { OPEN_GROUP, testId } from '../../broker/conversation/test-kit.ts';
import { COMMAND_KIND, encodeSend, NO_ID } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { encodeId, groupConversationRaw } from '../../core/ids.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { getCodec, type Plain, type Sparse } from '../../proto/codec.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ListActivityResponse } from '../../proto/gen/parley/client/v1/notifications_pb.ts';
import { type Content, ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { QUERY_SCHEMAS } from '../../proto/queries.ts';
import { collectActivity } from '../../services/team/notifications/activity.ts';
import { PREFIX } from '../../storage-engine/keys.ts';
import { getRawId } from './scenario.ts';
import { World } from './world.ts';

export const [ANA, BOB] = [getRawId(0), getRawId(1)];
export const MENTION = toText({ type: 'mention', userId: encodeId('usr', BOB) });
export const MENTION_ALL = toText({ type: 'mention_all' });
export const PLAIN = { body: 'hi' };

const COMMANDS_AT_ONCE = 200;
const contentCodec = getCodec(ContentSchema);
const THREADS = {
  method: 'Link.Threads',
  request: link.ThreadsQuerySchema,
  response: link.ThreadsAnswerSchema,
} as const;

type Text = typeof PLAIN;

export class Backlog {
  readonly world: World = new World(1, false);
  /** Commands go to the channel that was created last. */
  id: Uint8Array = NO_ID;
  head = 0;
  readonly #ids: Uint8Array[] = [];
  #commands = 0;

  static async start(): Promise<Backlog> {
    const backlog = new Backlog();
    await backlog.world.node.start();
    await backlog.createChannel();
    return backlog;
  }

  async createChannel(): Promise<void> {
    const requestId = testId(this.#ids.length + 1, 6);
    this.id = groupConversationRaw(ANA, requestId);
    this.#ids.push(this.id);
    this.head = 1;
    const group = { requestId, name: 'crew', members: [BOB] };
    const settings = { ...OPEN_GROUP, historyAll: true };
    await this.run(ANA, { kind: COMMAND_KIND.createGroup, ...group, settings });
  }

  /** The caller increments `head` if the command appends a row. */
  async run(caller: Uint8Array, fields: object): Promise<void> {
    const command = { timeMs: 0, key: this.id, caller, ...fields };
    this.world.submit(encodeCommand(command as Parameters<typeof encodeCommand>[0]));
    await this.world.settle(20);
  }

  /** Returns the row's sequence number. */
  async append(content: Sparse<Content>, caller: Uint8Array = ANA): Promise<number> {
    const body = contentCodec.encode(content);
    const clientMessageId = testId(++this.#commands, 9);
    this.world.submit(
      encodeSend({
        ...{ clientSeq: 0, after: 0, outbox: NO_ID, device: NO_ID, expireAfterS: 0, peer: NO_ID },
        ...checkContent(contentCodec.decode(body)),
        ...{ timeMs: 0, key: this.id, caller, clientMessageId, payloadHash: clientMessageId, body },
      }),
    );
    if (this.#commands % COMMANDS_AT_ONCE === 0) await this.world.settle(20);
    return ++this.head;
  }

  send(text: Text = PLAIN, threadRoot = 0): Promise<number> {
    return this.append({ message: { text, threadRoot } });
  }

  async sendMany(count: number, text: Text = PLAIN, threadRoot = 0): Promise<void> {
    await this.world.settle(20);
    for (let i = 0; i < count; i++) await this.send(text, threadRoot);
    await this.world.settle(20);
  }

  /** Each thread has one reply from Ana. Returns the first root. */
  async startThreads(
    count: number,
    reply: Text = PLAIN,
    author: Uint8Array = ANA,
  ): Promise<number> {
    await this.world.settle(20);
    const first = this.head + 1;
    for (let i = 0; i < count; i++)
      await this.send(reply, await this.append({ message: { text: PLAIN } }, author));
    await this.world.settle(20);
    return first;
  }

  readThread(root: number, readThrough: number = this.head): Promise<void> {
    return this.run(BOB, { kind: COMMAND_KIND.updateThread, root, readThrough });
  }

  async listThreads(): Promise<{ readonly roots: number[]; readonly unread: number }> {
    const query = { conversations: Buffer.concat(this.#ids), limit: 5_000 };
    await this.world.settle(20);
    const answer = await this.world.node.until(this.world.query(BOB, THREADS, query));
    return { roots: answer.threads.map(({ root }) => root), unread: answer.unreadThreads };
  }

  /** The result arrives only while time advances. */
  collectActivity(request: object = {}): Promise<Plain<ListActivityResponse>> {
    const query = (method: keyof typeof QUERY_SCHEMAS, _key: Uint8Array, fields: object) => {
      const { input, output } = QUERY_SCHEMAS[method];
      return this.world.query(BOB, { method, request: input, response: output } as never, fields);
    };
    const broker = {
      query: query as BrokerClient['query'],
      getShard: () => 0,
      listOpenConversations: () => Promise.resolve(this.#ids),
    };
    const nowMs = this.world.node.time.nowMs();
    const defaults = { conversationId: '', ifChangedAfter: 0, keywords: [], seenMs: 0, nowMs };
    return collectActivity(broker, { ...defaults, user: BOB, ...request });
  }

  /** Returns the sequence numbers of Bob's unread items in ascending order. */
  async listUnread(kind = 'mention', request: object = {}): Promise<number[]> {
    await this.world.settle(20);
    const { items } = await this.world.node.until(this.collectActivity(request));
    return items
      .filter((item) => item.kind === kind && !item.messageRead)
      .map(({ sequence }) => sequence)
      .sort((a, b) => a - b);
  }

  /** Flushes, and then returns the stored keys of evicted threads. */
  async listStoredKeys(): Promise<Uint8Array[]> {
    const { node } = this.world;
    await node.waitForFlush();
    const [gte, lt] = [Uint8Array.of(PREFIX.unreadThread), Uint8Array.of(PREFIX.unreadThread + 1)];
    const entries = await node.until(node.store.options.storage.state.range({ gte, lt }));
    return entries.map(({ key }) => key);
  }
}

function toText(entity: object): Text {
  const text = { body: 'hi', entities: [{ ...entity, offset: 0, length: 1 }] };
  return text;
}
