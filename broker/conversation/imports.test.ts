/** Tests for imported history in the state machine. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  OPEN_GROUP,
  buildSendCommand,
  getSequence,
  Shard,
  type SendOptions,
} from './test-kit.ts';

const DAY_MS = 24 * 3_600_000;
const THEN_MS = 1_400_000_000_000;
const [ANA, BOB, CLEO, DAN] = [testId(1), testId(2), testId(3), testId(4)];
const REQUEST = testId(1, 6);
const GROUP = groupConversationRaw(ANA, REQUEST);

function createShard(): Shard {
  const shard = new Shard();
  shard.settings({});
  return shard;
}

function backdate(command: Uint8Array, timeMs: number): Uint8Array {
  setOriginTime(command, timeMs);
  return command;
}

/** ANA created the group and has since left. */
function importGroup(
  shard: Shard,
  members: readonly Uint8Array[] = [BOB, CLEO],
  historyAll = true,
): ApplyResult {
  return shard.apply(
    backdate(
      encodeCommand({
        kind: COMMAND_KIND.createGroup,
        timeMs: 0,
        key: GROUP,
        caller: ANA,
        requestId: REQUEST,
        name: 'old friends',
        members,
        settings: { ...OPEN_GROUP, sendAdminsOnly: true, historyAll },
      }),
      THEN_MS,
    ),
  );
}

function importJoin(shard: Shard, user: Uint8Array, role: number): ApplyResult {
  const header = { timeMs: 0, key: GROUP, caller: user };
  const command = encodeCommand({ kind: COMMAND_KIND.addMembers, ...header, users: [user], role });
  return shard.apply(backdate(command, THEN_MS));
}

let number = 0;
const importMessage = (
  shard: Shard,
  from: Uint8Array,
  timeMs: number,
  options: Partial<SendOptions> = {},
): ApplyResult =>
  shard.apply(
    backdate(
      buildSendCommand({ to: GROUP, from, clientMessageId: testId(++number, 9), ...options }),
      timeMs,
    ),
  );

