import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { InvariantViolation } from '../../core/invariant.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { BUCKET_MS } from './header.ts';
import {
  createConversationMachine,
  DirectFixture,
  testId,
  buildSendCommand,
  getSequence,
  Shard,
} from './test-kit.ts';

describe('residency', () => {
  it('remembers that a conversation does not exist after a lookup', () => {
    const machine = createConversationMachine();
    const command = buildSendCommand({ to: testId(1, 3), from: testId(1) });
    assert.deepEqual(machine.getPrerequisites(command), { conversation: true, target: 0 });
    machine.load(testId(1, 3), []);
    assert.deepEqual(machine.getPrerequisites(command), { conversation: false, target: 0 });
    assert.equal(machine.isResident(testId(1, 3)), true);
    assert.equal(machine.view(testId(1, 3)), undefined);
    assert.equal(machine.evict(testId(1, 3)), true);
    assert.equal(machine.residentCount, 0);
  });

  it('keeps a conversation while a command on it is in flight', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.shard.flush();
    const { machine } = direct.shard;
    const command = buildSendCommand({
      to: direct.id,
      from: direct.b,
      outbox: testId(5, 7),
      clientSeq: 1,
    });
    machine.pin(command);
    machine.pin(command);
    assert.equal(machine.evict(direct.id), false);
    machine.unpin(command);
    assert.equal(machine.evict(direct.id), false);
    machine.unpin(command);
    assert.equal(machine.evict(direct.id), true);
  });

  it('releases a pin when the command is applied', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.shard.flush();
    assert.equal(direct.shard.machine.evict(direct.id), true);
  });

  it('keeps data that is not yet durable, including data changed again during the flush', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    const { shard, id } = direct;
    assert.equal(shard.machine.evict(id), false);
    shard.store(shard.machine.takeDirty());
    assert.equal(shard.machine.evict(id), false);
    direct.send(direct.a);
    shard.machine.onFlushed();
    assert.equal(shard.machine.evict(id), false);
    const again = shard.machine.takeDirty();
    assert.equal(again.length, 1);
    shard.store(again);
    shard.machine.onFlushed();
    assert.equal(shard.machine.evict(id), true);
    assert.equal(shard.getMyView(id, direct.b).unreadCount, 2);
  });

  it('rewrites only the page of the member whose marker changed in a large group', () => {
    const shard = new Shard();
    const users = Array.from({ length: 200 }, (_, i) => testId(i + 2));
    const { id } = shard.createGroup(testId(1), users);
    shard.send({ to: id, from: testId(1), outbox: testId(1, 7), clientSeq: 1 });
    assert.deepEqual(
      shard.flush().map((unit) => [unit.kind, unit.page]),
      [
        [0, 0],
        [1, 0],
        [1, 1],
        [1, 2],
        [1, 3],
        [2, 0],
      ],
    );
    shard.mark(id, testId(100), { read: 2 });
    assert.deepEqual(
      shard.flush().map((unit) => [unit.kind, unit.page]),
      [[1, 1]],
    );
  });

  it('keeps a conversation whose overlay is not yet durable, and returns the overlay', () => {
    const direct = new DirectFixture();
    const { shard, id, a } = direct;
    direct.send(a);
    shard.flush();
    const applied = direct.send(a, { bodyKind: BODY_KIND.edit, target: 1 });
    shard.store(shard.machine.takeDirty());
    assert.equal(shard.machine.evict(id), false);
    assert.equal(shard.machine.hasTarget(id, 1), true);
    assert.deepEqual(shard.machine.getOverlay(id, 1), applied.overlay?.value);
    shard.machine.onFlushed();
    assert.equal(shard.machine.evict(id), true);
    assert.equal(shard.machine.hasTarget(id, 1), false);
    assert.equal(shard.machine.getOverlay(id, 1), undefined);
  });

  it('lists only evictable conversations, least recently used first', () => {
    const machine = createConversationMachine();
    const ids = Array.from({ length: 200 }, (_, i) => testId(i, 3));
    for (const id of ids) machine.load(id, []);
    const command = buildSendCommand({ to: testId(1, 3), from: testId(1) });
    machine.pin(command);
    machine.apply(1, buildSendCommand({ to: testId(0, 3), from: testId(1) }));
    const order: string[] = [];
    machine.forEachEvictable((id) => {
      order.push(hex(id));
      machine.evict(id);
      return order.length < 198;
    });
    assert.deepEqual(
      order,
      ids.slice(2).map((id) => hex(id)),
    );
    assert.equal(machine.residentCount, 2);
  });

  it('frees memory and reuses the space', () => {
    const shard = new Shard();
    const users = Array.from({ length: 100 }, (_, i) => testId(i + 2));
    const ids = Array.from({ length: 20 }, (_, i) => {
      const { id } = shard.createGroup(testId(1), users, {}, i);
      shard.send({ to: id, from: testId(2), outbox: testId(1, 7), clientSeq: 1 });
      return id;
    });
    const full = shard.machine.residentBytes;
    assert.ok(full > 20 * 100 * 100);
    shard.flush();
    for (const id of ids) assert.equal(shard.machine.evict(id), true);
    assert.equal(shard.machine.residentBytes, 0);
    for (const id of ids) shard.load(id);
    assert.ok(shard.machine.residentBytes <= full);
    assert.equal(shard.getMyView(ids[7] ?? testId(0), testId(101)).unreadCount, 1);
  });

  it('ignores a load of a resident conversation, which is at least as recent', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.shard.flush();
    direct.send(direct.a);
    direct.shard.load(direct.id);
    assert.equal(direct.shard.machine.view(direct.id)?.head, 2);
  });
});

