import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ParleyError } from '../../core/errors.ts';
import { directConversationRaw, encodeId, groupConversationRaw } from '../../core/ids.ts';
import { getCodec } from '../../proto/codec.ts';
import {
  FitsAnswerSchema,
  FitsQuerySchema,
  ViewsAnswerSchema,
  ViewsQuerySchema,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { testId } from '../conversation/test-kit.ts';
import {
  ANA,
  BO,
  createGroup,
  DIRECT,
  buildMessage,
  removeMember,
} from '../runtime/testing/test-commands.ts';
import { TestNode } from '../runtime/testing/test-node.ts';
import { PAGE_BYTES_MAX } from './message-reads.ts';
import { queryStore } from './testing/query-store.ts';

/** The maximum number of group members in a TestNode. */
const FULL = 500;
const REQUEST: Uint8Array = testId(1, 6);
const GROUP: Uint8Array = groupConversationRaw(ANA, REQUEST);
const FITS = {
  method: 'Link.Fits',
  request: FitsQuerySchema,
  response: FitsAnswerSchema,
} as const;
const VIEWS = {
  method: 'Link.Views',
  request: ViewsQuerySchema,
  response: ViewsAnswerSchema,
} as const;

function createUserIds(from: number, count: number): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => testId(from + i));
}

/** Returns the error that the store reports for this number of members, or undefined if they all fit. */
function queryCapacity(
  node: TestNode,
  question: {
    raw: Uint8Array;
    caller: Uint8Array;
    creates: boolean;
    users: Uint8Array[];
    ifVersion?: number;
  },
): Promise<string | undefined> {
  const { raw, caller, creates, ifVersion = 0 } = question;
  const conversationId = encodeId('cnv', raw);
  const request = { conversationId, users: Buffer.concat(question.users), creates, ifVersion };
  return queryStore(node, caller, FITS, request).then(
    () => undefined,
    ({ reason }: ParleyError) => reason,
  );
}

describe('the group size check', () => {
  it('checks a new group against its limit, and skips a creation if the group already exists', async () => {
    const node = await TestNode.create();
    const create = { raw: GROUP, caller: ANA, creates: true };
    const some = createUserIds(10, FULL - 1);
    assert.equal(await queryCapacity(node, { ...create, users: some }), undefined);
    const many = [...some, BO];
    assert.equal(await queryCapacity(node, { ...create, users: many }), 'GROUP_FULL');
    node.connectGateway().command(createGroup(REQUEST, [BO]));
    await node.time.settle();
    assert.equal(await queryCapacity(node, { ...create, users: many }), undefined);
  });

  it('counts only users who are not yet members, and reveals the result only to members', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const members = createUserIds(10, FULL - 11);
    const left = testId(9_000);
    gateway.command(createGroup(REQUEST, [...members, BO, left]));
    gateway.command(removeMember(GROUP, left));
    await node.time.settle();
    const add = { raw: GROUP, caller: ANA, creates: false };
    const fit = [...members, ...createUserIds(1_000, 8), left];
    assert.equal(await queryCapacity(node, { ...add, users: fit }), undefined);
    assert.equal(
      await queryCapacity(node, { ...add, users: [...fit, testId(1_008)] }),
      'GROUP_FULL',
    );
    const stranger = { ...add, caller: testId(9_999), users: createUserIds(1_000, FULL) };
    assert.equal(await queryCapacity(node, stranger), 'CONVERSATION_UNKNOWN');
    assert.equal(await queryCapacity(node, { ...stranger, caller: left }), 'NOT_A_MEMBER');
  });

  it('defers to the log if the log has another reason to reject the users, or no reason', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.command(createGroup(REQUEST, [BO, ...createUserIds(10, FULL - 2)]));
    await node.time.settle();
    const add = { raw: GROUP, caller: ANA, creates: false, users: createUserIds(1_000, 60) };
    assert.equal(await queryCapacity(node, add), 'GROUP_FULL');
    assert.equal(await queryCapacity(node, { ...add, users: createUserIds(10, 60) }), undefined);
    assert.equal(await queryCapacity(node, { ...add, ifVersion: 99 }), undefined);
    assert.equal(await queryCapacity(node, { ...add, caller: BO }), undefined);
    const close = {
      kind: COMMAND_KIND.closeConversation,
      timeMs: 0,
      key: GROUP,
      caller: ANA,
    } as const;
    gateway.command(encodeCommand(close));
    await node.time.settle();
    assert.equal(await queryCapacity(node, add), undefined);
  });

  it('defers to the log if the group does not exist', async () => {
    const node = await TestNode.create();
    node.connectGateway().command(buildMessage(1));
    await node.time.settle();
    const add = { raw: DIRECT, caller: ANA, creates: false, users: createUserIds(10, 3) };
    assert.equal(await queryCapacity(node, add), undefined);
  });
});

describe('conversation views', () => {
  it('are limited to one page and report their count', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const body = getCodec(ContentSchema).encode({
      message: { text: { body: 'x'.repeat(60_000) } },
    });
    const peers = createUserIds(100, 20);
    const raws = peers.map((peer) => directConversationRaw(ANA, peer));
    for (const [i, peer] of peers.entries())
      gateway.command(
        buildMessage(1, { to: raws[i] ?? DIRECT, peer, outbox: testId(i + 1, 7), body }),
      );
    await node.time.settle();
    const seen: string[] = [];
    for (let at = 0; at < raws.length;) {
      const request = { conversations: Buffer.concat(raws.slice(at)), messages: 0, messagesOf: 0 };
      const { conversations, answered } = await queryStore(node, ANA, VIEWS, request);
      assert.equal(conversations.length, answered);
      assert.ok(answered > 0 && answered * 60_000 <= PAGE_BYTES_MAX);
      seen.push(...conversations.map(({ conversationId }) => conversationId));
      at += answered;
    }
    assert.deepEqual(
      seen,
      raws.map((raw) => encodeId('cnv', raw)),
    );
  });
});
