import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  getSequence,
  Shard,
  buildSendCommand,
} from './test-kit.ts';

describe('a send', () => {
  it('creates a direct conversation with both users as members on the first message (R001)', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    const first = direct.send(a);
    assert.equal(getSequence(first), 1);
    assert.deepEqual(
      first.members?.map((change) => [change.user, change.joined, change.sequence]),
      [
        [a, true, 1],
        [b, true, 1],
      ],
    );
    const view = shard.machine.view(id);
    assert.equal(view?.kind, 'direct');
    assert.equal(view?.memberCount, 2);
    assert.deepEqual(view?.peer(a), b);
    assert.deepEqual(view?.creator, a);
  });

  it('that races with the other user’s first message results in one conversation with one order (case 1)', () => {
    const direct = new DirectFixture();
    assert.equal(getSequence(direct.send(direct.a)), 1);
    const second = direct.send(direct.b);
    assert.equal(getSequence(second), 2);
    assert.equal(second.members, undefined);
    assert.equal(direct.shard.rows.get(direct.id.join())?.length, 2);
  });

  it('to a nonexistent direct conversation without `direct:` is rejected as unknown', () => {
    const { shard, id, a } = new DirectFixture();
    const command = buildSendCommand({ to: id, from: a, outbox: testId(1, 7), clientSeq: 1 });
    assertRejected(shard.apply(command), 'CONVERSATION_UNKNOWN');
    assert.equal(shard.machine.view(id), undefined);
  });

  it('can address a direct conversation only by its two users', () => {
    const { shard, a, b } = new DirectFixture();
    const elsewhere = directConversationRaw(testId(5), testId(6));
    const command = { to: elsewhere, from: a, peer: b, outbox: testId(1, 7), clientSeq: 1 };
    assertRejected(shard.send(command), 'CONVERSATION_UNKNOWN');
  });

  it('from a non-member gets the same response for a real and a random conversation (case 4)', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    for (const to of [direct.id, testId(77, 3)])
      for (const after of [0, 3]) {
        const stranger = { from: testId(9), to, outbox: testId(1, 7), clientSeq: 4, after };
        assertRejected(direct.shard.send(stranger), 'CONVERSATION_UNKNOWN', {});
      }
  });

  it('becomes a row with its number, sender and body unchanged', () => {
    const direct = new DirectFixture();
    const applied = direct.send(direct.a, { text: 'grüße' });
    assert.ok(applied.row !== undefined);
    const row = new RowView(applied.row);
    assert.equal(row.bodyKind, BODY_KIND.message);
    assert.equal(row.sequence, 1);
    assert.equal(row.ordinal, 1);
    assert.equal(row.clientSeq, 1);
    assert.deepEqual(row.sender, direct.a);
    assert.deepEqual(row.outbox, direct.getOutbox(direct.a));
    assert.equal(new TextDecoder().decode(row.body), 'grüße');
  });

  it('to oneself creates a notes conversation with one member', () => {
    const shard = new Shard();
    const me = testId(1);
    const id = directConversationRaw(me, me);
    const applied = shard.send({ to: id, from: me, peer: me, outbox: testId(1, 7), clientSeq: 1 });
    assert.equal(applied.members?.length, 1);
    assert.equal(shard.machine.view(id)?.memberCount, 1);
    assert.deepEqual(shard.machine.view(id)?.peer(me), me);
  });

  it('returns the original response when retried, and appends no row (R138, case 6)', () => {
    const direct = new DirectFixture();
    const first = direct.send(direct.a);
    const outbox = direct.getOutbox(direct.a);
    direct.send(direct.a);
    direct.send(direct.b);
    assertReplayed(direct.send(direct.a, { outbox, clientSeq: 1, after: 0 }), first);
  });

  it('with a number that was used for other content is a conflict (cases 8, 11)', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    assertRejected(
      direct.send(direct.a, { clientSeq: 1, after: 0, text: 'other' }),
      'IDEMPOTENCY_CONFLICT',
    );
  });

  it('can reply to a message that the sender can read, but not to a nonexistent one', () => {
    const direct = new DirectFixture();
    assertRejected(direct.send(direct.a, { target: 1 }), 'MESSAGE_UNKNOWN');
    assert.equal(getSequence(direct.send(direct.a)), 1);
    assert.equal(getSequence(direct.send(direct.b, { target: 1 })), 2);
    for (const target of [3, 2 ** 53 - 1])
      assertRejected(direct.send(direct.a, { target }), 'MESSAGE_UNKNOWN');
  });

  it('vetoed by a gateway is rejected with that reason, unless it is already in the window (case 12)', () => {
    const direct = new DirectFixture();
    const first = direct.send(direct.a);
    const veto = { text: 'MEDIA_UNKNOWN', flags: SEND_FLAG.veto, bodyKind: BODY_KIND.message };
    assertRejected(direct.send(direct.a, veto), 'MEDIA_UNKNOWN');
    const again = buildSendCommand({
      to: direct.id,
      from: direct.a,
      outbox: direct.getOutbox(direct.a),
      clientSeq: 1,
    });
    again[2] = (again[2] ?? 0) | (SEND_FLAG.veto & 255);
    again[3] = SEND_FLAG.veto >> 8;
    assertReplayed(direct.shard.apply(again), first);
  });
});
