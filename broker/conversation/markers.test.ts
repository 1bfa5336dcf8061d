import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { BODY_KIND, type BodyKind } from '../../core/commands/row.ts';
import { DELETED_UNREAD_MAX } from './deleted-unread.ts';
import { MENTIONS_MAX } from './mentions.ts';
import {
  assertRejected,
  getReceiptCounts,
  DirectFixture,
  testId,
  buildMarkCommand,
  getSequence,
  Shard,
} from './test-kit.ts';

describe('a read or delivery marker', () => {
  it('only moves forward and is clamped to the head (R015, case 45)', () => {
    const { shard, id, a, b, direct } = createChat(3);
    assert.deepEqual(shard.mark(id, b, { delivered: 2 }).registers, [{ user: b, what: 'marks' }]);
    assert.equal(shard.mark(id, b, { delivered: 1 }).registers, undefined);
    assert.equal(shard.getMyView(id, b).deliveredThrough, 2);
    shard.mark(id, b, { delivered: 900 });
    assert.equal(shard.getMyView(id, b).deliveredThrough, 3);
    assert.equal(shard.getMyView(id, b).readThrough, 0);
    direct.send(a);
    assert.equal(shard.getMyView(id, b).deliveredThrough, 3);
  });

  it('implies delivery when it marks a read, and records the time', () => {
    const { shard, id, b } = createChat(3);
    shard.mark(id, b, { read: 2 });
    const member = shard.machine.view(id)?.member(b, b);
    assert.equal(member?.readThrough, 2);
    assert.equal(member?.deliveredThrough, 2);
    assert.equal(member?.readTimeMs, shard.nowMs);
    assert.equal(member?.deliveredTimeMs, shard.nowMs);
  });

  it('advances the last index for both users in a direct conversation, but only for the member in a group', () => {
    const { shard, id, b } = createChat(1);
    shard.mark(id, b, { read: 1 });
    assert.equal(shard.machine.view(id)?.lastIndex, shard.index);
    const group = shard.createGroup(testId(1), [testId(2)]).id;
    shard.send({ to: group, from: testId(1), outbox: testId(9, 7), clientSeq: 1 });
    const { index } = shard;
    shard.mark(group, testId(2), { read: 2 });
    const view = shard.machine.view(group);
    assert.equal(view?.lastIndex, index);
    assert.equal(view?.getUserChangeIndex(testId(2)), index + 1);
    assert.equal(view?.getUserChangeIndex(testId(1)), 0);
  });

  it('is rejected as unknown for a non-member, and with a distinct error for a former member', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(testId(1), [testId(2)]);
    shard.remove(id, testId(1), testId(2));
    assertRejected(shard.mark(id, testId(3), { read: 1 }), 'CONVERSATION_UNKNOWN');
    assertRejected(shard.mark(id, testId(2), { read: 1 }), 'NOT_A_MEMBER');
    assertRejected(shard.mark(testId(9, 3), testId(2), { read: 1 }), 'CONVERSATION_UNKNOWN');
  });

  it('is completed from rows if the state does not show how many are the user’s own', () => {
    const { shard, id, a, b, direct } = createChat(2);
    direct.send(a, { flags: SEND_FLAG.silent });
    direct.send(b);
    direct.send(a);
    direct.send(b);
    const command = buildMarkCommand(id, b, { read: 5 });
    assert.deepEqual(shard.machine.getMarkerScanRange(command), { from: 0, to: 5 });
    shard.mark(id, b, { read: 5 });
    assert.equal(shard.getMyView(id, b).unreadCount, 0);
    assert.equal(shard.getMyView(id, a).unreadCount, 2);
    direct.send(a);
    assert.equal(shard.getMyView(id, b).unreadCount, 1);
  });

  it('needs no rows if all rows since the previous marker are alike, or if it is at the head', () => {
    const { shard, id, b } = createChat(9);
    const needs = (read: number) =>
      shard.machine.getMarkerScanRange(buildMarkCommand(id, b, { read }));
    assert.deepEqual(needs(4), { from: 4, to: 4 });
    assert.deepEqual(needs(9), { from: 9, to: 9 });
    assert.equal(needs(0), undefined);
    shard.mark(id, b, { read: 4 });
    assert.equal(needs(4), undefined);
    assert.equal(shard.getMyView(id, b).unreadCount, 5);
  });

  it('counts only the rows that it saw if it was completed before in-flight rows', () => {
    const { shard, id, a, b, direct } = createChat(2);
    const entry = shard.propose(buildMarkCommand(id, b, { read: 2 }));
    direct.send(b);
    direct.send(a, { flags: SEND_FLAG.silent });
    direct.send(a);
    shard.commit(entry);
    assert.equal(shard.getMyView(id, b).readThrough, 2);
    assert.equal(shard.getMyView(id, b).unreadCount, 1);
  });

  it('is counted correctly when markers and rows are written while its rows are being read', () => {
    const { shard, id, a, b, direct } = createChat(2);
    direct.send(b);
    direct.send(a, { flags: SEND_FLAG.silent });
    direct.send(b);
    direct.send(a);
    const command = buildMarkCommand(id, b, { read: 5 });
    assert.deepEqual(shard.machine.getMarkerScanRange(command), { from: 0, to: 5 });
    const rows = shard.rows.get(id.join()) ?? [];
    const tally = shard.machine.startTally(command);
    tally?.add(rows.slice(0, 2));
    shard.mark(id, b, { read: 3 });
    direct.send(b);
    direct.send(a);
    tally?.add(rows.slice(2, 5));
    const entry = shard.machine.completeMarker(command, tally);
    shard.machine.pin(entry);
    shard.commit(entry);
    assert.equal(shard.getMyView(id, b).readThrough, 5);
    assert.equal(shard.getMyView(id, b).unreadCount, 2);
  });

  it('is rejected as retryable instead of being miscounted if it was not completed', () => {
    const { shard, id, a, b, direct } = createChat(1);
    direct.send(a, { flags: SEND_FLAG.silent });
    direct.send(a);
    const command = buildMarkCommand(id, b, { read: 2 });
    shard.machine.pin(command);
    assertRejected(shard.commit(command), 'OVERLOADED', { retryAfterMs: 1000 });
    assert.equal(shard.getMyView(id, b).readThrough, 0);
  });
});

