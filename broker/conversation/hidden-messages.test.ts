import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { HIDDEN_MAX } from './hidden-messages.ts';
import { assertRejected, DirectFixture, testId, Shard } from './test-kit.ts';

/** Returns a direct conversation in which A has sent `count` messages. */
function createDirect(count: number): DirectFixture {
  const direct = new DirectFixture();
  direct.shard.settings({});
  for (let i = 0; i < count; i++) direct.send(direct.a, { mentions: [direct.b] });
  return direct;
}

describe('a message hidden by one member', () => {
  it('is hidden only for that member and no longer counts as unread', () => {
    const { shard, id, a, b } = createDirect(3);
    const applied = shard.hide(id, b, 2);
    assert.deepEqual(applied.registers, [{ user: b, what: 'settings' }]);
    assert.equal(applied.row, undefined);
    const { hidden, unreadCount, mentionCount } = shard.getMyView(id, b);
    assert.deepEqual([hidden, unreadCount, mentionCount], [[2], 2, 2]);
    assert.deepEqual(shard.getMyView(id, a).hidden, []);
    shard.hide(id, b, 2);
    assert.deepEqual(shard.getMyView(id, b).hidden, [2]);
  });

  it('stays hidden across marker updates, new mentions and a restart, with exact counts', () => {
    const direct = createDirect(4);
    const { shard, id, a, b } = direct;
    shard.hide(id, b, 3);
    shard.mark(id, b, { read: 2 });
    assert.equal(shard.getMyView(id, b).unreadCount, 1);
    shard.restart();
    shard.load(id);
    direct.send(a, { mentions: [b] });
    const me = shard.getMyView(id, b);
    assert.deepEqual([me.hidden, me.unreadCount, me.mentionCount], [[3], 2, 2]);
    shard.mark(id, b, { read: 5 });
    assert.deepEqual([shard.getMyView(id, b).unreadCount, shard.getMyView(id, b).hidden], [0, [3]]);
  });

  it('is subtracted from the counts only once if it is also deleted for everyone, in either order', () => {
    const direct = createDirect(3);
    const { shard, id, a, b } = direct;
    shard.hide(id, b, 1);
    direct.send(a, { bodyKind: BODY_KIND.delete, target: 1 });
    direct.send(a, { bodyKind: BODY_KIND.delete, target: 2 });
    shard.hide(id, b, 2);
    assert.deepEqual(
      [shard.getMyView(id, b).unreadCount, shard.getMyView(id, b).hidden],
      [1, [1, 2]],
    );
  });

  it('no longer counts as a mention if it mentions everyone', () => {
    const direct = createDirect(0);
    const { shard, id, a, b } = direct;
    direct.send(a, { flags: SEND_FLAG.mentionAll });
    direct.send(a, { flags: SEND_FLAG.mentionAll });
    shard.hide(id, b, 1);
    assert.deepEqual(
      [shard.getMyView(id, b).mentionCount, shard.getMyView(id, b).unreadCount],
      [1, 1],
    );
  });

  it('must be a message that the member can see', () => {
    const { shard, id, b } = createDirect(1);
    for (const sequence of [0, 2, 99])
      assertRejected(shard.hide(id, b, sequence), 'MESSAGE_UNKNOWN');
    assertRejected(shard.hide(id, testId(50), 1), 'CONVERSATION_UNKNOWN');
    const group = shard.createGroup(testId(1), [testId(2)]);
    assertRejected(shard.hide(group.id, testId(2), 1), 'MESSAGE_UNKNOWN');
  });

  it('is forgotten when the history up to it is cleared', () => {
    const { shard, id, b } = createDirect(5);
    for (const sequence of [2, 4]) shard.hide(id, b, sequence);
    shard.setMyState(id, b, { clearedThrough: 3 });
    const me = shard.getMyView(id, b);
    assert.deepEqual([me.hidden, me.historyFrom], [[4], 4]);
  });

  it(`counts toward a limit of ${HIDDEN_MAX}`, () => {
    const { shard, id, b } = createDirect(HIDDEN_MAX + 1);
    for (let i = 1; i <= HIDDEN_MAX; i++) shard.hide(id, b, i);
    assertRejected(shard.hide(id, b, HIDDEN_MAX + 1), 'QUOTA_EXCEEDED', { hiddenMax: HIDDEN_MAX });
  });

  it('is recorded in its member’s page in a large group', () => {
    const shard = new Shard();
    shard.settings({});
    const users = Array.from({ length: 150 }, (_, i) => testId(i + 2));
    const { id } = shard.createGroup(testId(1), users);
    const outbox = testId(1, 7);
    shard.send({ to: id, from: testId(1), outbox, clientSeq: 1, mentions: [testId(100)] });
    shard.send({ to: id, from: testId(1), outbox, clientSeq: 2, after: 1 });
    for (const user of [testId(2), testId(100), testId(151)]) shard.hide(id, user, 2);
    const counts = [testId(2), testId(3), testId(100), testId(151)].map((user) => {
      const { hidden, unreadCount, mentionCount } = shard.getMyView(id, user);
      return [hidden.length, unreadCount, mentionCount];
    });
    assert.deepEqual(counts, [
      [1, 1, 0],
      [0, 2, 0],
      [1, 1, 0],
      [1, 1, 0],
    ]);
  });
});
