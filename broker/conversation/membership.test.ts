import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  OPEN_GROUP,
  getSequence,
  Shard,
} from './test-kit.ts';

const OWNER: Uint8Array = testId(1);
const ONE: Uint8Array = testId(2);
const TWO: Uint8Array = testId(3);
const STRANGER: Uint8Array = testId(50);

describe('a group', () => {
  it('starts with a server-generated row and its creator as owner (R005, R010)', () => {
    const shard = new Shard();
    const { id, applied } = shard.createGroup(OWNER, [ONE, TWO, ONE, OWNER]);
    assert.equal(getSequence(applied), 1);
    assert.ok(applied.row !== undefined);
    const row = new RowView(applied.row);
    assert.equal(row.bodyKind, BODY_KIND.created);
    assert.ok(row.has(ROW_FLAG.server));
    assert.ok(!row.has(ROW_FLAG.countable));
    assert.deepEqual(row.sender, OWNER);
    assert.deepEqual(
      applied.members?.map((change) => change.user),
      [OWNER, ONE, TWO],
    );
    const view = shard.machine.view(id);
    assert.equal(view?.name, 'a group');
    assert.equal(view?.memberCount, 3);
    assert.equal(view?.member(OWNER, OWNER)?.role, ROLE.owner);
    assert.equal(view?.member(ONE, OWNER)?.role, ROLE.member);
    assert.deepEqual(view?.member(ONE, OWNER)?.invitedBy, OWNER);
    assert.deepEqual(view?.creator, OWNER);
  });

  it('is created only once for a repeated request, which always returns its current state (case 2)', () => {
    const shard = new Shard();
    const first = shard.createGroup(OWNER, [ONE]);
    shard.add(first.id, OWNER, [TWO]);
    const again = shard.createGroup(OWNER, [STRANGER]);
    assert.deepEqual(again.id, first.id);
    assertReplayed(again.applied, first.applied);
    assert.equal(shard.machine.view(first.id)?.getMembership(STRANGER), undefined);
  });

  it('is created only under the id derived from its creator and request', () => {
    const shard = new Shard();
    const key = groupConversationRaw(ONE, testId(1, 6));
    const kind = COMMAND_KIND.createGroup;
    const command = { kind, timeMs: 0, key, caller: OWNER, requestId: testId(1, 6), name: 'mine' };
    const applied = shard.apply(encodeCommand({ ...command, members: [], settings: OPEN_GROUP }));
    assertRejected(applied, 'BAD_ID');
  });

  it('accepts exactly as many members as the shard’s settings allow (R009, R011, case 48)', () => {
    const shard = new Shard();
    shard.settings({ membersMax: 500 });
    const users = Array.from({ length: 498 }, (_, i) => testId(i + 100));
    const { id } = shard.createGroup(OWNER, users);
    const last = shard.add(id, OWNER, [ONE]);
    assert.equal(last.members?.length, 1);
    assertRejected(shard.add(id, OWNER, [TWO]), 'GROUP_FULL', { membersMax: 500 });
    assertRejected(shard.createGroup(ONE, [TWO, ...users, OWNER], {}, 2).applied, 'GROUP_FULL');
    shard.remove(id, ONE, ONE);
    assert.equal(getSequence(shard.add(id, OWNER, [TWO])), 4);
    assert.equal(shard.machine.view(id)?.memberCount, 500);
  });

  it('is limited to 350 members if it is encrypted, regardless of the settings', () => {
    const shard = new Shard();
    shard.settings({ membersMax: 500 });
    const users = Array.from({ length: 348 }, (_, i) => testId(i + 100));
    const { id } = shard.createGroup(OWNER, users, { isSealed: true });
    assert.equal(shard.add(id, OWNER, [ONE]).members?.length, 1);
    assertRejected(shard.add(id, OWNER, [TWO]), 'GROUP_FULL', { membersMax: 350 });
    const many = [TWO, ...users, OWNER];
    assertRejected(shard.createGroup(ONE, many, { isSealed: true }, 2).applied, 'GROUP_FULL');
    assert.equal(shard.machine.view(id)?.membersMax, 350);
  });

  it('keeps 500 members in join order across a restart', () => {
    const shard = new Shard();
    const users = Array.from({ length: 300 }, (_, i) => testId(i + 100));
    const { id } = shard.createGroup(OWNER, users);
    shard.restart();
    shard.load(id);
    const seen: Uint8Array[] = [];
    shard.machine.view(id)?.forEachMember((user) => {
      seen.push(user.slice());
      return undefined;
    });
    assert.deepEqual(seen, [OWNER, ...users]);
    assert.equal(shard.machine.view(id)?.getMembership(testId(399)), 'member');
    assert.equal(shard.machine.view(id)?.getMembership(STRANGER), undefined);
  });

  it('stops iterating over members when the callback asks it to', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE, TWO]);
    let visited = 0;
    shard.machine.view(id)?.forEachMember(() => ++visited < 2);
    assert.equal(visited, 2);
  });
});

