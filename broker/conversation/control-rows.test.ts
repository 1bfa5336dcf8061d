import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { text, utf8 } from '../../core/bytes.ts';
import { SEND_OFFSET, SEND_FLAG } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import type { ApplyResult } from './contract.ts';
import { decodeOverlay } from './overlay.ts';
import { changeReactions, listReactors, tallyReactions } from './reactions.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  buildSendCommand,
  getSequence,
  Shard,
} from './test-kit.ts';

const HOUR_MS = 3_600_000;

function buildEdit(target: number, body = 'edited'): { bodyKind: 2; target: number; text: string } {
  return { bodyKind: BODY_KIND.edit, target, text: body };
}

function buildDelete(target: number): { bodyKind: 3; target: number } {
  return { bodyKind: BODY_KIND.delete, target };
}

describe('an edit', () => {
  it('is a separate row that changes the overlay of the earlier row', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    const applied = direct.send(direct.a, buildEdit(1));
    assert.equal(getSequence(applied), 2);
    assert.ok(applied.row !== undefined && applied.overlay !== undefined);
    assert.equal(new RowView(applied.row).target, 1);
    assert.equal(new RowView(applied.row).bodyKind, BODY_KIND.edit);
    const overlay = decodeOverlay(applied.overlay.value);
    assert.deepEqual(
      [applied.overlay.sequence, applied.overlay.erased, overlay.deleted],
      [1, false, false],
    );
    assert.deepEqual([overlay.editCount, overlay.changeSequence], [1, 2]);
    assert.equal(overlay.editTimeMs, direct.shard.nowMs);
    assert.equal(text(overlay.body), 'edited');
    assert.equal(direct.shard.machine.view(direct.id)?.overlayCount, 1);
    assert.deepEqual(direct.shard.machine.getOverlay(direct.id, 1), applied.overlay.value);
  });

  it('is allowed only for the sender, within the edit window and a limited number of times (R241, case 35)', () => {
    const direct = new DirectFixture();
    direct.shard.settings({ editWindowMs: 48 * HOUR_MS, editsMax: 2 });
    const { a, b, shard } = direct;
    direct.send(a);
    assertRejected(direct.send(b, buildEdit(1)), 'ROLE_REQUIRED');
    shard.nowMs += 47 * HOUR_MS;
    getSequence(direct.send(a, buildEdit(1)));
    getSequence(direct.send(a, buildEdit(1)));
    assertRejected(direct.send(a, buildEdit(1)), 'EDIT_WINDOW_PASSED', { editsMax: 2 });
    direct.send(a);
    shard.nowMs += 49 * HOUR_MS;
    assertRejected(direct.send(a, buildEdit(4)), 'EDIT_WINDOW_PASSED', {
      editWindowMs: 48 * HOUR_MS,
    });
    direct.send(a, buildDelete(4));
    assertRejected(direct.send(a, buildEdit(4)), 'TARGET_DELETED');
  });

  it('is rejected as unknown if the target is not a message or is not visible to the caller', () => {
    const shard = new Shard();
    const [owner, late] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, []);
    shard.send({ to: id, from: owner, outbox: testId(1, 7), clientSeq: 1 });
    shard.add(id, owner, [late]);
    const by = (from: Uint8Array, target: number) =>
      shard.send({ to: id, from, ...buildEdit(target), clientMessageId: testId(target, 3) });
    for (const target of [0, 1, 3, 4, 999]) assertRejected(by(owner, target), 'MESSAGE_UNKNOWN');
    assertRejected(by(late, 2), 'MESSAGE_UNKNOWN');
  });

  it('can target an in-flight send from the same outbox', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    const outbox = testId(1, 7);
    const base = { to: id, from: a, peer: b, outbox };
    const send = buildSendCommand({ ...base, clientSeq: 1, after: 0 });
    const edits = buildSendCommand({
      ...base,
      ...buildEdit(1),
      flags: SEND_FLAG.targetIsClientSeq,
      clientSeq: 2,
      after: 1,
    });
    const [first, second] = [shard.propose(send), shard.propose(edits)];
    shard.commit(first);
    const applied = shard.commit(second);
    assert.equal(applied.overlay?.sequence, 1);
    const unknown = { ...base, ...buildEdit(9), flags: SEND_FLAG.targetIsClientSeq };
    assertRejected(shard.send({ ...unknown, clientSeq: 3, after: 2 }), 'MESSAGE_UNKNOWN');
  });

  it('builds on another in-flight edit of the same row, not on the loaded state', () => {
    const direct = new DirectFixture();
    const { shard, id, a } = direct;
    direct.send(a);
    const outbox = direct.getOutbox(a);
    const command = (clientSeq: number) =>
      buildSendCommand({
        to: id,
        from: a,
        outbox,
        ...buildEdit(1),
        clientSeq,
        after: clientSeq - 1,
      });
    const entries = [shard.propose(command(2)), shard.propose(command(3))];
    const [, second] = entries.map((entry) => shard.commit(entry));
    assert.ok(second?.overlay !== undefined);
    shard.machine.loadTarget(id, {
      sequence: 1,
      row: shard.rows.get(id.join())?.[0] ?? new Uint8Array(0),
      overlay: new Uint8Array(0),
    });
    assert.deepEqual(decodeOverlay(second.overlay.value).editSequences, [2, 3]);
    const third = direct.send(a, { ...buildEdit(1), clientSeq: 4, after: 3 });
    assert.deepEqual(decodeOverlay(third.overlay?.value ?? new Uint8Array(0)).editCount, 3);
  });
});