describe('an imported conversation', () => {
  it('keeps its original timestamps, counts as read, and has a last message', () => {
    const shard = createShard();
    importGroup(shard);
    const sent = importMessage(shard, BOB, THEN_MS + DAY_MS);
    assert.ok(sent.row !== undefined);
    assert.equal(new RowView(sent.row).timeMs, THEN_MS + DAY_MS);
    const view = shard.machine.view(GROUP);
    assert.deepEqual(
      [view?.createTimeMs, view?.lastTimeMs, view?.lastMessageSequence, view?.memberCount],
      [THEN_MS, THEN_MS + DAY_MS, 2, 2],
    );
    assert.equal(shard.getMyView(GROUP, CLEO).unreadCount, 0);
    shard.restart();
    const now = shard.send({ to: GROUP, from: BOB, clientMessageId: testId(1, 3) });
    assert.equal(now.answer.is === 'commit' && now.answer.timeMs, shard.nowMs);
    assert.equal(shard.getMyView(GROUP, CLEO).unreadCount, 1);
  });

  it('never has timestamps that go backwards or are ahead of the clock', () => {
    const shard = createShard();
    importGroup(shard);
    const times = [THEN_MS + DAY_MS, THEN_MS, 9_000_000_000_000].map((timeMs) => {
      const { answer } = importMessage(shard, BOB, timeMs);
      return answer.is === 'commit' ? answer.timeMs : 0;
    });
    assert.deepEqual(times, [THEN_MS + DAY_MS, THEN_MS + DAY_MS, shard.nowMs]);
  });

  it('can contain messages from non-members without making them members', () => {
    const shard = createShard();
    importGroup(shard);
    assert.equal(getSequence(importMessage(shard, DAN, THEN_MS)), 2);
    assert.equal(shard.machine.view(GROUP)?.getMembership(DAN), undefined);
    assertRejected(
      shard.send({ to: GROUP, from: DAN, clientMessageId: testId(2, 3) }),
      'CONVERSATION_UNKNOWN',
    );
    assert.equal(getSequence(importMessage(shard, DAN, THEN_MS)), 3);
    const edit = { target: 2, bodyKind: BODY_KIND.edit };
    shard.restart();
    assert.equal(getSequence(importMessage(shard, DAN, THEN_MS, edit)), 4);
    assertRejected(importMessage(shard, testId(5), THEN_MS, { target: 99 }), 'MESSAGE_UNKNOWN');
    assert.equal(shard.machine.view(GROUP)?.findSlot(testId(5)), -1);
  });

  it('recognizes a duplicate message after years of log time', () => {
    const shard = createShard();
    importGroup(shard);
    const clientMessageId = testId(77, 9);
    const first = importMessage(shard, BOB, THEN_MS, { clientMessageId });
    importMessage(shard, BOB, THEN_MS + 2000 * DAY_MS);
    assertReplayed(importMessage(shard, BOB, THEN_MS, { clientMessageId }), first);
  });

  it('accepts edits, reactions and pins from their original authors', () => {
    const shard = createShard();
    importGroup(shard);
    const target = getSequence(importMessage(shard, CLEO, THEN_MS));
    importMessage(shard, CLEO, THEN_MS, { target, bodyKind: BODY_KIND.edit });
    importMessage(shard, BOB, THEN_MS, { target, bodyKind: BODY_KIND.reaction, emoji: '👍' });
    importMessage(shard, CLEO, THEN_MS, { target, bodyKind: BODY_KIND.pin });
    const view = shard.machine.view(GROUP);
    assert.deepEqual([view?.head, view?.pins, view?.lastTimeMs], [5, [target], THEN_MS]);
  });

  it('adds new members on a second import, but not members who left', () => {
    const shard = createShard();
    importGroup(shard);
    importMessage(shard, DAN, THEN_MS);
    shard.remove(GROUP, CLEO, CLEO);
    const again = importGroup(shard, [BOB, CLEO, DAN]);
    assert.equal(again.members?.length, 1);
    const view = shard.machine.view(GROUP);
    assert.deepEqual([view?.getMembership(CLEO), view?.getMembership(DAN)], ['left', 'member']);
    assert.equal(shard.getMyView(GROUP, DAN).historyFrom, 1);
    const answer = importGroup(shard, [BOB, CLEO, DAN]).answer;
    assert.equal(answer.is === 'commit' && answer.replayed, true);
  });

  it('hides earlier messages from a member who joined later, including the owner', () => {
    const shard = createShard();
    importGroup(shard, []);
    importJoin(shard, CLEO, ROLE.guest);
    const secret = getSequence(importMessage(shard, CLEO, THEN_MS));
    importJoin(shard, BOB, ROLE.owner);
    importMessage(shard, BOB, THEN_MS);
    importJoin(shard, BOB, ROLE.owner);
    shard.restart();
    const [bob, cleo] = [shard.getMyView(GROUP, BOB), shard.getMyView(GROUP, CLEO)];
    assert.deepEqual([bob.role, bob.historyFrom], [ROLE.owner, secret + 1]);
    assert.deepEqual([cleo.role, cleo.historyFrom], [ROLE.guest, secret - 1]);
    shard.remove(GROUP, BOB, CLEO);
    importJoin(shard, CLEO, ROLE.guest);
    assert.equal(shard.machine.view(GROUP)?.getMembership(CLEO), 'left');
  });

  it('applies from_join to members that a second import adds', () => {
    const shard = createShard();
    importGroup(shard, [BOB], false);
    const secret = getSequence(importMessage(shard, BOB, THEN_MS));
    importGroup(shard, [BOB, DAN], false);
    assert.equal(shard.getMyView(GROUP, DAN).historyFrom, secret + 1);
  });

  it('keeps the reaction of a former member who never wrote, without a membership', () => {
    const shard = createShard();
    importGroup(shard);
    const target = getSequence(importMessage(shard, CLEO, THEN_MS));
    const reaction = { target, bodyKind: BODY_KIND.reaction, emoji: '👍' };
    assertRejected(
      importMessage(shard, DAN, THEN_MS, { ...reaction, target: 1 }),
      'MESSAGE_UNKNOWN',
    );
    assert.equal(shard.machine.view(GROUP)?.findSlot(DAN), -1);
    shard.restart();
    assert.equal(getSequence(importMessage(shard, DAN, THEN_MS, reaction)), target + 1);
    assert.equal(shard.machine.view(GROUP)?.getMembership(DAN), undefined);
  });

  it('rejects that reaction in a log from below its feature level', () => {
    const shard = new Shard();
    shard.settings({ featureLevel: FEATURE_LEVEL.kept });
    importGroup(shard);
    const target = getSequence(importMessage(shard, CLEO, THEN_MS));
    const reaction = { target, bodyKind: BODY_KIND.reaction, emoji: '👍' };
    assertRejected(importMessage(shard, DAN, THEN_MS, reaction), 'CONVERSATION_UNKNOWN');
  });

  it('can be a direct conversation in which one user now blocks the other', () => {
    const direct = new DirectFixture(createShard());
    direct.shard.block(direct.a, direct.b, true);
    const options = {
      to: direct.id,
      from: direct.b,
      peer: direct.a,
      clientMessageId: testId(1, 9),
    };
    assertRejected(direct.shard.send(options), 'BLOCKED');
    assert.equal(getSequence(direct.shard.apply(backdate(buildSendCommand(options), THEN_MS))), 1);
  });
});