describe('unread counts', () => {
  it('count other users’ messages above the read marker, identically on every device and after a restart (R019, case 43)', () => {
    const { shard, id, a, b, direct } = createChat(5);
    direct.send(b);
    assert.equal(shard.getMyView(id, b).unreadCount, 5);
    shard.mark(id, b, { read: 3 });
    assert.equal(shard.getMyView(id, b).unreadCount, 2);
    shard.restart();
    assert.equal(shard.getMyView(id, b).unreadCount, 2);
    assert.equal(shard.getMyView(id, a).unreadCount, 1);
  });

  it('exclude silent messages, edits, deleted messages and server-generated rows', () => {
    const { shard, id, a, b, direct } = createChat(1);
    direct.send(a, { flags: SEND_FLAG.silent });
    direct.send(a, { bodyKind: BODY_KIND.edit, target: 1 });
    assert.equal(shard.getMyView(id, b).unreadCount, 1);
    direct.send(a, { bodyKind: BODY_KIND.delete, target: 1 });
    assert.equal(shard.getMyView(id, b).unreadCount, 0);
    assert.equal(shard.machine.view(id)?.messageCount, 1);
    assert.equal(shard.machine.view(id)?.lastMessageSequence, 1);
  });

  it('start at the join row and treat earlier rows as read', () => {
    const shard = new Shard();
    const [owner, late] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, [], { historyAll: true });
    const send = createSender(shard, id, owner);
    send();
    send();
    const joined = getSequence(shard.add(id, owner, [late]));
    assert.equal(shard.getMyView(id, late).readThrough, joined);
    assert.equal(shard.getMyView(id, late).historyFrom, 1);
    send();
    assert.equal(shard.getMyView(id, late).unreadCount, 1);
  });

  it('stay exact for a member who wrote, left and rejoined', () => {
    const shard = new Shard();
    const [owner, member] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, [member]);
    const owns = createSender(shard, id, owner);
    const writes = createSender(shard, id, member);
    writes();
    owns();
    shard.remove(id, member, member);
    owns();
    shard.add(id, owner, [member]);
    assert.equal(shard.getMyView(id, member).unreadCount, 0);
    writes();
    owns();
    owns();
    assert.equal(shard.getMyView(id, member).unreadCount, 2);
  });
});