describe('adding members', () => {
  it('skips existing members, and succeeds without a row if all are already members', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    const applied = shard.add(id, OWNER, [ONE, TWO, TWO]);
    assert.deepEqual(applied.members, [{ user: TWO, joined: true, sequence: 2 }]);
    const again = shard.add(id, OWNER, [ONE, TWO]);
    assert.equal(getSequence(again), 2);
    assert.equal(again.row, undefined);
    assert.equal(again.members, undefined);
  });

  it('is allowed for owners and admins, for members if the settings permit, and never for guests', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    assertRejected(shard.add(id, ONE, [TWO]), 'ROLE_REQUIRED');
    shard.update(id, OWNER, { settings: { ...OPEN_GROUP, addMembersToo: true } });
    getSequence(shard.add(id, ONE, [TWO]));
    assertRejected(shard.add(id, ONE, [testId(9)], ROLE.guest), 'ROLE_REQUIRED');
    shard.setRole(id, OWNER, ONE, ROLE.guest);
    assertRejected(shard.add(id, ONE, [testId(9)]), 'ROLE_REQUIRED');
    shard.setRole(id, OWNER, ONE, ROLE.admin);
    getSequence(shard.add(id, ONE, [testId(9)], ROLE.guest));
    assertRejected(shard.add(id, ONE, [testId(10)], ROLE.admin), 'ROLE_REQUIRED');
    getSequence(shard.add(id, OWNER, [testId(10)], ROLE.admin));
    assertRejected(shard.add(id, OWNER, [testId(11)], 77), 'BAD_FIELD');
  });

  it('shows history from the join row, or all history if the settings permit (case 41)', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, []);
    for (let clientSeq = 1; clientSeq <= 5; clientSeq++)
      shard.send({ to: id, from: OWNER, outbox: testId(1, 7), clientSeq, after: clientSeq - 1 });
    const joined = getSequence(shard.add(id, OWNER, [ONE]));
    assert.equal(joined, 7);
    assert.equal(shard.getMyView(id, ONE).historyFrom, 7);
    shard.update(id, OWNER, { settings: { ...OPEN_GROUP, historyAll: true } });
    shard.add(id, OWNER, [TWO]);
    assert.equal(shard.getMyView(id, TWO).historyFrom, 1);
  });

  it('is rejected in a direct conversation', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    const { shard, id, a } = direct;
    assertRejected(shard.add(id, a, [ONE, TWO]), 'ROLE_REQUIRED');
    assertRejected(shard.remove(id, a, a), 'ROLE_REQUIRED');
    assertRejected(shard.setRole(id, a, a, ROLE.owner), 'ROLE_REQUIRED');
    assertRejected(shard.update(id, a, { name: 'mine' }), 'ROLE_REQUIRED');
    assertRejected(shard.close(id, a), 'ROLE_REQUIRED');
  });
});

