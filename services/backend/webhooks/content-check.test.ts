import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  buildMarkCommand,
  buildSendCommand,
  testId,
} from '../../../broker/conversation/test-kit.ts';
import {
  ANA,
  BO,
  createGroup,
  DIRECT,
  buildMessage,
} from '../../../broker/runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../../../broker/runtime/testing/test-node.ts';
import { queryStore } from '../../../broker/service/testing/query-store.ts';
import { sameBytes } from '../../../core/bytes.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError } from '../../../core/errors.ts';
import { getSlot, groupConversationRaw } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { QueryMethod } from '../../../core/wire/query.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import { SYSTEM_USER } from '../../../core/rules/system-user.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import { QUERY_SCHEMAS } from '../../../proto/queries.ts';
import type { TopicEvent } from '../events/contract.ts';
import { buildEvents, toKindMask } from '../events/log-events.ts';
import { ContentCheck } from './content-check.ts';
import { createWebhook, MemoryLedger } from './testing/memory-ledger.ts';
import { WebhookSender } from './webhook-sender.ts';

const WEBHOOK = createWebhook('whk_1');
const CREW = groupConversationRaw(ANA, testId(1, 6));
const OTHER = groupConversationRaw(ANA, testId(2, 6));
const KINDS = toKindMask({ kinds: [BODY_KIND.message, BODY_KIND.edit] });
const contents = getCodec(ContentSchema);

const toText = ({ data }: Pick<TopicEvent, 'data'>): string =>
  data['content'] ?? data['state'] ?? 'none';

/** A real store, and a sender whose ledger never learns of a later change. */
class Fixture {
  readonly #node: TestNode;
  readonly #ledger = new MemoryLedger();
  readonly #sender: WebhookSender;
  #sends = 0;
  /** Moves only the sender's clock. */
  aheadMs = 0;
  queries = 0;
  unavailable: Uint8Array = NO_ID;
  readonly bodies: string[] = [];
  onRequest = async (): Promise<void> => undefined;

