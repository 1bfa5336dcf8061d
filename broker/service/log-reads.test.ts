import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NO_ID } from '../../core/commands/command.ts';
import { groupConversationRaw, getSlot } from '../../core/ids.ts';
import { LOGGED_PER_MEMBER } from '../../core/wire/query.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  LoggedAnswerSchema,
  LoggedQuerySchema,
  type LoggedAnswer,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { testId, buildMarkCommand, buildSendCommand } from '../conversation/test-kit.ts';
import {
  ANA,
  BO,
  createGroup,
  DIRECT,
  buildMessage,
  sendMany,
} from '../runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../runtime/testing/test-node.ts';
import { queryStore } from './testing/query-store.ts';

const LOGGED = {
  method: 'Link.Logged',
  request: LoggedQuerySchema,
  response: LoggedAnswerSchema,
} as const;
const SHARD: number = getSlot(DIRECT) % TEST_LIMITS.shards;
const MESSAGES = 1 << BODY_KIND.message;
const contents = getCodec(ContentSchema);

function getSequences({ rows, places }: Plain<LoggedAnswer>): readonly number[] {
  let at = 0;
  return places.map(() => {
    const row = new RowView(rows, at);
    at += row.bytes.length;
    return row.sequence;
  });
}

const range = (from: number, through: number): readonly number[] =>
  Array.from({ length: through - from + 1 }, (_, i) => from + i);

describe('shard log reads for other services', () => {
  const logged = (
    node: TestNode,
    after: number,
    more: { kinds?: number; epoch?: number; marks?: boolean } = {},
  ): Promise<Plain<LoggedAnswer>> =>
    queryStore(node, NO_ID, LOGGED, { shard: SHARD, after, kinds: MESSAGES, ...more });

  it('end a page at 20,000 recipients for a reader that builds an event for each member', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const to = groupConversationRaw(ANA, testId(1, 6));
    gateway.command(
      createGroup(
        testId(1, 6),
        range(101, 299).map((n) => testId(n)),
      ),
    );
    for (const n of range(1, 101))
      gateway.command(buildSendCommand({ to, from: ANA, clientMessageId: testId(n, 9) }));
    await node.time.settle();
    const query = { shard: getSlot(to) % TEST_LIMITS.shards, kinds: MESSAGES | LOGGED_PER_MEMBER };
    const first = await queryStore(node, NO_ID, LOGGED, query);
    const second = await queryStore(node, NO_ID, LOGGED, { ...query, after: first.through });
    assert.deepEqual([first, second].map(getSequences), [range(2, 101), [102]]);
  });

  it('return each row once, whether it is flushed before, between or after the queries', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const found: number[] = [];
    let after = 0;
    const poll = async (): Promise<void> => {
      const answer = await logged(node, after);
      found.push(...getSequences(answer));
      after = answer.through;
    };
    for (let round = 0; round < 6; round++) {
      sendMany(gateway, 1 + round * 5, 2);
      await node.time.settle();
      if (round % 2 === 0) await poll();
      sendMany(gateway, 3 + round * 5, 3);
      await node.time.settle();
      if (round % 3 !== 0) await node.waitForFlush();
      if (round % 3 === 1) await poll();
    }
    await poll();
    assert.deepEqual(found, range(1, 30));
    assert.deepEqual(getSequences(await logged(node, 0)), range(1, 30), 'again from the first on');
  });

  it('page through a busy shard without gaps', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const count = 2600;
    for (let from = 1; from <= count; from += 20) {
      sendMany(gateway, from, 20);
      await node.time.settle();
      if (from === 1401) await node.waitForFlush();
    }
    const found: number[] = [];
    let pages = 0;
    for (let after = 0, hasMore = true; hasMore; pages++) {
      const answer = await logged(node, after);
      found.push(...getSequences(answer));
      ({ through: after, hasMore } = answer);
    }
    assert.deepEqual(found, range(1, count));
    assert.ok(pages > 2, `${pages} pages`);
  });

  it('return rows of the requested kinds, without deleted content', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const body = contents.encode({ message: { text: { body: 'secret' } } });
    gateway.command(buildMessage(1, { body }));
    const erase = contents.encode({ delete: { target: { sequence: 1 } } });
    gateway.command(buildMessage(2, { bodyKind: BODY_KIND.delete, target: 1, body: erase }));
    await node.time.settle();
    const { rows, places } = await logged(node, 0);
    assert.equal(places.length, 1);
    assert.equal(new RowView(rows).body.length, 0);
    const deletions = await logged(node, 0, { kinds: 1 << BODY_KIND.delete });
    assert.deepEqual(getSequences(deletions), [2]);
  });

  it('report read markers, but not beyond the rows returned', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    sendMany(gateway, 1, 3);
    await node.time.settle();
    const { through } = await logged(node, 0, { marks: true });
    gateway.command(buildMarkCommand(DIRECT, BO, { read: 2 }));
    await node.time.settle();
    const { marks, conversations } = await logged(node, through, { marks: true });
    assert.deepEqual(
      marks.map(({ user, readThrough }) => [user, readThrough]),
      [[BO, 2]],
    );
    assert.deepEqual(conversations[0]?.conversation, DIRECT);
    assert.equal(conversations[0].group, false);
    assert.equal(conversations[0].peers.length, 32);
  });

  it('continue at the start of a later epoch', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 3);
    await node.time.settle();
    const answer = await logged(node, 1e9, { epoch: 77 });
    assert.deepEqual(getSequences(answer), [1, 2, 3], 'what the other epoch had there is gone');
    assert.deepEqual(getSequences(await logged(node, 1e9, { epoch: answer.epoch })), []);
  });

  it('identify groups, and are available only to the server itself', async () => {
    const node = await TestNode.create();
    const requestId = testId(5, 5);
    node.connectGateway().command(createGroup(requestId, [BO]));
    await node.time.settle();
    const shard = getSlot(groupConversationRaw(ANA, requestId)) % TEST_LIMITS.shards;
    const kinds = 1 << BODY_KIND.created;
    const { conversations } = await queryStore(node, NO_ID, LOGGED, { shard, kinds });
    assert.deepEqual(
      conversations.map(({ group }) => group),
      [true],
    );
    await assert.rejects(queryStore(node, ANA, LOGGED, { shard }), {
      reason: 'PROTOCOL_UNSUPPORTED',
    });
  });
});
