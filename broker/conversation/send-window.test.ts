import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeUuid } from '../../core/ids.ts';
import { SCHEDULE_OUTBOX_ID } from '../../core/rules/schedule-outbox.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  getSequence,
  Shard,
} from './test-kit.ts';
import { KEYS_MAX, OUTBOXES_MAX, WINDOW_ENTRIES_MAX } from './send-window.ts';

const DAY_MS = 24 * 3_600_000;

describe('a send window', () => {
  it('accepts increasing numbers with gaps, each following the last accepted number', () => {
    const direct = new DirectFixture();
    assert.equal(getSequence(direct.send(direct.a, { clientSeq: 3, after: 0 })), 1);
    assert.equal(getSequence(direct.send(direct.a, { clientSeq: 7, after: 3 })), 2);
  });

  it('rejects an unused lower number and reports the last accepted number', () => {
    const direct = new DirectFixture();
    direct.send(direct.a, { clientSeq: 3, after: 0 });
    const details = { lastAccepted: 3 };
    assertRejected(direct.send(direct.a, { clientSeq: 2, after: 0 }), 'OUT_OF_ORDER', details);
    assertRejected(direct.send(direct.a, { clientSeq: 2, after: 3 }), 'OUT_OF_ORDER', details);
    assertRejected(direct.send(direct.a, { clientSeq: 0, after: 3 }), 'OUT_OF_ORDER', details);
  });

  it('rejects a send pipelined after a missing number, then accepts both in order (case 9)', () => {
    const direct = new DirectFixture();
    direct.send(direct.a, { clientSeq: 1, after: 0 });
    const third = { clientSeq: 3, after: 2 };
    assertRejected(direct.send(direct.a, third), 'OUT_OF_ORDER', { lastAccepted: 1 });
    assert.equal(getSequence(direct.send(direct.a, { clientSeq: 2, after: 1 })), 2);
    assert.equal(getSequence(direct.send(direct.a, third)), 3);
  });

  it('does not consume a rejected number, so the rest of the pipeline is out of order until it is resent with a new `after` (case 10)', () => {
    const direct = new DirectFixture();
    direct.send(direct.a, { clientSeq: 1, after: 0 });
    direct.shard.block(direct.b, direct.a, true);
    assertRejected(direct.send(direct.a, { clientSeq: 2, after: 1 }), 'BLOCKED');
    direct.shard.block(direct.b, direct.a, false);
    assertRejected(direct.send(direct.a, { clientSeq: 3, after: 2 }), 'OUT_OF_ORDER', {
      lastAccepted: 1,
    });
    assert.equal(getSequence(direct.send(direct.a, { clientSeq: 3, after: 1 })), 2);
  });

  it('remembers the latest 32 numbers and rejects earlier ones as too old (case 11)', () => {
    const direct = new DirectFixture();
    const sent = Array.from({ length: 40 }, () => direct.send(direct.a));
    const outbox = direct.getOutbox(direct.a);
    const again = (clientSeq: number) => direct.send(direct.a, { outbox, clientSeq, after: 0 });
    assertRejected(again(40 - WINDOW_ENTRIES_MAX), 'TOO_OLD');
    for (let clientSeq = 40 - WINDOW_ENTRIES_MAX + 1; clientSeq <= 40; clientSeq++) {
      const original = sent[clientSeq - 1];
      assert.ok(original !== undefined);
      assertReplayed(again(clientSeq), original);
    }
  });

  it('tracks each outbox of each user separately', () => {
    const { shard, id, a, b } = new DirectFixture();
    const outbox = testId(1, 7);
    const from = (user: Uint8Array, peer: Uint8Array, box: Uint8Array) =>
      shard.send({ to: id, from: user, peer, outbox: box, clientSeq: 1, after: 0 });
    assert.equal(getSequence(from(a, b, outbox)), 1);
    assert.equal(getSequence(from(a, b, testId(2, 7))), 2);
    assert.equal(getSequence(from(b, a, outbox)), 3);
    assertReplayed(from(b, a, outbox), { ...from(b, a, outbox) });
  });

  it('returns the original response to a retry, even if the sender has since been removed or blocked (case 12)', () => {
    const shard = new Shard();
    const [owner, member] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, [member]);
    const message = { to: id, from: member, outbox: testId(1, 7), clientSeq: 1 };
    const first = shard.send(message);
    shard.remove(id, owner, member);
    assertReplayed(shard.send(message), first);
    assertRejected(shard.send({ ...message, clientSeq: 2, after: 1 }), 'NOT_A_MEMBER');
  });

  it('survives a restart as part of the sender record (cases 5, 6)', () => {
    const direct = new DirectFixture();
    const sent = Array.from({ length: 9 }, () => direct.send(direct.a));
    const outbox = direct.getOutbox(direct.a);
    direct.shard.restart();
    for (const [i, original] of sent.entries())
      assertReplayed(direct.send(direct.a, { outbox, clientSeq: i + 1, after: i }), original);
  });

  it('is discarded after 90 idle days of log time, and the outbox starts over', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.shard.nowMs += 90 * DAY_MS - 10;
    assertRejected(direct.send(direct.a, { clientSeq: 5, after: 0 }), 'OUT_OF_ORDER');
    direct.shard.nowMs += 20;
    assertRejected(direct.send(direct.a, { clientSeq: 5, after: 1 }), 'OUT_OF_ORDER', {
      lastAccepted: 0,
    });
    assert.equal(getSequence(direct.send(direct.a, { clientSeq: 5, after: 0 })), 2);
    assertRejected(direct.send(direct.a, { clientSeq: 1, after: 5 }), 'OUT_OF_ORDER', {
      lastAccepted: 5,
    });
  });

  it('is kept for 64 outboxes, evicting the one that has been idle longest', () => {
    const { shard, id, a, b } = new DirectFixture();
    const send = (box: number, clientSeq: number, after: number) =>
      shard.send({ to: id, from: a, peer: b, outbox: testId(box, 7), clientSeq, after });
    for (let box = 1; box <= OUTBOXES_MAX; box++) send(box, 1, 0);
    send(1, 2, 1);
    send(OUTBOXES_MAX + 1, 1, 0);
    assertRejected(send(2, 2, 1), 'OUT_OF_ORDER', { lastAccepted: 0 });
    assert.equal(getSequence(send(1, 3, 2)), OUTBOXES_MAX + 3);
  });

  it('of scheduled messages is not evicted, once the shard supports that', () => {
    for (const featureLevel of [FEATURE_LEVEL.hardening, FEATURE_LEVEL.scheduleOutbox]) {
      const { shard, id, a, b } = new DirectFixture();
      shard.settings({ featureLevel });
      const send = (outbox: Uint8Array) =>
        shard.send({ to: id, from: a, peer: b, outbox, clientSeq: 1 });
      const scheduled = decodeUuid(SCHEDULE_OUTBOX_ID) ?? assert.fail();
      send(scheduled);
      for (let box = 1; box <= OUTBOXES_MAX; box++) send(testId(box, 7));
      const isKept = featureLevel === FEATURE_LEVEL.scheduleOutbox;
      assert.equal(getSequence(send(scheduled)), isKept ? 1 : OUTBOXES_MAX + 2);
    }
  });
});