describe('leaving', () => {
  it('ends the interval at its row, after which the member can neither see new rows nor act (R008, case 49)', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    const applied = shard.remove(id, OWNER, ONE);
    assert.deepEqual(applied.members, [{ user: ONE, joined: false, sequence: 2 }]);
    const view = shard.machine.view(id);
    assert.equal(view?.getMembership(ONE), 'left');
    assert.equal(view?.me(ONE), undefined);
    assert.equal(view?.member(ONE, OWNER), undefined);
    const message = { to: id, from: ONE, outbox: testId(1, 7), clientSeq: 1 };
    assertRejected(shard.send(message), 'NOT_A_MEMBER');
    assertRejected(shard.add(id, ONE, [TWO]), 'NOT_A_MEMBER');
    assertRejected(shard.update(id, ONE, { name: 'x' }), 'NOT_A_MEMBER');
    assertRejected(shard.setMyState(id, ONE, { archived: true }), 'NOT_A_MEMBER');
    assertRejected(shard.add(id, STRANGER, [TWO]), 'CONVERSATION_UNKNOWN');
  });

  it('succeeds without a new row when repeated', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    shard.remove(id, ONE, ONE);
    assert.equal(shard.remove(id, ONE, ONE).row, undefined);
    assert.equal(getSequence(shard.remove(id, OWNER, ONE)), 2);
    assert.equal(getSequence(shard.remove(id, OWNER, STRANGER)), 2);
    assertRejected(shard.remove(id, STRANGER, STRANGER), 'CONVERSATION_UNKNOWN');
  });

  it('followed by rejoining opens a new interval, with markers and history starting at the join row', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    shard.setMyState(id, ONE, { archived: true });
    shard.remove(id, ONE, ONE);
    const sequence = getSequence(shard.add(id, OWNER, [ONE], ROLE.guest));
    const me = shard.getMyView(id, ONE);
    assert.equal(me.historyFrom, sequence);
    assert.equal(me.readThrough, sequence);
    assert.equal(me.deliveredThrough, sequence);
    assert.equal(me.role, ROLE.guest);
    assert.equal(me.archived, true);
    assert.equal(shard.machine.view(id)?.member(ONE, OWNER)?.joinSequence, sequence);
  });

  it('returns the original leave row when repeated, no matter how many rows follow', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE, TWO]);
    const answers = [ONE, TWO].map((user) => shard.remove(id, user, user).answer);
    for (const name of ['a', 'b', 'c']) {
      shard.update(id, OWNER, { name });
      for (const [i, user] of [ONE, TWO].entries())
        assert.deepEqual(shard.remove(id, user, user).answer, {
          is: 'commit',
          sequence: answers[i]?.is === 'commit' ? answers[i].sequence : 0,
          timeMs: 0,
          replayed: true,
        });
    }
  });

  it('is rejected for the last owner while other members remain, but allowed for the last member', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    assertRejected(shard.remove(id, OWNER, OWNER), 'LAST_OWNER');
    shard.setRole(id, OWNER, ONE, ROLE.owner);
    getSequence(shard.remove(id, OWNER, OWNER));
    getSequence(shard.remove(id, ONE, ONE));
    assert.equal(shard.machine.view(id)?.memberCount, 0);
  });

  it('can be forced by owners, and by admins for members and guests', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE, TWO, testId(4)]);
    assertRejected(shard.remove(id, ONE, TWO), 'ROLE_REQUIRED');
    shard.setRole(id, OWNER, ONE, ROLE.admin);
    shard.setRole(id, OWNER, TWO, ROLE.admin);
    assertRejected(shard.remove(id, ONE, TWO), 'ROLE_REQUIRED');
    assertRejected(shard.remove(id, ONE, OWNER), 'ROLE_REQUIRED');
    getSequence(shard.remove(id, ONE, testId(4)));
    getSequence(shard.remove(id, OWNER, TWO));
  });
});

