import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { toParleyError } from '../../core/errors.ts';
import { encodeId, groupConversationRaw } from '../../core/ids.ts';
import { getCodec } from '../../proto/codec.ts';
import {
  ListMessagesRequestSchema,
  ListMessagesResponseSchema,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import {
  buildMarkCommand,
  buildSendCommand,
  OPEN_GROUP,
  testId,
} from '../conversation/test-kit.ts';
import { ANA, BO, CEM, removeMember } from '../runtime/testing/test-commands.ts';
import { TestNode } from '../runtime/testing/test-node.ts';
import { queryStore } from './testing/query-store.ts';

const REQUEST_ID = testId(1, 6);
const GROUP = groupConversationRaw(ANA, REQUEST_ID);
const LIST = {
  method: 'Messages.List',
  request: ListMessagesRequestSchema,
  response: ListMessagesResponseSchema,
} as const;
const HEADER = { timeMs: 0, key: GROUP, caller: ANA };

/** Ana and Bo's encrypted group, whose history is hidden from later members. Cem joins at row 4. */
async function createGroup() {
  const node = await TestNode.create();
  let gateway = node.connectGateway();
  const submit = async (
    ...commands: (Parameters<typeof encodeCommand>[0] | Uint8Array)[]
  ): Promise<void> => {
    for (const each of commands)
      gateway.command(each instanceof Uint8Array ? each : encodeCommand(each));
    await node.time.settle();
  };
  const buildRow = (sequence: number, kind: 'commit' | 'app', mlsEpoch: number): Uint8Array =>
    buildSendCommand({
      to: GROUP,
      from: ANA,
      clientMessageId: testId(sequence, 9),
      bodyKind: BODY_KIND.sealed,
      flags: kind === 'commit' ? SEND_FLAG.mlsCommit : SEND_FLAG.countable,
      target: mlsEpoch,
      body: getCodec(ContentSchema).encode({
        sealed: { kind, mlsEpoch, ciphertext: Buffer.from(`${kind} ${sequence}`) },
      }),
    });
  await submit(
    {
      ...HEADER,
      kind: COMMAND_KIND.createGroup,
      requestId: REQUEST_ID,
      name: '',
      members: [BO],
      settings: { ...OPEN_GROUP, historyAll: false },
      isSealed: true,
    },
    buildRow(2, 'commit', 1),
    buildRow(3, 'app', 2),
    { ...HEADER, kind: COMMAND_KIND.addMembers, users: [CEM], role: 0 },
    buildRow(5, 'commit', 4),
    buildRow(6, 'app', 5),
    buildRow(7, 'app', 5),
  );
  const list = async (user: Uint8Array, range: object): Promise<string[]> => {
    const request = { conversationId: encodeId('cnv', GROUP), ...range };
    const { messages } = await queryStore(node, user, LIST, request);
    return messages.flatMap(({ content }) =>
      content?.sealed ? [Buffer.from(content.sealed.ciphertext).toString()] : [],
    );
  };
  return {
    node,
    submit,
    list,
    async restart(): Promise<void> {
      await node.waitForFlush();
      await node.restart();
      gateway = node.connectGateway();
    },
    /** Returns the encrypted rows that the user gets by asking for each sequence. */
    async fetchEach(user: Uint8Array): Promise<string[]> {
      const found: string[] = [];
      for (let sequence = 0; sequence <= 9; sequence++)
        try {
          found.push(...(await list(user, { sequence })));
        } catch (error) {
          if (toParleyError(error).reason !== 'MESSAGE_UNKNOWN') throw error;
        }
      return found;
    },
  };
}

describe('the commits of an encrypted conversation', () => {
  it('stay readable by sequence after the history is cleared, and nothing else does', async () => {
    const group = await createGroup();
    await group.submit({ ...HEADER, kind: COMMAND_KIND.setMyState, caller: BO, clearedThrough: 6 });
    assert.deepEqual(await group.fetchEach(BO), ['commit 2', 'commit 5', 'app 7']);
    assert.deepEqual(await group.list(BO, { after: 0 }), ['app 7']);
  });

  it('cannot be hidden or deleted', async () => {
    const group = await createGroup();
    for (const sequence of [5, 6])
      await group.submit({ ...HEADER, kind: COMMAND_KIND.hideMessage, caller: BO, sequence });
    for (const target of [2, 3])
      await group.submit(
        buildSendCommand({
          to: GROUP,
          from: ANA,
          clientMessageId: testId(target, 8),
          bodyKind: BODY_KIND.delete,
          target,
        }),
      );
    for (const from of [5, 7])
      await group.submit({
        ...{ ...HEADER, kind: COMMAND_KIND.trim, caller: NO_ID },
        ...{ deletes: true, from, through: from, dueMs: 0 },
      });
    assert.deepEqual(await group.fetchEach(BO), ['commit 2', 'commit 5']);
  });

  for (const isStored of [false, true])
    it(`outlast retention ${isStored ? 'on disk' : 'in memory'}, while the messages are erased`, async () => {
      const group = await createGroup();
      if (isStored) await group.restart();
      await group.submit(
        ...[ANA, BO, CEM].map((user) => buildMarkCommand(GROUP, user, { read: 7 })),
        {
          ...{ ...HEADER, kind: COMMAND_KIND.trim, caller: NO_ID },
          ...{ deletes: false, from: 1, through: 6, dueMs: 0 },
        },
      );
      assert.deepEqual(await group.fetchEach(BO), ['commit 2', 'commit 5', 'app 7']);
      await group.restart();
      assert.deepEqual(await group.fetchEach(BO), ['commit 2', 'commit 5', 'app 7']);
      assert.deepEqual(await group.fetchEach(CEM), ['commit 5', 'app 7']);
      const stored = Buffer.concat([...group.node.medium.getContents().values()]);
      assert.deepEqual(
        ['app 3', 'app 6', 'app 7'].filter((text) => stored.includes(text)),
        ['app 7'],
      );
    });

  it('are withheld from before a member joined, and from a former member', async () => {
    const group = await createGroup();
    assert.deepEqual(await group.fetchEach(CEM), ['commit 5', 'app 6', 'app 7']);
    await group.submit(removeMember(GROUP, CEM));
    await assert.rejects(group.list(CEM, { sequence: 5 }), { reason: 'NOT_A_MEMBER' });
    await assert.rejects(group.list(testId(99), { sequence: 5 }), {
      reason: 'CONVERSATION_UNKNOWN',
    });
  });
});
