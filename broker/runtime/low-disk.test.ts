import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY } from '../../core/bytes.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { testId, buildMarkCommand } from '../conversation/test-kit.ts';
import { isAllowedOnLowDisk } from './commands/store-budget.ts';
import {
  ANA,
  BO,
  CEM,
  DIRECT,
  createGroup,
  buildMessage,
  removeMember,
} from './testing/test-commands.ts';
import type { TestGateway } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

const GROUP_REQUEST = testId(1, 6);
const GROUP = groupConversationRaw(ANA, GROUP_REQUEST);

const deleted = { bodyKind: BODY_KIND.delete, target: 1, text: '' } as const;
const edited = { bodyKind: BODY_KIND.edit, target: 1, text: 'again' } as const;
const byAna = { timeMs: 0, key: GROUP, caller: ANA };

function encodeAddMember(user: Uint8Array): Uint8Array {
  return encodeCommand({ ...byAna, kind: COMMAND_KIND.addMembers, users: [user], role: 1 });
}

function encodeRename(): Uint8Array {
  return encodeCommand({
    ...byAna,
    kind: COMMAND_KIND.updateConversation,
    name: 'the crew',
    ifVersion: 0,
  });
}

function encodeArchive(): Uint8Array {
  return encodeCommand({ ...byAna, kind: COMMAND_KIND.setMyState, archived: true });
}

function encodeRevoke(): Uint8Array {
  const kind = COMMAND_KIND.accountSessionRevoked;
  return encodeCommand({ kind, timeMs: 0, key: ANA, caller: NO_ID, session: testId(5) });
}

async function submitCommand(
  node: TestNode,
  gateway: TestGateway,
  command: Uint8Array,
): Promise<string> {
  const request = gateway.command(command);
  await node.time.settle();
  const answer = gateway.findResponse(request);
  assert.ok(answer !== undefined, 'answered');
  return answer.kind === RECORD.error ? gateway.expectRejection(request).reason : 'taken';
}

describe('a nearly full disk', () => {
  it('accepts deletes, markers, removals, settings and account commands, but defers new content and members', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    for (const command of [buildMessage(1), createGroup(GROUP_REQUEST, [BO, CEM])])
      assert.equal(await submitCommand(node, gateway, command), 'taken');
    node.store.loop.onSpaceChanged(true);
    for (const command of [
      buildMessage(2),
      buildMessage(2, edited),
      createGroup(testId(2, 6), [BO]),
      encodeAddMember(testId(4)),
      encodeRename(),
    ])
      assert.equal(await submitCommand(node, gateway, command), 'OVERLOADED');
    const small = [
      buildMessage(2, deleted),
      buildMarkCommand(DIRECT, BO, { read: 1 }),
      removeMember(GROUP, CEM),
      encodeArchive(),
    ];
    for (const command of [...small, encodeRevoke()])
      assert.equal(await submitCommand(node, gateway, command), 'taken');
    assert.equal(node.store.budget.refused.lowDisk, 5);
    const low = node.store.metrics().find(({ name }) => name === 'parley_store_disk_low');
    assert.equal(low?.value, 1, 'what an alarm looks at');
    assert.equal(node.store.budget.bytes, 0, 'what was refused owes nothing');
  });

  it('rejects a send with a retry time, and accepts it once there is space', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    node.store.loop.onSpaceChanged(true);
    const refused = gateway.command(buildMessage(1));
    await node.time.settle();
    const error = gateway.expectRejection(refused);
    assert.match(error.message, /disk is nearly full/);
    assert.ok((error.retryAfterMs ?? 0) > 0);
    node.store.loop.onSpaceChanged(false);
    const taken = gateway.command(buildMessage(1));
    await node.time.settle();
    assert.equal(gateway.expectCommit(taken).sequence, 1);
  });

  it('keeps flushing, so an erased message is also erased on disk', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1, { text: 'the-secret-one' }));
    await node.waitForFlush();
    node.store.loop.onSpaceChanged(true);
    assert.equal(await submitCommand(node, gateway, buildMessage(2, deleted)), 'taken');
    await node.waitForFlush();
    const rows = { from: 1, through: 9, limit: 9, newest: false };
    const [first] = await node.until(node.store.reads.readRows(DIRECT, rows));
    assert.ok(first !== undefined && !Buffer.from(first.row).includes('the-secret-one'));
  });

  it('has a defined policy for every kind of command', () => {
    const waits = [
      buildMessage(1),
      buildMessage(1, edited),
      createGroup(GROUP_REQUEST, [BO]),
      encodeAddMember(BO),
      encodeRename(),
      encodeCommand({
        ...{ kind: COMMAND_KIND.openGroupDm, timeMs: 0, key: GROUP, caller: ANA, name: '' },
        ...{ users: [ANA, BO, CEM], isBlocked: false, hasKeys: false, alias: EMPTY },
      }),
    ];
    assert.deepEqual(waits.map(isAllowedOnLowDisk), [false, false, false, false, false, false]);
    const goes = [
      buildMessage(1, deleted),
      buildMarkCommand(DIRECT, BO, { read: 1 }),
      removeMember(GROUP, BO),
      encodeRevoke(),
    ];
    assert.deepEqual(goes.map(isAllowedOnLowDisk), [true, true, true, true]);
  });
});