describe('mentions', () => {
  it('count once per row for current members other than the sender, until they are read', () => {
    const shard = new Shard();
    const [owner, one, two, gone] = [testId(1), testId(2), testId(3), testId(4)];
    const { id } = shard.createGroup(owner, [one, two, gone]);
    shard.remove(id, gone, gone);
    const send = createSender(shard, id, owner);
    send({ mentions: [one, one, owner, gone, testId(99)] });
    send({ mentions: [one] });
    send({ mentions: [two], flags: SEND_FLAG.silent });
    assert.equal(shard.getMyView(id, one).mentionCount, 2);
    assert.equal(shard.getMyView(id, two).mentionCount, 0);
    assert.equal(shard.getMyView(id, owner).mentionCount, 0);
    shard.mark(id, one, { read: 3 });
    assert.equal(shard.getMyView(id, one).mentionCount, 1);
    shard.restart();
    assert.equal(shard.getMyView(id, one).mentionCount, 1);
  });

  it('count mentions of everyone by ordinal, excluding the user’s own', () => {
    const shard = new Shard();
    const [owner, one] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, [one]);
    const send = createSender(shard, id, owner);
    send({ flags: SEND_FLAG.mentionAll, mentions: [one] });
    createSender(shard, id, one)({ flags: SEND_FLAG.mentionAll });
    send();
    assert.equal(shard.getMyView(id, one).mentionCount, 1);
    assert.equal(shard.getMyView(id, owner).mentionCount, 1);
    shard.mark(id, one, { read: 2 });
    assert.equal(shard.getMyView(id, one).mentionCount, 0);
    assert.equal(shard.getMyView(id, one).unreadCount, 1);
  });

  it('are limited to the latest 256', () => {
    const shard = new Shard();
    const [owner, one] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, [one]);
    const send = createSender(shard, id, owner);
    for (let i = 0; i < MENTIONS_MAX + 20; i++) send({ mentions: [one] });
    assert.equal(shard.getMyView(id, one).mentionCount, MENTIONS_MAX);
    shard.mark(id, one, { read: 1 + MENTIONS_MAX });
    assert.equal(shard.getMyView(id, one).mentionCount, 20);
  });
});

describe('receipts', () => {
  it('count current members whose interval began before the row, excluding the sender (R020, case 46)', () => {
    const shard = new Shard();
    const owner = testId(1);
    const members = Array.from({ length: 49 }, (_, i) => testId(i + 2));
    const { id } = shard.createGroup(owner, members);
    const sequence = getSequence(createSender(shard, id, owner)());
    for (const member of members.slice(0, 30)) shard.mark(id, member, { delivered: sequence });
    for (const member of members.slice(0, 10)) shard.mark(id, member, { read: sequence });
    const counts = () => getReceiptCounts(shard.machine.view(id), { sequence, sender: owner });
    assert.deepEqual(counts(), { of: 49, delivered: 30, read: 10 });
    shard.add(id, owner, [testId(90)]);
    assert.deepEqual(counts(), { of: 49, delivered: 30, read: 10 });
    shard.remove(id, owner, testId(2));
    assert.deepEqual(counts(), { of: 48, delivered: 29, read: 9 });
  });

  it('count the other user for the first message of a direct conversation', () => {
    const { shard, id, a, b } = createChat(1);
    assert.deepEqual(getReceiptCounts(shard.machine.view(id), { sequence: 1, sender: a }), {
      of: 1,
      delivered: 0,
      read: 0,
    });
    shard.mark(id, b, { read: 1 });
    assert.deepEqual(getReceiptCounts(shard.machine.view(id), { sequence: 1, sender: a }), {
      of: 1,
      delivered: 1,
      read: 1,
    });
  });
});

describe('members who hide their read receipts', () => {
  it('neither show their own reads nor see those of others (case 47)', () => {
    const shard = new Shard();
    const [owner, shy, open] = [testId(1), testId(2), testId(3)];
    const { id } = shard.createGroup(owner, [shy, open]);
    const sequence = getSequence(createSender(shard, id, owner)());
    shard.mark(id, shy, { read: sequence, hidesReads: true });
    shard.mark(id, open, { read: sequence });
    const view = shard.machine.view(id);
    assert.deepEqual(getReceiptCounts(view, { sequence, sender: owner }), {
      of: 2,
      delivered: 2,
      read: 1,
    });
    assert.deepEqual(getReceiptCounts(view, { sequence, sender: owner, viewer: shy }), {
      of: 2,
      delivered: 2,
      read: 0,
    });
    const marks = (user: Uint8Array, viewer: Uint8Array): unknown[] => {
      const member = view?.member(user, viewer);
      return [member?.readThrough, (member?.readTimeMs ?? 0) > 0, member?.deliveredThrough];
    };
    assert.deepEqual(marks(shy, owner), [0, false, sequence]);
    assert.deepEqual(marks(open, shy), [0, false, sequence]);
    assert.deepEqual(marks(shy, shy), [sequence, true, sequence]);
    assert.deepEqual(marks(open, owner), [sequence, true, sequence]);
    assert.equal(shard.getMyView(id, shy).unreadCount, 0);
  });

  it('do not reveal a read through the timing of updates to others', () => {
    const { shard, id, a, b, direct } = createChat(1);
    shard.mark(id, b, { delivered: 1, hidesReads: true });
    const lastIndex = shard.machine.view(id)?.lastIndex;
    const { registers } = shard.mark(id, b, { read: 1, hidesReads: true });
    assert.deepEqual(registers, [{ user: b, what: 'hiddenMarks' }]);
    assert.equal(shard.machine.view(id)?.lastIndex, lastIndex);
    direct.send(a);
    const next = shard.mark(id, b, { delivered: 2, hidesReads: true });
    assert.deepEqual(next.registers, [{ user: b, what: 'marks' }]);
  });

  it('become visible again with the next marker that is not hidden, even if it does not advance', () => {
    const { shard, id, a, b } = createChat(1);
    shard.mark(id, b, { read: 1, hidesReads: true });
    assert.equal(shard.machine.view(id)?.member(b, a)?.readThrough, 0);
    shard.mark(id, b, { read: 1 });
    assert.equal(shard.machine.view(id)?.member(b, a)?.readThrough, 1);
  });
});