describe('roles', () => {
  it('can be set only by owners, and only for current members (R010)', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE, TWO]);
    const applied = shard.setRole(id, OWNER, ONE, ROLE.admin);
    assert.equal(applied.resourceChanged, true);
    assert.equal(shard.getMyView(id, ONE).role, ROLE.admin);
    assertRejected(shard.setRole(id, ONE, TWO, ROLE.admin), 'ROLE_REQUIRED');
    assertRejected(shard.setRole(id, OWNER, STRANGER, ROLE.admin), 'USER_UNKNOWN');
    assertRejected(shard.setRole(id, OWNER, ONE, 9), 'BAD_FIELD');
    assert.equal(shard.setRole(id, OWNER, ONE, ROLE.admin).row, undefined);
  });

  it('keep at least one owner while other members remain', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    assertRejected(shard.setRole(id, OWNER, OWNER, ROLE.member), 'LAST_OWNER');
    shard.setRole(id, OWNER, ONE, ROLE.owner);
    getSequence(shard.setRole(id, OWNER, OWNER, ROLE.member));
    assertRejected(shard.setRole(id, ONE, ONE, ROLE.admin), 'LAST_OWNER');
  });
});

describe('group settings', () => {
  it('change with a current etag and conflict with a stale one (case 56)', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    const version = shard.machine.view(id)?.version ?? 0;
    const applied = shard.update(id, OWNER, { name: 'new name', ifVersion: version });
    assert.equal(applied.resourceChanged, true);
    assert.ok(applied.row !== undefined);
    assert.equal(new RowView(applied.row).bodyKind, BODY_KIND.update);
    assert.equal(shard.machine.view(id)?.name, 'new name');
    assertRejected(shard.update(id, OWNER, { name: 'x', ifVersion: version }), 'VERSION_CONFLICT', {
      version: version + 1,
    });
    assert.equal(shard.update(id, OWNER, { name: 'new name' }).row, undefined);
    assertRejected(shard.update(id, ONE, { name: 'x' }), 'ROLE_REQUIRED');
    assertRejected(shard.update(id, OWNER, { name: 'x'.repeat(401) }), 'BAD_TEXT');
    assertRejected(shard.update(id, OWNER, { pictureMediaId: 'x'.repeat(65) }), 'BAD_ID');
  });

  it('also apply the etag check to membership changes and to closing the group (case 56)', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    const read = shard.machine.view(id)?.version ?? 0;
    shard.update(id, OWNER, { name: 'new name' });
    const change = (caller: Uint8Array, what: (typeof changes)[number], ifVersion: number) =>
      shard.apply(encodeCommand({ timeMs: 0, key: id, caller, ...what, ifVersion }));
    const changes = [
      { kind: COMMAND_KIND.addMembers, users: [TWO], role: ROLE.member },
      { kind: COMMAND_KIND.setRole, user: ONE, role: ROLE.admin },
      { kind: COMMAND_KIND.removeMember, user: ONE },
      { kind: COMMAND_KIND.closeConversation },
    ];
    const { head } = shard.machine.view(id) ?? {};
    for (const what of changes) {
      assertRejected(change(OWNER, what, read), 'VERSION_CONFLICT', { version: read + 1 });
      // A caller without permission gets an access error that does not reveal the version.
      assertRejected(change(STRANGER, what, read), 'CONVERSATION_UNKNOWN');
    }
    assert.equal(shard.machine.view(id)?.head, head);
    for (const what of changes) assert.ok(change(OWNER, what, read + 1).row !== undefined);
  });

  it('keep a name and image of any length when members and mentions change around them', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    shard.send({ to: id, from: OWNER, outbox: testId(1, 7), clientSeq: 1, mentions: [ONE] });
    shard.update(id, OWNER, { name: 'ä'.repeat(100), pictureMediaId: 'med_x' });
    shard.add(id, OWNER, [TWO]);
    shard.update(id, OWNER, { name: '', pictureMediaId: `med_${'y'.repeat(26)}` });
    shard.restart();
    shard.load(id);
    const view = shard.machine.view(id);
    assert.equal(view?.name, '');
    assert.equal(view?.pictureMediaId, `med_${'y'.repeat(26)}`);
    assert.equal(shard.getMyView(id, ONE).mentionCount, 1);
    assert.equal(shard.getMyView(id, TWO).role, ROLE.member);
  });

  it('restrict sending to owners and admins', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE], { sendAdminsOnly: true });
    const message = { to: id, outbox: testId(1, 7), clientSeq: 1 };
    assertRejected(shard.send({ ...message, from: ONE }), 'ROLE_REQUIRED');
    getSequence(shard.send({ ...message, from: OWNER }));
  });

  it('throttle members in slow mode and tell them when to retry', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE], { slowModeMs: 10_000 });
    const send = (from: Uint8Array, clientSeq: number) =>
      shard.send({ to: id, from, outbox: testId(1, 7), clientSeq, after: clientSeq - 1 });
    send(ONE, 1);
    shard.nowMs += 4_000;
    assertRejected(send(ONE, 2), 'SLOW_MODE', { retryAfterMs: 5_999 });
    send(OWNER, 1);
    getSequence(send(OWNER, 2));
    shard.nowMs += 6_000;
    getSequence(send(ONE, 2));
  });

  it('throttle members by real time, even while timestamps wait for a corrected clock to catch up', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE], { slowModeMs: 10_000 });
    const send = (clientSeq: number) =>
      shard.send({ to: id, from: ONE, outbox: testId(1, 7), clientSeq, after: clientSeq - 1 });
    getSequence(send(1));
    // Timestamps are frozen two hours ahead while the clock advances.
    shard.aheadMs = 7_200_000;
    getSequence(send(2));
    shard.aheadMs -= 4_000;
    assertRejected(send(3), 'SLOW_MODE', { retryAfterMs: 5_999 });
    shard.aheadMs -= 6_000;
    getSequence(send(3));
    // Timestamps move back to match the clock.
    shard.nowMs -= shard.aheadMs;
    shard.aheadMs = 0;
    assertRejected(send(4), 'SLOW_MODE');
    shard.nowMs += 10_000;
    getSequence(send(4));
  });
});

