/** The counts and bytes behind the cost of reads, on a gateway and a store in one process. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { afterEach, describe, it } from 'mocha';
import { toReadAccount } from '../api/admission/work-budget.ts';
import { buildSendCommand, type SendOptions } from '../broker/conversation/test-kit.ts';
import { StoreReads } from '../broker/runtime/store-reads.ts';
import { SKIPPED_ROWS_MAX } from '../broker/service/message-reads.ts';
import { BODY_KIND } from '../core/commands/row.ts';
import { SEND_FLAG } from '../core/commands/command.ts';
import { ParleyError } from '../core/errors.ts';
import { directConversationRaw, encodeId, newRawId, parseId } from '../core/ids.ts';
import { MIB } from '../core/units.ts';
import { QUERY } from '../core/wire/query.ts';
import { ListeningFixture } from '../gateways/testing/listening-fixture.ts';
import { TestClient } from '../gateways/testing/test-client.ts';
import { BrokerClient } from '../platform/broker-client/broker-client.ts';
import { runInWorkContext } from '../platform/system/work-context.ts';
import { ConversationStore } from '../services/backend/server-api/conversation-store.ts';
import { readHistoryPage } from '../services/backend/server-api/pages.ts';
import { getCodec } from '../proto/codec.ts';
import { ContentSchema } from '../proto/gen/parley/v1/content_pb.ts';
import { deleteMessagesOf } from '../services/accounts/privacy/personal-chats.ts';
import { fetchReactions } from '../services/import-export/export/message-reactions.ts';

type Person = ReturnType<ListeningFixture['running']['identity']['person']>;

const fixture = new ListeningFixture();
const contents = getCodec(ContentSchema);
const PLAIN = { text: { body: 'hello' } };
const FORMATTED = {
  text: {
    body: 'abc '.repeat(2000),
    entities: Array.from({ length: 2000 }, (_, i) => ({ type: 'bold', offset: 4 * i, length: 3 })),
  },
};

/** A direct conversation, and a record of the queries that its store answers. */
class Chat {
  readonly ann: Person = fixture.running.identity.person('ann');
  readonly bob: Person = fixture.running.identity.person('bob');
  readonly raw: Uint8Array = directConversationRaw(toRaw(this.ann), toRaw(this.bob));
  readonly conversationId: string = encodeId('cnv', this.raw);
  readonly broker: BrokerClient = new BrokerClient(fixture.running.gateway.stores);
  readonly answers: { bytes: number; costUs: number }[] = [];
  /** If set, the store behaves like release 0.7.0. */
  isOldStore = false;

  constructor() {
    const { stores } = fixture.running.gateway;
    const query = stores.query.bind(stores);
    const newer: readonly number[] = [QUERY['Link.Sent'], QUERY['Link.Reactors']];
    stores.query = (header, request, done) =>
      query(
        this.isOldStore && newer.includes(header.number) ? { ...header, number: 127 } : header,
        request,
        (outcome) => {
          if (!(outcome instanceof ParleyError))
            this.answers.push({ bytes: outcome.bytes.length, costUs: outcome.costUs });
          done(outcome);
        },
      );
  }

  async send(
    from: Person,
    count: number,
    build: (i: number) => Partial<SendOptions> = () => ({}),
  ): Promise<void> {
    const peer = toRaw(from === this.ann ? this.bob : this.ann);
    const body = contents.encode({ message: PLAIN });
    const base = { to: this.raw, from: toRaw(from), peer, body };
    for (let at = 0; at < count; at += 200)
      await Promise.all(
        Array.from({ length: Math.min(200, count - at) }, (_, i) =>
          this.broker.propose(
            buildSendCommand({ ...base, clientMessageId: newRawId(1), ...build(at + i) }),
          ),
        ),
      );
  }

  /** Adds and removes one reaction in turn. */
  toggleReaction(target: number, count: number): Promise<void> {
    return this.send(this.bob, count, (i) => ({
      ...react(target),
      flags: i % 2 === 0 ? 0 : SEND_FLAG.remove,
    }));
  }

  async list(position: object): Promise<{ sequences: number[]; cut: boolean }> {
    const request = { conversationId: this.conversationId, ...position };
    const { messages, cut } = await this.broker.pages.messages(this.raw, request);
    return { sequences: messages.map(({ sequence }) => sequence), cut };
  }
}

function toRaw({ userId }: Person): Uint8Array {
  return parseId('usr', userId, 'userId');
}

function react(target: number): Partial<SendOptions> {
  return { bodyKind: BODY_KIND.reaction, target, emoji: '👍', body: new Uint8Array(0) };
}

