import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { assertRejected, getSequence, Shard, testId } from './test-kit.ts';

const [ANN, BOB, CID] = [testId(1), testId(2), testId(3)];
const TIMER = { properties: { messageTimerMs: 60_000 } };
const codec = getCodec(ContentSchema);

function createShard(): Shard {
  const shard = new Shard();
  shard.settings({ featureLevel: FEATURE_LEVEL.hardening });
  return shard;
}

function join(shard: Shard, key: Uint8Array, caller: Uint8Array, isAutomatic = false): ApplyResult {
  return shard.apply(
    encodeCommand({ kind: COMMAND_KIND.joinChannel, timeMs: 0, key, caller, isAutomatic }),
  );
}

/** Also checks that the body agrees with the row. */
function readLifetimeMs({ row, answer }: ApplyResult): number {
  assert.ok(row, JSON.stringify(answer));
  const { dueMs, timeMs, body } = new RowView(row);
  const { message, sealed } = codec.decode(body);
  const lifetimeMs = dueMs === 0 ? 0 : dueMs - timeMs;
  assert.equal((message ?? sealed)?.expireAfterMs, lifetimeMs);
  return lifetimeMs;
}

describe('the message timer', () => {
  it('limits the lifetime of messages of any length, unless theirs is shorter', () => {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, [BOB]);
    assertRejected(shard.update(id, BOB, TIMER), 'ROLE_REQUIRED');
    shard.update(id, ANN, TIMER);
    for (let i = 1; i < 300; i++) {
      const expireAfterS = [0, 5, 90][i % 3] ?? 0;
      const text = { body: 'x'.repeat(i < 200 ? i : 16_100 + i) };
      const body = codec.encode({ message: { text, expireAfterMs: expireAfterS * 1000 } });
      const send = { to: id, from: BOB, body, expireAfterS, clientMessageId: testId(i, 9) };
      assert.equal(readLifetimeMs(shard.send(send)), expireAfterS === 5 ? 5000 : 60_000);
      assert.equal(getSequence(shard.send(send)), i + 2);
    }
  });

  it('applies to encrypted messages but not to commits', () => {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, [BOB], { isSealed: true });
    assertRejected(shard.update(id, ANN, { properties: { channel: true } }), 'ENCRYPTION_MISMATCH');
    shard.update(id, ANN, TIMER);
    const send = (target: number, flags: number): ApplyResult =>
      shard.send({
        to: id,
        from: ANN,
        target,
        flags,
        bodyKind: BODY_KIND.sealed,
        body: codec.encode({ sealed: { version: 1 } }),
        clientMessageId: testId(target, 9),
      });
    assert.equal(readLifetimeMs(send(1, SEND_FLAG.mlsCommit)), 0);
    assert.equal(readLifetimeMs(send(3, SEND_FLAG.countable)), 60_000);
  });

  it('can be set by either user of a new direct conversation, unless it is blocked', () => {
    const shard = createShard();
    const id = directConversationRaw(ANN, BOB);
    shard.block(BOB, ANN, true);
    assertRejected(shard.update(id, ANN, { ...TIMER, peer: BOB }), 'BLOCKED');
    shard.block(BOB, ANN, false);
    assertRejected(shard.update(id, CID, { ...TIMER, peer: BOB }), 'CONVERSATION_UNKNOWN');
    assert.equal(shard.update(id, ANN, { ...TIMER, peer: BOB }).members?.length, 2);
    assertRejected(shard.update(id, BOB, { properties: { channel: true } }), 'ROLE_REQUIRED');
    assert.equal(getSequence(shard.update(id, BOB, { properties: { messageTimerMs: 0 } })), 2);
  });
});

