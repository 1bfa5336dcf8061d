import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { sameBytes } from '../../core/bytes.ts';
import { getSlot } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  JournalAnswerSchema,
  JournalQuerySchema,
  NoticesAnswerSchema,
  NoticesQuerySchema,
  type Notice,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { ANA, BO, DIRECT, buildMessage, sendMany } from '../runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../runtime/testing/test-node.ts';
import { queryStore } from './testing/query-store.ts';

const NOTICES = {
  method: 'Link.Notices',
  request: NoticesQuerySchema,
  response: NoticesAnswerSchema,
} as const;
const JOURNAL = {
  method: 'Link.Journal',
  request: JournalQuerySchema,
  response: JournalAnswerSchema,
} as const;
const SHARD: number = getSlot(DIRECT) % TEST_LIMITS.shards;
const contents = getCodec(ContentSchema);
const NO_ROWS = Number.MAX_SAFE_INTEGER;

describe('notice reads for inactive users', () => {
  async function notice(
    node: TestNode,
    after: number,
    sinceIndex = 0,
    through = 0,
  ): Promise<Plain<Notice> | undefined> {
    const conversations = [{ conversation: DIRECT, after, sinceIndex, through }];
    const { notices, answered } = await queryStore(node, NO_ID, NOTICES, { conversations });
    assert.equal(answered, 1);
    return notices[0];
  }

  it('report which members have a route, and that a deleted conversation has lost its members', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([[1, BO]], true);
    gateway.command(
      buildMessage(1, { body: contents.encode({ message: { text: { body: 'hi' } } }) }),
    );
    await node.time.settle();
    const before = await notice(node, 0);
    const routed = before?.members.filter(({ hasRoute }) => hasRoute);
    assert.deepEqual(
      [routed?.map(({ user }) => sameBytes(user, BO)), before?.whole],
      [[true], false],
    );
    const kind = COMMAND_KIND.setLifecycle;
    gateway.command(
      encodeCommand({ kind, timeMs: 0, key: DIRECT, caller: SYSTEM_USER, state: 'deleted' }),
    );
    await node.time.settle();
    const after = await notice(node, 1);
    assert.deepEqual([after?.members, after?.whole], [[], true]);
    assert.deepEqual([before?.left.length, after?.left.length], [0, 2]);
  });

  it('return messages deleted in the meantime, even behind many newer rows', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const body = contents.encode({ message: { text: { body: 'hello' } } });
    const deletion = contents.encode({ delete: { target: { sequence: 1 } } });
    gateway.command(buildMessage(1, { body }));
    await node.time.settle();
    gateway.command(buildMessage(2, { bodyKind: BODY_KIND.delete, target: 1, body: deletion }));
    await node.time.settle();
    assert.deepEqual((await notice(node, 1))?.deleted, [1]);
    for (let i = 3; i <= 80; i++) gateway.command(buildMessage(i, { body }));
    await node.time.settle();
    assert.deepEqual((await notice(node, 1))?.deleted, [1]);
    assert.deepEqual((await notice(node, 2))?.deleted, []);
  });

  it('return the newest messages after a row, and each member’s unread count', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    for (let i = 1; i <= 20; i++) {
      const body = contents.encode({ message: { text: { body: `hello ${i}` } } });
      gateway.command(buildMessage(i, { body }));
    }
    await node.time.settle();
    const found = await notice(node, 17);
    assert.deepEqual(
      found?.messages.map(({ sequence }) => sequence),
      [18, 19, 20],
    );
    const unread = new Map(
      found.members.map(({ user, unreadCount }) => [sameBytes(user, ANA), unreadCount]),
    );
    assert.deepEqual([unread.get(true), unread.get(false)], [0, 20]);
    const all = await notice(node, 0);
    assert.equal(all?.messages[0]?.sequence, 5, 'of many the newest');
    const exact = await notice(node, 1, 0, 2);
    assert.deepEqual([exact?.head, exact?.messages.map(({ sequence }) => sequence)], [2, [2]]);
    assert.deepEqual(
      exact?.members.map(({ historyFrom }) => historyFrom),
      [1, 1],
    );
  });

  it('return a mention that a burst of other messages follows', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const body = contents.encode({ message: { text: { body: 'hello' } } });
    for (let i = 1; i <= 40; i++)
      gateway.command(buildMessage(i, i === 2 ? { body, mentions: [BO] } : { body }));
    await node.time.settle();
    const sequences = (await notice(node, 0))?.messages.map(({ sequence }) => sequence);
    assert.deepEqual(sequences?.slice(0, 2), [2, 25]);
  });

  it('return a message that a burst of thread replies follows', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const body = contents.encode({ message: { text: { body: 'hello' } } });
    for (let i = 1; i <= 20; i++) {
      gateway.command(buildMessage(i, { body, threadRoot: i === 1 ? 0 : 1 }));
      await node.time.settle();
    }
    assert.equal((await notice(node, 0))?.messages.length, 20);
  });

  it('return only members who changed something if there are no new rows', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 3);
    await node.time.settle();
    const { through } = await queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after: NO_ROWS });
    assert.equal((await notice(node, NO_ROWS, through))?.members.length, 0);
    assert.equal((await notice(node, NO_ROWS, -1))?.members.length, 2);
  });

  it('get a conversation’s earliest possible new row from the journal', async () => {
    const node = await TestNode.create();
    await node.waitForFlush();
    const { through: after } = await queryStore(node, NO_ID, JOURNAL, {
      shard: SHARD,
      after: NO_ROWS,
    });
    const changes = async (): Promise<readonly number[]> =>
      (await queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after, withRows: true })).firstRows;
    sendMany(node.connectGateway(), 1, 3);
    await node.time.settle();
    assert.deepEqual((await changes()).filter(Boolean), [1]);
    await node.waitForFlush();
    assert.deepEqual((await changes()).filter(Boolean), [1]);
  });

  it('skip the rows before a position in the middle of a journal record', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const readJournal = (after: number) =>
      queryStore(node, NO_ID, JOURNAL, { shard: SHARD, after, withRows: true });
    sendMany(gateway, 1, 2);
    await node.time.settle();
    const { through } = await readJournal(NO_ROWS);
    sendMany(gateway, 3, 4);
    await node.time.settle();
    assert.deepEqual((await readJournal(through)).firstRows.filter(Boolean), [3]);
    await node.waitForFlush();
    assert.deepEqual((await readJournal(through)).firstRows.filter(Boolean), [3]);
  });

  it('reject signed-in callers', async () => {
    const node = await TestNode.create();
    await assert.rejects(queryStore(node, ANA, NOTICES, { conversations: [] }), {
      reason: 'PROTOCOL_UNSUPPORTED',
    });
  });
});