describe('a delete', () => {
  it('erases the content and edits, and lists the edit rows whose bodies are erased too (R241, case 36)', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.send(direct.a, buildEdit(1, 'first'));
    direct.send(direct.a, buildEdit(1, 'second'));
    const applied = direct.send(direct.a, buildDelete(1));
    assert.equal(getSequence(applied), 4);
    assert.ok(applied.overlay !== undefined);
    assert.equal(applied.overlay.erased, true);
    assert.deepEqual(applied.overlay.editSequences, [2, 3]);
    assert.ok(decodeOverlay(applied.overlay.value).deleted);
    const overlay = decodeOverlay(applied.overlay.value);
    assert.equal(overlay.body.length, 0);
    assert.equal(overlay.changeSequence, 4);
    assert.equal(direct.shard.machine.view(direct.id)?.overlayCount, 1);
  });

  it('returns the original sequence when repeated, appends no row, and consumes its number', () => {
    const direct = new DirectFixture();
    const { shard, a } = direct;
    direct.send(a);
    const first = direct.send(a, buildDelete(1));
    shard.restart();
    const again = direct.send(a, buildDelete(1));
    assert.deepEqual(again.answer, first.answer);
    assert.equal(again.row, undefined);
    assert.equal(again.overlay, undefined);
    assertReplayed(direct.send(a, { ...buildDelete(1), clientSeq: 3, after: 2 }), again);
    assert.equal(getSequence(direct.send(a, { clientSeq: 4, after: 3 })), 3);
  });

  it('is allowed for the sender, owners and admins', () => {
    const shard = new Shard();
    const [owner, one, two] = [testId(1), testId(2), testId(3)];
    const { id } = shard.createGroup(owner, [one, two]);
    const outbox = testId(1, 7);
    for (const clientSeq of [1, 2, 3])
      shard.send({ to: id, from: one, outbox, clientSeq, after: clientSeq - 1 });
    const by = (from: Uint8Array, target: number) =>
      shard.send({ to: id, from, ...buildDelete(target), clientMessageId: testId(target, 3) });
    assertRejected(by(two, 2), 'ROLE_REQUIRED');
    getSequence(by(owner, 2));
    shard.setRole(id, owner, two, ROLE.admin);
    getSequence(by(two, 3));
    getSequence(by(one, 4));
  });

  it('is allowed only for the sender in a direct conversation', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    assertRejected(direct.send(direct.b, buildDelete(1)), 'ROLE_REQUIRED');
  });
});

function buildReaction(
  target: number,
  emoji: string,
  remove = false,
): { bodyKind: 4; target: number; emoji: string; flags: number } {
  return { bodyKind: BODY_KIND.reaction, target, emoji, flags: remove ? SEND_FLAG.remove : 0 };
}

function formatReactions(applied: ApplyResult, slot = -1): string[] {
  const { rest } = decodeOverlay(applied.overlay?.value ?? assert.fail());
  return tallyReactions(rest, slot).map(
    ({ emoji, count, me }) => `${emoji}${count}${me ? '!' : ''}`,
  );
}

/** Returns a direct conversation on a shard whose level has every row kind. */
function createDirect(): DirectFixture {
  const direct = new DirectFixture();
  direct.shard.settings({});
  return direct;
}