describe('a channel', () => {
  function createChannel(): { shard: Shard; id: Uint8Array } {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, [BOB], { addMembersToo: true });
    shard.update(id, ANN, { properties: { channel: true } });
    return { shard, id };
  }

  it('is not created in a log from below its level', () => {
    const shard = new Shard();
    shard.settings({ featureLevel: FEATURE_LEVEL.kept });
    const { id } = shard.createGroup(ANN, [BOB]);
    assert.equal(shard.update(id, ANN, { properties: { channel: true } }).row, undefined);
    assert.equal(shard.machine.view(id)?.properties.channel, false);
    const direct = directConversationRaw(ANN, BOB);
    assertRejected(shard.update(direct, ANN, { ...TIMER, peer: BOB }), 'CONVERSATION_UNKNOWN');
  });

  it('keeps a removed user out until a member adds them', () => {
    const { shard, id } = createChannel();
    shard.remove(id, ANN, BOB);
    assertRejected(join(shard, id, BOB), 'NOT_A_MEMBER');
    shard.add(id, ANN, [BOB]);
    shard.remove(id, BOB, BOB);
    assert.equal(join(shard, id, BOB).members?.length, 1);
  });

  for (const archived of [false, true])
    it(`returns only to its former owner after everyone left (archived: ${archived})`, () => {
      const { shard, id } = createChannel();
      shard.update(id, ANN, { properties: { archived } });
      for (const user of [BOB, ANN]) getSequence(shard.remove(id, user, user));
      for (const user of [CID, BOB, ANN]) getSequence(join(shard, id, user));
      const roles = [CID, BOB, ANN].map((user) => shard.getMyView(id, user).role);
      assert.deepEqual(roles, [ROLE.member, ROLE.member, ROLE.owner]);
    });

  it('admits no guests through a member’s link', () => {
    const { shard, id } = createChannel();
    shard.invite(id, BOB);
    assertRejected(shard.accept(id, CID, { isGuest: true }), 'ROLE_REQUIRED');
    getSequence(shard.accept(id, CID));
  });

  it('stops members from admitting users when it becomes private', () => {
    const { shard, id } = createChannel();
    shard.invite(id, BOB);
    shard.update(id, ANN, { properties: { channel: false } });
    assertRejected(shard.accept(id, CID), 'INVITE_EXPIRED');
    assertRejected(shard.add(id, BOB, [CID]), 'ROLE_REQUIRED');
  });

  it('does not reveal earlier history to the guests of the former group', () => {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, []);
    shard.invite(id, ANN);
    const joined = getSequence(shard.accept(id, CID, { isGuest: true }));
    shard.update(id, ANN, { properties: { channel: true } });
    assert.equal(shard.getMyView(id, CID).historyFrom, joined);
  });

  it('reveals its history, keeps its properties as it grows, and adds a user automatically only once', () => {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, []);
    shard.add(id, ANN, [BOB]);
    const properties = { channel: true, topic: 'Grüße', messageTimerMs: 1000 };
    shard.update(id, ANN, { properties });
    for (let i = 3; i < 30; i++) getSequence(join(shard, id, testId(i), true));
    shard.remove(id, CID, CID);
    shard.restart();
    assert.equal(join(shard, id, CID, true).row, undefined);
    assert.equal(join(shard, id, CID).members?.length, 1);
    assertRejected(shard.update(id, ANN, { encrypt: true }), 'ENCRYPTION_MISMATCH');
    const view = shard.machine.view(id);
    assert.deepEqual(view?.properties, {
      ...properties,
      archived: false,
      isDefault: false,
      membersCanPin: false,
      membersCanSetTopic: false,
    });
    assert.equal(view.me(BOB)?.historyFrom, 1);
  });
});

describe('a group that was encrypted later', () => {
  it('lets account erasure clear its plaintext name', () => {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, []);
    shard.update(id, ANN, { name: 'Crew' });
    shard.update(id, ANN, { encrypt: true });
    assertRejected(shard.update(id, NO_ID, { name: 'Other' }), 'ENCRYPTION_MISMATCH');
    shard.update(id, NO_ID, { name: '', description: '' });
    assert.equal(shard.machine.view(id)?.name, '');
  });
});
