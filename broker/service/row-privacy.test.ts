import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { encodeId, groupConversationRaw } from '../../core/ids.ts';
import { AS_STORED } from '../../core/wire/query.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { getCodec } from '../../proto/codec.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import {
  SentAnswerSchema,
  SentQuerySchema,
} from '../../proto/gen/parley/broker/v1/privacy_link_pb.ts';
import * as messages from '../../proto/gen/parley/client/v1/messages_pb.ts';
import * as sync from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { testId } from '../conversation/test-kit.ts';
import { ANA, BO, CEM, createGroup, buildMessage } from '../runtime/testing/test-commands.ts';
import { decodeRowRecord, type TestGateway } from '../runtime/testing/test-gateway.ts';
import { advanceTime, TestNode } from '../runtime/testing/test-node.ts';
import { queryStore } from './testing/query-store.ts';

const contents = getCodec(ContentSchema);
const REQUEST = testId(1, 6);
const GROUP = groupConversationRaw(ANA, REQUEST);
const conversationId = encodeId('cnv', GROUP);
const LIST = {
  method: 'Messages.List',
  request: messages.ListMessagesRequestSchema,
  response: messages.ListMessagesResponseSchema,
} as const;
const SENT = { method: 'Link.Sent', request: SentQuerySchema, response: SentAnswerSchema } as const;
const ROWS = {
  method: 'Messages.ListRows',
  request: messages.ListRowsRequestSchema,
  response: messages.ListRowsResponseSchema,
} as const;
const SYNC = {
  method: 'Sync.SyncConversation',
  request: sync.SyncConversationRequestSchema,
  response: sync.SyncConversationResponseSchema,
} as const;
const CATCH_UP = {
  method: 'Link.CatchUp',
  request: link.CatchUpQuerySchema,
  response: link.CatchUpAnswerSchema,
} as const;
const NOTICES = {
  method: 'Link.Notices',
  request: link.NoticesQuerySchema,
  response: link.NoticesAnswerSchema,
} as const;

describe('an edit of a message sent before a member joined', () => {
  /** Row 2 is a message, 3 adds Cem, 4 is a message, 5 edits row 2, and 6 edits row 4. */
  async function edited(): Promise<{ node: TestNode; gateway: TestGateway }> {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([
      [12, BO],
      [13, CEM],
    ]);
    const send = (n: number, text: string, target = 0): Uint8Array => {
      const message = { text: { body: text } };
      if (target === 0) return buildMessage(n, { to: GROUP, body: contents.encode({ message }) });
      const body = contents.encode({ edit: { target: { sequence: target }, message } });
      return buildMessage(n, { to: GROUP, body, bodyKind: BODY_KIND.edit, target });
    };
    const kind = COMMAND_KIND.addMembers;
    for (const command of [
      createGroup(REQUEST, [BO]),
      send(1, 'secret'),
      encodeCommand({ kind, timeMs: 0, key: GROUP, caller: ANA, users: [CEM], role: 0 }),
      send(2, 'welcom'),
      send(3, 'secret, corrected', 2),
      send(4, 'welcome', 4),
    ]) {
      gateway.command(command);
      await node.time.settle();
    }
    return { node, gateway };
  }

  it('is pushed once to each member, without its body for the new member', async () => {
    const { gateway } = await edited();
    const editsFor = (handle: number): unknown[] =>
      gateway
        .getRecords(RECORD.row)
        .map(decodeRowRecord)
        .filter(({ handles }) => handles.includes(handle))
        .map(({ row }) => new RowView(row))
        .filter(({ bodyKind }) => bodyKind === BODY_KIND.edit)
        .map(({ sequence, body }) => [sequence, contents.decode(body).edit?.message?.text?.body]);
    assert.deepEqual(editsFor(12), [
      [5, 'secret, corrected'],
      [6, 'welcome'],
    ]);
    assert.deepEqual(editsFor(13), [
      [5, undefined],
      [6, 'welcome'],
    ]);
  });

  it('is hidden from the new member’s reads but visible to earlier members', async () => {
    const { node } = await edited();
    const cursor = { epoch: node.store.reads.epoch, sequence: 3 };
    const resume = { conversationId, cursor, rowsMax: 100, bytesMax: 1e6 };
    const reads = {
      rows: (user: Uint8Array) => queryStore(node, user, ROWS, { conversationId }),
      resume: (user: Uint8Array) => queryStore(node, user, CATCH_UP, resume),
      sync: (user: Uint8Array) => queryStore(node, user, SYNC, { conversationId, cursor }),
      list: (user: Uint8Array) => queryStore(node, user, LIST, { conversationId }),
    };
    for (const [name, read] of Object.entries(reads)) {
      assert.match(JSON.stringify(await read(BO)), /secret, corrected/, name);
      const seen = JSON.stringify(await read(CEM));
      assert.match(seen, /welcome/, name);
      assert.doesNotMatch(seen, /secret/, name);
    }
    const { rows } = await reads.rows(CEM);
    assert.deepEqual(
      rows.map(({ sequence }) => sequence),
      [3, 4, 5, 6],
    );
  });

  it('causes no push notification', async () => {
    const { node } = await edited();
    const conversations = [{ conversation: GROUP, after: 4 }];
    const { notices } = await queryStore(node, NO_ID, NOTICES, { conversations });
    assert.deepEqual(notices[0]?.messages, []);
  });
});

describe('messages whose life ended while the store was stopped', () => {
  it('are hidden from the first request, except from jobs that request what is stored', async () => {
    const node = await TestNode.create({ limits: { historyMs: 3_600_000 } });
    const send = async (n: number, text: string, more: object = {}): Promise<void> => {
      const body = contents.encode({ message: { text: { body: text } } });
      node.connectGateway().command(buildMessage(n, { to: GROUP, body, ...more }));
      await node.time.settle();
    };
    const job = { user: NO_ID, device: AS_STORED };
    const listTexts = async (user: Uint8Array | typeof job): Promise<string[]> => {
      const listed = await queryStore(node, user, LIST, { conversationId });
      const { rows } = await queryStore(node, user, ROWS, { conversationId });
      const text = JSON.stringify([listed, rows], (_, value: unknown) =>
        value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value,
      );
      return ['old', 'timed', 'edited', 'fresh'].filter((word) => text.includes(`${word} text`));
    };
    node.connectGateway().command(createGroup(REQUEST, [BO]));
    await send(1, 'old text');
    node.time.wallOffsetMs += 1_800_000;
    await node.restart();
    await send(2, 'timed text', { expireAfterS: 60 });
    const edit = { target: { sequence: 3 }, message: { text: { body: 'edited text' } } };
    await send(3, '', { body: contents.encode({ edit }), bodyKind: BODY_KIND.edit, target: 3 });
    await send(4, 'fresh text');
    assert.deepEqual(await listTexts(BO), ['old', 'timed', 'edited', 'fresh']);

    node.time.wallOffsetMs += 1_900_000;
    await node.restart();
    for (const user of [BO, NO_ID, { ...job, user: BO }])
      assert.deepEqual(await listTexts(user), ['fresh']);
    const countSent = async (user: Uint8Array | typeof job): Promise<number> => {
      const sent = await queryStore(node, user, SENT, { conversation: GROUP, sender: ANA });
      return sent.messages.filter(({ content }) => content?.message).length;
    };
    assert.deepEqual([await countSent(NO_ID), await countSent(job)], [1, 3]);
    assert.deepEqual(await listTexts(job), ['old', 'timed', 'edited', 'fresh']);
    await advanceTime(node, 75_000);
    for (const user of [BO, job]) assert.deepEqual(await listTexts(user), ['fresh']);
  });
});