describe('applying', () => {
  it('never lets timestamps decrease within a conversation (case 18)', () => {
    const direct = new DirectFixture();
    const first = direct.send(direct.a);
    direct.shard.nowMs -= 60_000;
    const second = direct.send(direct.b);
    assert.ok(first.answer.is === 'commit' && second.answer.is === 'commit');
    assert.equal(second.answer.timeMs, first.answer.timeMs);
    assert.ok(second.answer.sequence > first.answer.sequence);
  });

  it('lists the 30-day buckets that have rows', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.send(direct.a);
    const firstMs = direct.shard.nowMs;
    direct.shard.nowMs += 2 * BUCKET_MS;
    direct.send(direct.a);
    direct.shard.restart();
    direct.shard.load(direct.id);
    const bucket = Math.floor(firstMs / BUCKET_MS);
    assert.deepEqual(direct.shard.machine.view(direct.id)?.buckets, [
      { bucket, firstSequence: 1, firstTimeMs: firstMs - 1 },
      { bucket: bucket + 2, firstSequence: 3, firstTimeMs: direct.shard.nowMs },
    ]);
  });

  it('takes settings from the shard’s log and restores them from their unit', () => {
    const shard = new Shard();
    assert.equal(shard.machine.settings.membersMax, 500);
    shard.settings({ membersMax: 3, editsMax: 9 });
    const { settings } = shard.machine;
    assert.deepEqual([settings.membersMax, settings.editsMax], [3, 9]);
    const { id } = shard.createGroup(testId(1), [testId(2)]);
    assert.equal(shard.machine.view(id)?.epoch, 1_700_000_000);
    assert.equal(shard.machine.view(id)?.membersMax, 3);
    shard.restart();
    assert.deepEqual(shard.machine.settings, settings);
    assert.equal(shard.machine.residentCount, 0);
  });

  it('violates an invariant for a non-resident conversation or a non-conversation command instead of responding', () => {
    const machine = createConversationMachine();
    const command = buildSendCommand({ to: testId(1, 3), from: testId(1) });
    assert.throws(() => machine.apply(1, command), InvariantViolation);
    assert.throws(() => machine.pin(command), InvariantViolation);
    machine.load(testId(1, 3), []);
    command[1] = 32;
    assert.throws(() => machine.apply(1, command), InvariantViolation);
  });

  it('produces different checksums for different effects', () => {
    const run = (texts: readonly string[]): number => {
      const direct = new DirectFixture();
      for (const text of texts) direct.send(direct.a, { text });
      return direct.shard.machine.effectsChecksum;
    };
    assert.equal(run(['one', 'two']), run(['one', 'two']));
    assert.notEqual(run(['one', 'two']), run(['one', 'too']));
    assert.notEqual(run(['one']), run(['one', 'two']));
  });

  it('returns rows that stay unchanged no matter how many rows follow', () => {
    const direct = new DirectFixture();
    const first = direct.send(direct.a, { text: 'the first' });
    const copy = first.row?.slice();
    for (let i = 0; i < 300; i++) direct.send(direct.a, { text: 'x'.repeat(1000 + i * 90) });
    assert.deepEqual(first.row, copy);
    assert.equal(getSequence(direct.send(direct.a)), 302);
  });
});