async function openChat(limits: Parameters<ListeningFixture['open']>[0] = {}): Promise<Chat> {
  await fixture.open(limits);
  return new Chat();
}

async function connect({ token }: Person): Promise<TestClient> {
  const client = new TestClient({ url: `${fixture.url}/v1/ws`, format: 'json' });
  await client.hello(token);
  return client;
}

/** Adds up the charges by account, without applying them. */
function recordCharges(): (account: string) => number {
  const charges = new Map<string, number>();
  fixture.running.gateway.work.charge = (account, cost) =>
    void charges.set(account, (charges.get(account) ?? 0) + cost);
  return (account) => charges.get(account) ?? 0;
}

/** Returns the statuses of the same page over REST, the plain API and Connect. */
async function readOverHttp({ conversationId, bob: { token } }: Chat): Promise<number[]> {
  const replies = [
    await fixture.request(`GET /v1/conversations/${conversationId}/messages`, { token }),
    await fixture.request(`GET /messages?conversation_id=${conversationId}`, { token }),
    await fixture.request('POST /parley.client.v1.MessagesService/List', {
      token,
      body: { conversationId },
    }),
  ];
  return replies.map(({ status }) => status);
}

async function sendOverHttp({ conversationId, bob: { token } }: Chat): Promise<void> {
  const body = { message: PLAIN };
  for (const [line, fields] of [
    [`POST /v1/conversations/${conversationId}/messages`, { body }],
    ['POST /messages', { conversation_id: conversationId, content: 'hello' }],
    ['POST /parley.client.v1.MessagesService/Send', { to: conversationId, body }],
  ] as const) {
    const { status, text } = await fixture.request(line, { token, body: fields });
    assert.ok(status < 300, `${line}: ${text}`);
  }
}

async function countRowReads<T>(run: () => Promise<T>): Promise<[result: T, reads: number]> {
  const spy = mock.method(StoreReads.prototype, 'readRows');
  const result = await run().finally(() => spy.mock.restore());
  return [result, spy.mock.callCount()];
}

describe('the targets of reactions', () => {
  afterEach(() => fixture.end());

  it('are read in ranges for an export', async () => {
    const chat = await openChat();
    const { broker, raw, conversationId } = chat;
    await chat.send(chat.ann, 200);
    await chat.send(chat.bob, 100, (i) => react(2 * i + 1));
    const { messages } = await broker.pages.messages(raw, { conversationId, limit: 200 });
    const [found, reads] = await countRowReads(() =>
      fetchReactions(broker, { raw, reader: toRaw(chat.ann) }, messages),
    );
    const reactions = [{ emoji: '👍', people: [chat.bob.userId] }];
    assert.deepEqual(
      [...found],
      Array.from({ length: 100 }, (_, i) => [2 * i + 1, reactions]),
    );
    assert.equal(reads, 4);
  });

  it('are not read again for Activity if the scan has just read them', async () => {
    const chat = await openChat();
    const { broker, raw, conversationId } = chat;
    await chat.send(chat.ann, 20);
    await chat.send(chat.bob, 20, (i) => react(i + 1));
    const [{ items }, reads] = await countRowReads(() =>
      broker.query('Link.Activity', raw, { conversationId, limit: 100 }, toRaw(chat.ann)),
    );
    assert.deepEqual([items.length, reads], [20, 1]);
  });
});