describe('a reaction', () => {
  it('changes its target message and does not count as unread or as a mention', () => {
    const direct = createDirect();
    const { a, b, id, shard } = direct;
    direct.send(a);
    const applied = direct.send(b, buildReaction(1, '👍'));
    assert.equal(getSequence(applied), 2);
    assert.deepEqual(formatReactions(applied), ['👍1']);
    assert.deepEqual(formatReactions(direct.send(a, buildReaction(1, '👩🏽‍🚀'))), [
      '👍1',
      '👩🏽‍🚀1',
    ]);
    const third = direct.send(a, buildReaction(1, '👍'));
    assert.deepEqual(formatReactions(third, shard.machine.view(id)?.findSlot(a)), [
      '👍2!',
      '👩🏽‍🚀1!',
    ]);
    assert.equal(shard.getMyView(id, a).unreadCount, 0);
    const row = new RowView(third.row ?? assert.fail());
    assert.deepEqual([row.target, row.mentionCount, text(row.body)], [1, 0, 'hello']);
    assert.equal(shard.machine.view(id)?.overlayCount, 1);
  });

  it('appends no row when it is repeated or removes a reaction that does not exist (case 37)', () => {
    const direct = createDirect();
    const { a, b } = direct;
    direct.send(a);
    direct.send(a);
    const first = direct.send(b, buildReaction(1, '👍'));
    const again = direct.send(b, buildReaction(1, '👍'));
    assert.deepEqual([again.answer, again.row], [first.answer, undefined]);
    assert.equal(getSequence(direct.send(b, buildReaction(2, '👍', true))), 2);
    assert.equal(getSequence(direct.send(b, buildReaction(1, '👎', true))), 1);
    assert.equal(getSequence(direct.send(b, buildReaction(1, '👍', true))), 4);
  });

  it('survives an edit, is deleted with its message, and cannot be added to a deleted message', () => {
    const direct = createDirect();
    const { a, b } = direct;
    direct.send(a);
    direct.send(b, buildReaction(1, '👍'));
    assert.deepEqual(formatReactions(direct.send(a, buildEdit(1))), ['👍1']);
    assert.deepEqual(formatReactions(direct.send(a, buildDelete(1))), []);
    assertRejected(direct.send(b, buildReaction(1, '👍')), 'TARGET_DELETED');
    assertRejected(direct.send(b, buildReaction(2, '👍')), 'MESSAGE_UNKNOWN');
  });

  it('is rejected from a blocked user or a former member', () => {
    const direct = createDirect();
    const { a, b, shard } = direct;
    direct.send(a);
    shard.block(a, b, true);
    assertRejected(direct.send(b, buildReaction(1, '👍')), 'BLOCKED');
    const { id } = shard.createGroup(a, [b]);
    shard.send({ to: id, from: a });
    shard.remove(id, a, b);
    assertRejected(shard.send({ to: id, from: b, ...buildReaction(2, '👍') }), 'NOT_A_MEMBER');
    assertRejected(
      shard.send({ to: id, from: testId(9), ...buildReaction(2, '👍') }),
      'CONVERSATION_UNKNOWN',
    );
  });

  it('is limited to 20 kinds per message', () => {
    const direct = createDirect();
    const { a, b } = direct;
    direct.send(a);
    for (let i = 0; i < 20; i++) getSequence(direct.send(b, buildReaction(1, `:${i}:`)));
    assertRejected(direct.send(a, buildReaction(1, '👍')), 'QUOTA_EXCEEDED', { kindsMax: 20 });
    getSequence(direct.send(a, buildReaction(1, ':7:')));
    getSequence(direct.send(b, buildReaction(1, ':8:', true)));
    getSequence(direct.send(a, buildReaction(1, '👍')));
  });

  it('costs one bit per member, regardless of how many react', () => {
    let part: Uint8Array = new Uint8Array(0);
    for (let slot = 0; slot < 10_000; slot++) {
      const next = changeReactions(part, { emoji: utf8('👍'), slot, isRemoved: false });
      part = typeof next === 'string' ? assert.fail(next) : next;
    }
    assert.deepEqual(tallyReactions(part, 9999), [{ emoji: '👍', count: 10_000, me: true }]);
    assert.ok(part.length < 1270);
    const who = listReactors(part, { from: 9998, limit: 9, emoji: '' });
    assert.deepEqual(
      who.map(({ slot }) => slot),
      [9998, 9999],
    );
  });
});

