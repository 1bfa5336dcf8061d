import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { directConversationRaw, getSlot } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  JournalAnswerSchema,
  JournalQuerySchema,
  StandingAnswerSchema,
  StandingQuerySchema,
  StoredAnswerSchema,
  StoredQuerySchema,
  type StandingAnswer,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { testId } from '../conversation/test-kit.ts';
import { trimJournal } from '../runtime/journal/journal-scan.ts';
import { ANA, DIRECT, buildMessage, sendMany } from '../runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../runtime/testing/test-node.ts';
import { PAGE_MAX } from './message-reads.ts';
import { queryStore } from './testing/query-store.ts';

const JOURNAL = {
  method: 'Link.Journal',
  request: JournalQuerySchema,
  response: JournalAnswerSchema,
} as const;
const STORED = {
  method: 'Link.Stored',
  request: StoredQuerySchema,
  response: StoredAnswerSchema,
} as const;
const STANDING_QUERY = {
  method: 'Link.Standing',
  request: StandingQuerySchema,
  response: StandingAnswerSchema,
} as const;
const SHARD: number = getSlot(DIRECT) % TEST_LIMITS.shards;
const contents = getCodec(ContentSchema);

const queryCurrentMessages = (
  node: TestNode,
  { through, changesThrough }: { through: number; changesThrough: number },
): Promise<Plain<StandingAnswer>> =>
  queryStore(node, NO_ID, STANDING_QUERY, { conversation: DIRECT, through, changesThrough });

/** Returns the text of each message, or undefined if the message was deleted. */
function getTexts({ messages }: Plain<StandingAnswer>): Record<number, string | undefined> {
  return Object.fromEntries(
    messages.map(({ sequence, content }) => [sequence, content?.message?.text?.body]),
  );
}

describe('a reader that keeps a copy outside the broker', () => {
  it('is notified of a change before, during and after its flush, and then not again', async () => {
    const node = await TestNode.create();
    await node.waitForFlush();
    const begun = await queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after: 1e9 });
    sendMany(node.connectGateway(), 1, 3);
    await node.time.settle();
    const after = begun.through;
    const changes = async (from: number): Promise<string> =>
      hex((await queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after: from })).conversations);
    assert.equal(await changes(after), hex(DIRECT));
    const release = node.holdState();
    await node.time.advance(1500);
    const unflushed = node.store.units[SHARD]?.getUnflushedChanges(after);
    assert.deepEqual(
      unflushed?.conversations.map(({ conversation }) => hex(conversation)),
      [hex(DIRECT)],
      'while a flush is in progress',
    );
    release();
    await node.waitForFlush();
    assert.deepEqual(node.store.units[SHARD]?.getUnflushedChanges(after).conversations, []);
    assert.equal(await changes(after), hex(DIRECT));
    const { through } = await queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after });
    assert.equal(await changes(through), '');
  });

  it('is notified when the journal no longer reaches back far enough', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 3);
    await node.waitForFlush();
    const { state } = node.store.options.storage;
    const all = { sinceMs: Infinity, untilMs: Infinity, aboveIndex: Infinity };
    assert.ok((await node.until(trimJournal(state, SHARD, all))) > 0);
    assert.ok((await queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after: 1 })).trimmed);
  });

  it('finds every stored conversation once, and nothing else', async () => {
    const node = await TestNode.create();
    const peers = Array.from({ length: 200 }, (_, i) => testId(i + 10));
    const gateway = node.connectGateway();
    for (const [i, peer] of peers.entries())
      gateway.command(
        buildMessage(1, { to: directConversationRaw(ANA, peer), peer, outbox: testId(i + 1, 7) }),
      );
    await node.time.settle();
    await node.waitForFlush();
    const found: string[] = [];
    for (let shard = 0; shard < TEST_LIMITS.shards; shard++)
      for (let after: Uint8Array = new Uint8Array(0); ;) {
        const { conversations } = await queryStore(node, NO_ID, STORED, { shard, after });
        if (conversations.length === 0) break;
        for (let at = 0; at < conversations.length; at += 16)
          found.push(hex(conversations.subarray(at, at + 16)));
        after = conversations.slice(-16);
      }
    const wanted = peers.map((peer) => hex(directConversationRaw(ANA, peer)));
    assert.deepEqual(found.toSorted(), wanted.toSorted());
  });

  it('gets all messages page by page, then only new or changed ones', async () => {
    const node = await TestNode.create();
    const count = PAGE_MAX + 50;
    const gateway = node.connectGateway();
    const write = (n: number): number =>
      gateway.command(
        buildMessage(n, { body: contents.encode({ message: { text: { body: `hello ${n}` } } }) }),
      );
    for (let n = 1; n <= count; n++) write(n);
    await node.time.settle();
    const first = await queryCurrentMessages(node, { through: 0, changesThrough: 0 });
    assert.deepEqual([first.messages.length, first.hasMore], [PAGE_MAX, true]);
    assert.equal(first.members.length, 2);
    const second = await queryCurrentMessages(node, first);
    assert.deepEqual([second.messages.length, second.hasMore, second.through], [50, false, count]);
    const message = { text: { body: 'other' } };
    const body = contents.encode({ edit: { target: { sequence: 7 }, message } });
    gateway.command(buildMessage(count + 1, { bodyKind: BODY_KIND.edit, target: 7, body }));
    await node.time.settle();
    const erase = contents.encode({ delete: { target: { sequence: 9 } } });
    gateway.command(
      buildMessage(count + 2, { bodyKind: BODY_KIND.delete, target: 9, body: erase }),
    );
    write(count + 3);
    await node.time.settle();
    const third = await queryCurrentMessages(node, second);
    assert.deepEqual(getTexts(third), {
      7: 'other',
      9: undefined,
      [count + 3]: `hello ${count + 3}`,
    });
    assert.deepEqual(getTexts(await queryCurrentMessages(node, third)), {});
  });

  it('must be the server itself, not a signed-in user', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 1);
    await node.time.settle();
    const refused = { reason: 'PROTOCOL_UNSUPPORTED' };
    await assert.rejects(queryStore(node, ANA, JOURNAL, { shard: SHARD }), refused);
    await assert.rejects(queryStore(node, ANA, STORED, { shard: SHARD }), refused);
    await assert.rejects(queryStore(node, ANA, STANDING_QUERY, { conversation: DIRECT }), refused);
  });
});