describe('a reader', () => {
  afterEach(() => fixture.end());

  it('gets heavily formatted messages in small pages, and pays from the budget for reads', async () => {
    const chat = await openChat();
    const { conversationId, ann, bob } = chat;
    await chat.send(ann, 12, () => ({ body: contents.encode({ message: FORMATTED }) }));
    await chat.send(ann, 2);
    await chat.send(ann, 2, (i) => {
      const edit = { target: { sequence: 13 + i }, message: FORMATTED };
      return { bodyKind: BODY_KIND.edit, target: 13 + i, body: contents.encode({ edit }) };
    });
    assert.deepEqual(await chat.list({}), { sequences: [13, 14], cut: true });
    const client = await connect(bob);
    const getCharge = recordCharges();
    for (const method of ['Messages.List', 'Messages.ListRows', 'Sync.SyncConversation'] as const) {
      const reply = await client.call(method, { conversationId });
      const entities = JSON.stringify(reply).split('"bold"').length - 1;
      // A sync also carries the conversation's last message.
      assert.equal(entities, method === 'Sync.SyncConversation' ? 6000 : 4000, method);
    }
    assert.deepEqual(await readOverHttp(chat), [200, 200, 200]);
    // The plain API reads all fourteen messages. The budget holds 16 MiB.
    const paid = getCharge(toReadAccount(bob.userId));
    assert.ok(paid > 2 * MIB && paid < 5 * MIB, `${paid}`);
    assert.ok(getCharge(bob.userId) < 8192, `${getCharge(bob.userId)}`);
  });

  it('gets heavily formatted threads in small pages', async () => {
    const chat = await openChat();
    const body = contents.encode({ message: FORMATTED });
    await chat.send(chat.ann, 5, () => ({ body }));
    await chat.send(chat.ann, 5, (i) => ({ body, threadRoot: i + 1 }));
    const sizes: number[] = [];
    let pageToken = '';
    do {
      const { text } = await fixture.request(`GET /v1/threads?pageToken=${pageToken}`, chat.bob);
      const page = JSON.parse(text) as { threads: unknown[]; nextPageToken?: string };
      sizes.push(page.threads.length);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
    assert.deepEqual(sizes, [1, 1, 1, 1, 1]);
  });

  it('of the server-side API gets small pages too, and pays for their elements and the store’s time', async () => {
    const chat = await openChat();
    await chat.send(chat.ann, 3, () => ({ body: contents.encode({ message: FORMATTED }) }));
    const paid = { cost: 0, costUs: 0 };
    const owner = {
      owner: 'backend',
      charge: (cost: number) => void (paid.cost += cost),
      chargeQuery: (costUs: number) => void (paid.costUs += costUs),
    };
    const store = new ConversationStore(fixture.running.gateway.stores);
    const { messages, nextPageToken } = await runInWorkContext(owner, () =>
      readHistoryPage(store, chat.raw, { limit: 50, pageToken: '' }),
    );
    assert.deepEqual([messages.length, nextPageToken !== ''], [2, true]);
    assert.ok(paid.cost > 16_000 * 16 && paid.cost < MIB / 2, `${paid.cost}`);
    assert.ok(paid.costUs > 0 && paid.costUs === chat.answers.at(-1)?.costUs);
  });

  it('still sends after using up the budget for reads', async () => {
    const chat = await openChat();
    const { conversationId, bob } = chat;
    await chat.send(chat.ann, 1);
    fixture.running.gateway.work.charge(toReadAccount(bob.userId), 100 * MIB);
    assert.deepEqual(await readOverHttp(chat), [429, 429, 429]);
    await sendOverHttp(chat);
    const client = await connect(bob);
    const { error } = await client.call('Messages.List', { conversationId });
    assert.equal(error?.reason, 'RATE_LIMITED');
    assert.equal((await client.sendText(conversationId, 'hello')).commit?.sequence, 5);
  });

  it('still sends while the most reads wait, and gets every response later', async () => {
    const chat = await openChat();
    const { conversationId, bob } = chat;
    await chat.send(chat.ann, 1);
    const client = await connect(bob);
    fixture.running.gateway.work.charge(toReadAccount(bob.userId), 20.5 * MIB);
    let answered = 0;
    const reads = Array.from({ length: 256 }, () =>
      client.call('Conversations.Get', { conversationId }).finally(() => answered++),
    );
    assert.equal((await client.sendText(conversationId, 'hello')).error, undefined);
    await sendOverHttp(chat);
    assert.equal(answered, 0);
    fixture.aheadMs += 60_000;
    for (const { error } of await Promise.all(reads)) assert.equal(error, undefined);
  });

  it('still sends after reaching the limit of reads per minute', async () => {
    const chat = await openChat({ requestRate: 3 });
    await chat.send(chat.ann, 1);
    assert.deepEqual(await readOverHttp(chat), [200, 200, 200]);
    assert.deepEqual(await readOverHttp(chat), [429, 429, 429]);
    await sendOverHttp(chat);
  });
});

describe('a page among thousands of reaction changes', () => {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its receiver
  const { readRows } = StoreReads.prototype;
  afterEach(async () => {
    StoreReads.prototype.readRows = readRows;
    await fixture.end();
  });

  it('reads full batches, ends early but never empty, and charges the store’s time', async () => {
    const chat = await openChat();
    const changes = SKIPPED_ROWS_MAX + 400;
    await chat.send(chat.ann, 49);
    await chat.toggleReaction(1, changes);
    await chat.send(chat.ann, 49);
    let batches = 0;
    StoreReads.prototype.readRows = function (raw, range) {
      batches++;
      return readRows.call(this, raw, range);
    };
    for (const [position, first, cut] of [
      [{}, changes + 50, true],
      [{ after: 0 }, 1, true],
      [{ before: changes + 50, limit: 1 }, 49, false],
      [{ after: 49, limit: 1 }, changes + 50, false],
    ] as const) {
      batches = 0;
      const page = await chat.list(position);
      assert.deepEqual(
        [page.sequences[0], page.sequences.length, page.cut],
        [first, cut ? 49 : 1, cut],
      );
      assert.ok(batches < 50, `${batches} batches`);
    }
    const getCharge = recordCharges();
    const path = `/v1/conversations/${chat.conversationId}/messages?after=49&limit=1`;
    const { text } = await fixture.request(`GET ${path}`, chat.bob);
    const costUs = chat.answers.at(-1)?.costUs ?? 0;
    assert.ok(text.length < 1000 && costUs >= changes, `${costUs}`);
    assert.ok(getCharge(toReadAccount(chat.bob.userId)) >= 8 * costUs);
  });
});

describe('a page without thread replies', () => {
  afterEach(() => fixture.end());

  it('reports the range that it covers, even if it is empty', async () => {
    const chat = await openChat();
    const { broker, raw, conversationId, ann } = chat;
    await chat.send(ann, 3);
    await chat.send(ann, 2, () => ({ threadRoot: 2 }));
    await chat.send(ann, 1, () => ({ threadRoot: 2, flags: SEND_FLAG.threadBroadcast }));
    await chat.send(ann, 1, () => ({ threadRoot: 3 }));
    await chat.toggleReaction(1, SKIPPED_ROWS_MAX);
    const head = 7 + SKIPPED_ROWS_MAX;
    for (const [position, sequences, from, through, root, cut] of [
      [{}, [], 8, head, 0, true],
      [{ before: 8 }, [1, 2, 3, 6], 1, 7, 2, false],
      [{ before: 8, limit: 1 }, [6], 6, 7, 3, false],
      [{ before: 8, notBefore: 5 }, [6], 5, 7, 2, false],
      [{ after: 0, limit: 3 }, [1, 2, 3], 1, 3, 0, false],
      [{ around: 4, limit: 2 }, [3, 6], 3, 6, 2, false],
    ] as const) {
      const request = { conversationId, omitThreadReplies: true, ...position };
      const page = await broker.pages.messages(raw, request);
      const { coveredFrom, coveredThrough, oldestOmittedRoot } = page;
      assert.deepEqual(
        [
          page.messages.map(({ sequence }) => sequence),
          coveredFrom,
          coveredThrough,
          oldestOmittedRoot,
          page.cut,
        ],
        [sequences, from, through, root, cut],
      );
    }
  });
});

describe('exports and erasures', () => {
  afterEach(() => fixture.end());

  it('read the reactions of a page with one query, or one by one from an older store', async () => {
    const chat = await openChat();
    const { broker, raw, conversationId, bob } = chat;
    await chat.send(chat.ann, 60);
    await chat.send(bob, 30, (i) => react(2 * i + 1));
    const { messages } = await broker.pages.messages(raw, { conversationId, limit: 200 });
    const expected = Array.from({ length: 30 }, (_, i) => [
      2 * i + 1,
      [{ emoji: '👍', people: [bob.userId] }],
    ]);
    for (const queries of [1, 30]) {
      chat.answers.length = 0;
      const found = await fetchReactions(broker, { raw, reader: undefined }, messages);
      assert.deepEqual([[...found], chat.answers.length], [expected, queries]);
      chat.isOldStore = true;
    }
  });

  it('fetch only the user’s messages, and count those that an interrupted attempt deleted', async () => {
    const chat = await openChat();
    const { broker, raw, ann, bob } = chat;
    await chat.send(bob, 5);
    await chat.send(ann, 2500);
    await chat.send(bob, 250);
    const options = { deletedSinceMs: 1, onDelete: async () => undefined };
    const kill = (): never => assert.fail('killed');
    chat.answers.length = 0;
    await assert.rejects(
      deleteMessagesOf(broker, raw, bob.userId, { ...options, onProgress: kill }),
      /killed/,
    );
    const resumed = { ...options, onProgress: () => undefined };
    assert.equal(await deleteMessagesOf(broker, raw, bob.userId, resumed), 255);
    const bytes = chat.answers.reduce((sum, answer) => sum + answer.bytes, 0);
    assert.ok(
      bytes < 255 * 200 && chat.answers.length <= 4,
      `${bytes} bytes, ${chat.answers.length} queries`,
    );
    const later = { ...resumed, deletedSinceMs: Date.now() + 60_000 };
    assert.equal(await deleteMessagesOf(broker, raw, bob.userId, later), 0);
    await chat.send(bob, 3);
    chat.isOldStore = true;
    assert.equal(await deleteMessagesOf(broker, raw, bob.userId), 3);
  });
});