function buildPin(target: number, remove = false): { bodyKind: 5; target: number; flags: number } {
  return { bodyKind: BODY_KIND.pin, target, flags: remove ? SEND_FLAG.remove : 0 };
}

describe('a pin', () => {
  it('stays in the conversation until it is removed or its message is deleted', () => {
    const direct = createDirect();
    const { a, b, id, shard } = direct;
    for (let i = 0; i < 3; i++) direct.send(a);
    const pins = (): readonly number[] | undefined => shard.machine.view(id)?.pins;
    const first = direct.send(b, buildPin(2));
    assert.deepEqual([getSequence(first), first.resourceChanged], [4, true]);
    direct.send(a, buildPin(1));
    direct.send(a, buildPin(3));
    const again = direct.send(a, buildPin(2));
    assert.deepEqual([again.answer, again.row], [first.answer, undefined]);
    assert.deepEqual(pins(), [2, 1, 3]);
    direct.send(a, buildPin(1, true));
    assert.equal(getSequence(direct.send(a, buildPin(1, true))), 1);
    assert.equal(direct.send(a, buildDelete(3)).resourceChanged, true);
    shard.restart();
    shard.load(id);
    assert.deepEqual(pins(), [2]);
    assertRejected(direct.send(b, buildPin(3)), 'TARGET_DELETED');
  });

  it('is limited to a group’s owners and admins, and to 50 messages', () => {
    const { shard, a, b } = createDirect();
    const { id } = shard.createGroup(a, [b]);
    const outbox = testId(1, 7);
    for (let n = 1; n <= 51; n++)
      shard.send({ to: id, from: b, outbox, clientSeq: n, after: n - 1 });
    const by = (from: Uint8Array, target: number) =>
      shard.send({ to: id, from, ...buildPin(target), clientMessageId: testId(target, 3) });
    assertRejected(by(b, 2), 'ROLE_REQUIRED');
    for (let n = 1; n <= 50; n++) getSequence(by(a, n + 1));
    assertRejected(by(a, 52), 'QUOTA_EXCEEDED', { pinsMax: 50 });
  });
});

describe('kinds that are not enabled yet', () => {
  it('are rejected as not enabled, whether or not the direct conversation exists', () => {
    const direct = new DirectFixture();
    for (const bodyKind of [BODY_KIND.reaction, BODY_KIND.pin, BODY_KIND.sealed])
      assertRejected(direct.send(direct.a, { bodyKind }), 'FEATURE_DISABLED');
    direct.send(direct.a);
    for (const bodyKind of [BODY_KIND.reaction, BODY_KIND.sealed, BODY_KIND.created])
      assertRejected(direct.send(direct.a, { bodyKind }), 'FEATURE_DISABLED');
    const fresh = new DirectFixture();
    assertRejected(fresh.send(fresh.a, buildDelete(1)), 'MESSAGE_UNKNOWN');
  });

  it('are rejected in a log from below their level', () => {
    const direct = new DirectFixture();
    const { a, b, shard } = direct;
    direct.send(a);
    shard.settings({ featureLevel: 1 });
    assertRejected(direct.send(b, buildReaction(1, '👍')), 'FEATURE_DISABLED');
    shard.settings({ featureLevel: 2 });
    getSequence(direct.send(b, buildReaction(1, '👍')));
  });

  it('include expiring messages, which such a log also rejected', () => {
    const direct = new DirectFixture();
    const { a, id, shard } = direct;
    shard.settings({ featureLevel: 1 });
    const kind = buildSendCommand({ to: id, from: a, expireAfterS: 30 })[SEND_OFFSET.bodyKind] ?? 0;
    // A log at this level appended a row for these kinds.
    const known: readonly number[] = [BODY_KIND.message, BODY_KIND.edit, BODY_KIND.delete];
    assert.ok(!known.includes(kind), `${kind}`);
    for (let i = 0; i < 2; i++) {
      // The rejection reason must be the same on every version, because replicas compare their results.
      for (const target of [0, 99])
        assertRejected(direct.send(a, { expireAfterS: 30, target }), 'FEATURE_DISABLED');
      direct.send(a);
    }
    shard.settings({ featureLevel: 2 });
    const { row } = direct.send(a, { expireAfterS: 30 });
    const { bodyKind, timeMs, dueMs } = new RowView(row ?? new Uint8Array(0));
    assert.deepEqual([bodyKind, dueMs - timeMs], [BODY_KIND.message, 30_000]);
  });
});