function createChat(messages: number): {
  readonly shard: Shard;
  readonly id: Uint8Array;
  readonly a: Uint8Array;
  readonly b: Uint8Array;
  readonly direct: DirectFixture;
} {
  const direct = new DirectFixture();
  for (let i = 0; i < messages; i++) direct.send(direct.a);
  const { shard, id, a, b } = direct;
  return { shard, id, a, b, direct };
}

type SendMessage = (options?: {
  readonly mentions?: readonly Uint8Array[];
  readonly flags?: number;
  readonly bodyKind?: BodyKind;
  readonly target?: number;
}) => ReturnType<Shard['send']>;

function createSender(shard: Shard, to: Uint8Array, from: Uint8Array): SendMessage {
  const outbox = shard.createOutbox();
  let last = 0;
  return (options = {}) => {
    last += 1;
    return shard.send({ to, from, outbox, clientSeq: last, after: last - 1, ...options });
  };
}

describe('a message deleted before it was read', () => {
  it('no longer counts as unread or as a mention for members who had not read it', () => {
    const shard = new Shard();
    const [owner, one, two] = [testId(1), testId(2), testId(3)];
    const { id } = shard.createGroup(owner, [one, two]);
    const send = createSender(shard, id, owner);
    const sequences = [
      send({ mentions: [one] }),
      send({ flags: SEND_FLAG.countable | SEND_FLAG.mentionAll }),
      send({ mentions: [one, two] }),
    ].map(getSequence);
    shard.mark(id, two, { read: sequences[0] ?? 0 });
    const unread = (): number[][] =>
      [owner, one, two].map((user) => {
        const { unreadCount, mentionCount } = shard.getMyView(id, user);
        return [unreadCount, mentionCount];
      });
    assert.deepEqual(unread(), [
      [0, 0],
      [3, 3],
      [2, 2],
    ]);
    const take = (sequence = 0): unknown => send({ bodyKind: BODY_KIND.delete, target: sequence });
    take(sequences[0]);
    assert.deepEqual(unread(), [
      [0, 0],
      [2, 2],
      [2, 2],
    ]);
    take(sequences[1]);
    take(sequences[2]);
    shard.flush();
    assert.ok(shard.machine.evict(id));
    assert.deepEqual(unread(), [
      [0, 0],
      [0, 0],
      [0, 0],
    ]);
    send();
    assert.deepEqual(unread()[1], [1, 0]);
    // Reading past a deleted message does not subtract it twice.
    shard.mark(id, one, { read: sequences[1] ?? 0 });
    assert.deepEqual(unread()[1], [1, 0]);
  });

  it('is remembered until every member has read past it, up to the latest 256', () => {
    const { shard, id, a, b, direct } = createChat(DELETED_UNREAD_MAX + 10);
    const headerBytes = (): number =>
      shard.flush().find(({ kind }) => kind === 0)?.value.length ?? assert.fail('it was changed');
    const before = headerBytes();
    const take = (target: number): unknown =>
      direct.send(a, { bodyKind: BODY_KIND.delete, target });
    for (let target = 1; target <= DELETED_UNREAD_MAX + 10; target++) take(target);
    assert.equal(shard.getMyView(id, b).unreadCount, 10);
    assert.ok(headerBytes() > before + DELETED_UNREAD_MAX * 10);
    // The member doing the deleting does not need to have read anything.
    shard.mark(id, b, { read: 1e6 });
    take(getSequence(direct.send(a)));
    assert.equal(shard.getMyView(id, b).unreadCount, 0);
    assert.ok(headerBytes() < before + 100);
  });
});