  readonly #query = ((method: QueryMethod, key: Uint8Array, request: object) => {
    this.queries++;
    if (sameBytes(key, this.unavailable))
      return Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'no leader'));
    const { input, output } = QUERY_SCHEMAS[method];
    const form = { method, request: input as never, response: output as never };
    return queryStore(this.#node, NO_ID, form, request as never);
  }) as BrokerClient['query'];

  constructor(node: TestNode) {
    this.#node = node;
    const nowMs = (): number => node.time.nowMs() + this.aheadMs;
    const clock = { nowMs, monotonicMs: nowMs };
    const broker = {
      query: this.#query,
      readDetails: (conversation: Uint8Array) =>
        this.#query('Link.Details', conversation, { conversation }),
    };
    const send = async (_: unknown, { body }: { body: string }) => {
      this.bodies.push(body);
      await this.onRequest();
      const times = { retryAfterMs: 0, triedMs: nowMs(), tookMs: 0 };
      return { isTaken: true, isGone: false, outcome: 'ok', text: '204', ...times } as const;
    };
    this.#sender = new WebhookSender(
      {
        ...{ ledger: this.#ledger, post: { send }, clock, log: NOOP_LOGGER },
        createContentCheck: (count) => new ContentCheck({ broker, clock }, count),
        random: { unit: () => 0.5, bytes: (count) => new Uint8Array(count) },
        onResult: () => undefined,
      },
      WEBHOOK,
    );
  }

  /** A group's first message has sequence 2. */
  static async create(): Promise<Fixture> {
    const fixture = new Fixture(await TestNode.create());
    await fixture.apply(...[1, 2].map((n) => createGroup(testId(n, 6), [BO])));
    return fixture;
  }

  async apply(...commands: readonly Uint8Array[]): Promise<void> {
    const gateway = this.#node.connectGateway();
    for (const command of commands) gateway.command(command);
    await this.#node.time.settle();
  }

  post(texts: readonly string[], to = CREW): Promise<void> {
    const bodies = texts.map((body) => contents.encode({ message: { text: { body } } }).slice());
    return this.apply(...bodies.map((body) => this.#buildSend({ to, body })));
  }

  reply(threadRoot: number, text: string): Promise<void> {
    const body = contents.encode({ message: { text: { body: text }, threadRoot } });
    return this.apply(this.#buildSend({ threadRoot, body }));
  }

  edit(target: number, text: string): Promise<void> {
    const edit = { target: { sequence: target }, message: { text: { body: text } } };
    const body = contents.encode({ edit });
    return this.apply(this.#buildSend({ bodyKind: BODY_KIND.edit, target, body }));
  }

  delete(target: number): Promise<void> {
    const body = contents.encode({ delete: { target: { sequence: target } } });
    return this.apply(this.#buildSend({ bodyKind: BODY_KIND.delete, target, body }));
  }

  trim(range: { deletes: boolean; from: number; through: number }): Promise<void> {
    const header = { timeMs: 0, key: CREW, caller: NO_ID, dueMs: 0 };
    const reads = [ANA, BO].map((user) => buildMarkCommand(CREW, user, { read: range.through }));
    return this.apply(...reads, encodeCommand({ kind: COMMAND_KIND.trim, ...header, ...range }));
  }

  /** Returns the events that a consumer would read now. */
  async readTopic(key = CREW): Promise<readonly TopicEvent[]> {
    const request = { shard: getSlot(key) % TEST_LIMITS.shards, kinds: KINDS };
    const page = await this.#query('Link.Logged', key, request);
    const place = page.conversations.findIndex((one) => sameBytes(one.conversation, key));
    const places = page.places.map((at) => (at === place ? at : -1));
    return buildEvents('message-events', { ...page, places });
  }

  async enqueue(key = CREW): Promise<void> {
    await this.#ledger.add(WEBHOOK, await this.readTopic(key), 0);
  }

  /** Returns the text of each event that is sent. */
  async deliver(): Promise<string[]> {
    while ((await this.#sender.sendDue(WEBHOOK)) > 0);
    return this.bodies.splice(0).map((body) => toText(JSON.parse(body) as TopicEvent));
  }

  #buildSend(fields: Partial<Parameters<typeof buildSendCommand>[0]>): Uint8Array {
    const clientMessageId = testId(++this.#sends, 9);
    return buildSendCommand({ to: CREW, from: ANA, clientMessageId, ...fields });
  }
}

const repeat = (text: string, count: number): string[] => Array.from({ length: count }, () => text);

describe('a webhook that is behind', () => {
  const removals: Record<string, (fixture: Fixture) => Promise<void>> = {
    'its sender deleted': (fixture) => fixture.delete(2),
    'a timer expired': (fixture) => fixture.trim({ deletes: true, from: 2, through: 2 }),
    'retention deleted': (fixture) => fixture.trim({ deletes: false, from: 1, through: 2 }),
  };
  for (const [cause, remove] of Object.entries(removals))
    it(`sends no version of a message that ${cause}, and neither does the topic`, async () => {
      const fixture = await Fixture.create();
      await fixture.post(['secret', 'kept']);
      await fixture.edit(2, 'secret again');
      await fixture.enqueue();
      await remove(fixture);
      assert.deepEqual(await fixture.deliver(), ['deleted', 'kept', 'none']);
      assert.doesNotMatch(JSON.stringify(await fixture.readTopic()), /secret/);
    });

  it('sends no text of a conversation that is still being erased, and neither does the topic', async () => {
    const fixture = await Fixture.create();
    for (let i = 0; i < 6; i++) await fixture.post(repeat('secret', 50));
    await fixture.enqueue();
    const change = { timeMs: 0, key: CREW, caller: SYSTEM_USER, requestId: testId(3, 6) };
    await fixture.apply(
      encodeCommand({ kind: COMMAND_KIND.setLifecycle, ...change, state: 'deleted' }),
    );
    assert.deepEqual(await fixture.deliver(), repeat('deleted', 300));
    assert.deepEqual((await fixture.readTopic()).map(toText), repeat('deleted', 300));
  });

  it('omits text that was deleted while a slow receiver handled an earlier event', async () => {
    const fixture = await Fixture.create();
    await fixture.post(['first', 'secret']);
    await fixture.enqueue();
    fixture.onRequest = async () => {
      await fixture.delete(3);
      fixture.aheadMs += 100;
    };
    assert.deepEqual(await fixture.deliver(), ['first', 'deleted']);
  });

  for (const [aheadMs, expected] of [
    [9_000, ['secret', 'secret again', 'fixed']],
    [10_000, ['fixed', 'fixed', 'fixed']],
  ] as const)
    it(`sends ${expected.join(', ')} for a message that was edited ${aheadMs} ms ago`, async () => {
      const fixture = await Fixture.create();
      await fixture.post(['secret']);
      await fixture.edit(2, 'secret again');
      await fixture.edit(2, 'fixed');
      await fixture.enqueue();
      fixture.aheadMs = aheadMs;
      assert.deepEqual(await fixture.deliver(), expected);
    });

  it('holds back an unreadable conversation in order, and sends the others', async () => {
    const fixture = await Fixture.create();
    // More than one round of the sender.
    const texts = Array.from({ length: 300 }, (_, i) => `crew ${i}`);
    for (let at = 0; at < texts.length; at += 50) await fixture.post(texts.slice(at, at + 50));
    await fixture.post(['other'], OTHER);
    for (const key of [CREW, OTHER]) await fixture.enqueue(key);
    fixture.unavailable = CREW;
    assert.deepEqual(await fixture.deliver(), ['other']);
    fixture.unavailable = NO_ID;
    fixture.aheadMs += 5_000;
    assert.deepEqual(await fixture.deliver(), texts);
  });

  it('sends a thread reply, and the first message of a DM that has many later ones', async () => {
    const fixture = await Fixture.create();
    await fixture.post(['root']);
    await fixture.reply(2, 'reply');
    const body = contents.encode({ message: { text: { body: 'first' } } });
    await fixture.apply(buildMessage(1, { body }));
    for (const key of [CREW, DIRECT]) await fixture.enqueue(key);
    await fixture.post(repeat('later', 60), DIRECT);
    assert.deepEqual((await fixture.deliver()).toSorted(), ['first', 'reply', 'root']);
  });

  it('reads once for 50 events that a fast receiver accepts', async () => {
    const fixture = await Fixture.create();
    await fixture.post(repeat('text', 50));
    await fixture.enqueue();
    fixture.queries = 0;
    assert.deepEqual(await fixture.deliver(), repeat('text', 50));
    assert.equal(fixture.queries, 1);
  });
});