describe('closing', () => {
  it('is allowed only for owners, and afterwards permits only deleting and leaving', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ONE]);
    const outbox = testId(1, 7);
    shard.send({ to: id, from: ONE, outbox, clientSeq: 1 });
    assertRejected(shard.close(id, ONE), 'ROLE_REQUIRED');
    assert.equal(shard.close(id, OWNER).resourceChanged, true);
    assert.equal(shard.close(id, OWNER).row, undefined);
    assert.equal(shard.machine.view(id)?.closed, true);
    const next = { to: id, from: ONE, outbox, clientSeq: 2, after: 1 };
    assertRejected(shard.send(next), 'CONVERSATION_CLOSED');
    assertRejected(shard.add(id, OWNER, [TWO]), 'CONVERSATION_CLOSED');
    assertRejected(shard.update(id, OWNER, { name: 'x' }), 'CONVERSATION_CLOSED');
    assertRejected(shard.setRole(id, OWNER, ONE, ROLE.admin), 'CONVERSATION_CLOSED');
    getSequence(shard.send({ ...next, bodyKind: BODY_KIND.delete, target: 2 }));
    getSequence(shard.remove(id, ONE, ONE));
  });
});

describe('a block', () => {
  it('rejects everything but deletes in both directions until it is lifted, and is not visible to anyone', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    direct.send(a);
    const applied = shard.block(b, a, true);
    assert.equal(applied.row, undefined);
    assert.equal(applied.registers, undefined);
    assertRejected(direct.send(a), 'BLOCKED');
    assertRejected(direct.send(b), 'BLOCKED');
    assertRejected(direct.send(a, { bodyKind: BODY_KIND.edit, target: 1 }), 'BLOCKED');
    getSequence(direct.send(a, { bodyKind: BODY_KIND.delete, target: 1 }));
    shard.block(a, b, true);
    shard.block(b, a, false);
    assertRejected(direct.send(b), 'BLOCKED');
    shard.block(a, b, false);
    assert.equal(getSequence(direct.send(b)), 3);
    assert.equal(shard.machine.view(id)?.head, 3);
  });

  it('creates no visible conversation before the first message, and survives a restart', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    shard.block(b, a, true);
    assert.equal(shard.machine.view(id), undefined);
    shard.restart();
    assertRejected(direct.send(a), 'BLOCKED');
    assertRejected(shard.mark(id, b, { read: 1 }), 'CONVERSATION_UNKNOWN');
    shard.block(b, a, false);
    assert.equal(getSequence(direct.send(a)), 1);
    assert.equal(shard.getMyView(id, b).unreadCount, 1);
  });

  it('hides each user’s delivery and read markers from the other until it is lifted', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    shard.settings({});
    for (let i = 0; i < 3; i++) direct.send(a);
    shard.mark(id, b, { read: 1 });
    const seen = (): unknown[] => {
      const view = shard.machine.view(id);
      const marks = view?.member(b, a);
      const counts = view?.computeReceipts({ from: 2, through: 2 }).counts(2, a, a);
      return [marks?.deliveredThrough, marks?.readThrough, counts?.delivered, counts?.read];
    };
    shard.block(b, a, true);
    const { lastIndex } = shard.machine.view(id) ?? {};
    assert.deepEqual(shard.mark(id, b, { read: 3 }).registers, [{ user: b, what: 'hiddenMarks' }]);
    assert.deepEqual(seen(), [1, 1, 0, 0]);
    assert.equal(shard.machine.view(id)?.lastIndex, lastIndex);
    assert.equal(shard.getMyView(id, b).unreadCount, 0);
    shard.restart();
    shard.block(a, b, true);
    assert.equal(shard.block(b, a, false).registers, undefined);
    assert.deepEqual(seen(), [1, 1, 0, 0]);
    assert.deepEqual(shard.block(a, b, false).registers, [{ user: b, what: 'marks' }]);
    assert.deepEqual(seen(), [3, 3, 1, 1]);
  });

  it('does not hide markers in a log from below its level', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    shard.settings({ featureLevel: FEATURE_LEVEL.rows });
    direct.send(a);
    shard.block(b, a, true);
    assertRejected(direct.send(a), 'BLOCKED');
    shard.mark(id, b, { read: 1 });
    assert.equal(shard.machine.view(id)?.member(b, a)?.readThrough, 1);
  });

  it('applies only to the caller’s own direct conversation with another user', () => {
    const { shard, id, a } = new DirectFixture();
    const kind = COMMAND_KIND.setBlock;
    const command = { kind, timeMs: 0, key: id, caller: a, blocked: true };
    assertRejected(shard.apply(encodeCommand({ ...command, peer: STRANGER })), 'BAD_ID');
    assertRejected(shard.apply(encodeCommand({ ...command, peer: a })), 'BAD_FIELD');
  });
});

describe('per-member settings', () => {
  it('are last-write-wins registers that keep absent keys and are not sent to other users', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    direct.send(a);
    const applied = shard.setMyState(id, b, { notify: 2, muteUntilMs: 2 ** 53 - 1, pinned: true });
    assert.deepEqual(applied.registers, [{ user: b, what: 'settings' }]);
    assert.equal(applied.row, undefined);
    shard.setMyState(id, b, {
      pinned: false,
      archived: true,
      markedUnread: true,
      clearedThrough: 9,
    });
    const me = shard.getMyView(id, b);
    assert.equal(me.notify, 2);
    assert.equal(me.muteUntilMs, 2 ** 48 - 1);
    assert.deepEqual([me.pinned, me.archived, me.markedUnread], [false, true, true]);
    assert.equal(me.clearedThrough, 1);
    assert.equal(shard.getMyView(id, a).archived, false);
    assert.equal(shard.machine.view(id)?.getUserChangeIndex(b), shard.index);
    shard.mark(id, b, { read: 1 });
    assert.equal(shard.getMyView(id, b).markedUnread, false);
  });
});