describe('without an outbox', () => {
  const send = (direct: DirectFixture, key: number, text = 'hello') =>
    direct.shard.send({
      to: direct.id,
      from: direct.a,
      peer: direct.b,
      clientMessageId: testId(key, 9),
      text,
    });

  it('a client message id is used only once, and reusing it for other content is a conflict (cases 7, 8)', () => {
    const direct = new DirectFixture();
    const first = send(direct, 1);
    assertReplayed(send(direct, 1), first);
    assertRejected(send(direct, 1, 'other'), 'IDEMPOTENCY_CONFLICT');
    assert.equal(getSequence(send(direct, 2)), 2);
  });

  it('ids are remembered for 24 h of log time', () => {
    const direct = new DirectFixture();
    const first = send(direct, 1);
    direct.shard.nowMs += DAY_MS - 10;
    assertReplayed(send(direct, 1), first);
    direct.shard.nowMs += 20;
    assert.equal(getSequence(send(direct, 1, 'another day')), 2);
  });

  it('the latest 64 ids are remembered, even across a restart', () => {
    const direct = new DirectFixture();
    const sent = Array.from({ length: KEYS_MAX + 6 }, (_, i) => send(direct, i + 1));
    direct.shard.restart();
    const seventh = sent[6];
    assert.ok(seventh !== undefined);
    assertReplayed(send(direct, 7), seventh);
    assert.equal(getSequence(send(direct, 6)), KEYS_MAX + 7);
  });

  it('every send without an id creates a new row', () => {
    const direct = new DirectFixture();
    const message = { to: direct.id, from: direct.a, peer: direct.b };
    const clientMessageId = new Uint8Array(16);
    assert.equal(getSequence(direct.shard.send({ ...message, clientMessageId })), 1);
    assert.equal(getSequence(direct.shard.send({ ...message, clientMessageId })), 2);
  });
});
