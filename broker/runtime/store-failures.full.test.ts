// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import type { ConversationMachine } from '../conversation/contract.ts';
import { createConversationMachine } from '../conversation/test-kit.ts';
import {
  ALL_ROWS,
  ANA,
  BO,
  CEM,
  DIRECT,
  buildMessage,
  getBodies,
  sendMany,
} from './testing/test-commands.ts';
import { getSequences } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

describe('a store with a power, disk or shard failure', () => {
  it('keeps acknowledged sends across power failures, in order and without gaps (R016, R144, case 5)', async () => {
    const node = await TestNode.create();
    let sent = 0;
    for (let round = 0; round < 6; round++) {
      const gateway = node.connectGateway();
      gateway.addRoutes([[12, BO]]);
      const requests = sendMany(gateway, sent + 1, 20);
      sent += 20;
      await node.time.settle();
      const expected = requests.map((_, i) => sent - 20 + i + 1);
      assert.deepEqual(
        requests.map((request) => gateway.expectCommit(request).sequence),
        expected,
      );
      assert.deepEqual(getSequences(gateway), expected);
      if (round % 2 === 1) await node.waitForFlush();
      await node.restart();
      const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
      assert.deepEqual(
        getBodies(rows),
        Array.from({ length: sent }, (_, i) => `hello ${i + 1}`),
      );
    }
    assert.equal(node.fatal, undefined);
  });

  it('has not acknowledged anything that was not durable at a power failure (R016)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const syncs = node.holdSyncs();
    const requests = sendMany(gateway, 1, 5);
    await node.time.settle();
    assert.equal(syncs.countHeld(), 1);
    assert.deepEqual(
      requests.map((request) => gateway.findResponse(request)),
      Array(5).fill(undefined),
    );
    await node.restart();
    const again = node.connectGateway();
    const retried = sendMany(again, 1, 5);
    await node.time.settle();
    assert.deepEqual(
      retried.map((request) => again.expectCommit(request).sequence),
      [1, 2, 3, 4, 5],
    );
    const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
    assert.equal(rows.length, 5);
  });

  it('returns the original commit for a retry, before and after a restart (R138, cases 6, 12)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const first = gateway.command(buildMessage(1));
    await node.time.settle();
    const original = gateway.expectCommit(first);
    const other = node.connectGateway();
    const second = other.command(buildMessage(1));
    await node.time.settle();
    const { sequence, timeMs } = original;
    const replayed = other.expectCommit(second);
    assert.deepEqual(
      [replayed.sequence, replayed.timeMs, replayed.replayed],
      [sequence, timeMs, true],
    );
    for (const wait of [0, 1500]) {
      await node.time.advance(wait);
      await node.restart();
      const later = node.connectGateway();
      const third = later.command(buildMessage(1));
      await node.time.settle();
      const answer = later.expectCommit(third);
      assert.deepEqual([answer.sequence, answer.timeMs, answer.replayed], [sequence, timeMs, true]);
      const conflict = later.command(buildMessage(1, { text: 'something else' }));
      await node.time.settle();
      assert.equal(later.expectRejection(conflict).reason, 'IDEMPOTENCY_CONFLICT');
    }
  });

  it('exits and acknowledges nothing when a sync fails (R016)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    node.disk.faults.beforeSync = (path) => {
      if (path.startsWith('wal/')) throw Object.assign(new Error('EIO'), { code: 'EIO' });
    };
    const request = gateway.command(buildMessage(1));
    await node.time.advance(500);
    assert.equal(gateway.findResponse(request), undefined);
    assert.ok(node.fatal !== undefined);
  });

  it('reports an unclean stop if the log fails while stopping, and does not wait for the log', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const syncs = node.holdSyncs();
    const request = gateway.command(buildMessage(1));
    await node.time.settle();
    node.disk.faults.beforeSync = (path) => {
      if (path.startsWith('wal/')) throw Object.assign(new Error('EIO'), { code: 'EIO' });
    };
    const startedMs = node.time.monotonicMs();
    const stopped = node.store.stop();
    syncs.release();
    await assert.rejects(node.until(stopped), { reason: 'BACKEND_UNAVAILABLE' });
    assert.equal(gateway.findResponse(request), undefined);
    assert.ok(node.time.monotonicMs() - startedMs < 1000);
  });

  it('stops on time without data loss even if the state store hangs', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const requests = sendMany(gateway, 1, 3);
    await node.time.settle();
    assert.equal(gateway.expectCommit(requests[2] ?? 0).sequence, 3);
    node.holdState();
    let isStopped = false;
    const stopped = node.store.stop().then(() => {
      isStopped = true;
    });
    await node.time.advance(9000);
    assert.ok(isStopped);
    await stopped;
    await node.restart();
    assert.equal((await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS))).length, 3);
  });

  it('neither flushes nor serves the state that a fault in apply has touched', async () => {
    const machine = (): ConversationMachine => {
      const real = createConversationMachine();
      const { apply } = real;
      real.apply = (index, command) => {
        if (Buffer.from(command).includes('poison')) throw new Error('a fault');
        return apply.call(real, index, command);
      };
      return real;
    };
    const node = await TestNode.create({ machine });
    const gateway = node.connectGateway();
    const unit = node.store.units[node.store.map.getShard(DIRECT)];
    const { flushedIndex = 0 } = unit ?? {};
    gateway.command(buildMessage(1));
    await node.time.settle();
    const poison = gateway.command(buildMessage(2, { text: 'poison' }));
    await node.time.settle();
    assert.equal(gateway.expectRejection(poison).reason, 'COMMIT_UNKNOWN');
    const next = gateway.command(buildMessage(3));
    const [shard, other] = [node.store.map.getShard(DIRECT), CEM];
    const elsewhere = directConversationRaw(ANA, other);
    const fine = gateway.command(buildMessage(1, { to: elsewhere, peer: other, text: 'fine' }));
    await node.time.settle();
    assert.equal(gateway.expectRejection(next).reason, 'SHARD_UNAVAILABLE');
    assert.notEqual(node.store.map.getShard(elsewhere), shard);
    assert.equal(gateway.expectCommit(fine).sequence, 1);
    await node.waitForFlush();
    assert.equal(node.fatal, undefined);
    assert.ok(unit !== undefined && unit.shard.applied > flushedIndex);
    assert.equal(unit.flushedIndex, flushedIndex, 'half an entry is never flushed');
    assert.equal((await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS))).length, 1);
  });

  it('reports no progress or rows for a shard led elsewhere, and reports missed pushes when it leads again', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([[12, BO]]);
    gateway.command(buildMessage(1));
    await node.time.advance(1000);
    const place = node.store.map.getShard(DIRECT);
    const unit = node.store.units[place];
    assert.ok(unit !== undefined);
    const syncs = node.holdSyncs();
    gateway.command(buildMessage(2));
    await node.time.settle();
    const { leaderTerm } = unit.log;
    unit.shard.onLeadershipChange(0);
    gateway.got.length = 0;
    syncs.release();
    await node.time.advance(1000);
    const countRecords = (kind: number): number =>
      gateway.got.filter((record) => record.kind === kind && record.shard === place).length;
    assert.equal(unit.machine.view(DIRECT)?.head, 2);
    assert.equal(countRecords(RECORD.progress), 0);
    await assert.rejects(node.until(node.store.reads.loadConversation(DIRECT)), {
      reason: 'NOT_LEADER',
    });
    unit.shard.onLeadershipChange(leaderTerm);
    unit.log.append([buildMessage(3)]);
    await node.time.advance(1000);
    assert.deepEqual([countRecords(RECORD.resync), countRecords(RECORD.progress)], [1, 1]);
  });

  it('reports an unknown outcome, never a rejection, if leadership is lost first (case 12)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const syncs = node.holdSyncs();
    const request = gateway.command(buildMessage(1));
    await node.time.settle();
    const unit = node.store.units[node.store.map.getShard(DIRECT)];
    assert.ok(unit !== undefined);
    unit.shard.onLeadershipChange(0);
    await node.time.settle();
    assert.equal(gateway.expectRejection(request).reason, 'COMMIT_UNKNOWN');
    await assert.rejects(unit.shard.readIndex(), { reason: 'NOT_LEADER' });
    syncs.release();
    await node.time.settle();
    // The command did commit, so the log contains it, but no second response is sent.
    assert.equal(gateway.got.filter((record) => record.request === request).length, 1);
    await node.restart();
    const again = node.connectGateway();
    const retried = again.command(buildMessage(1));
    await node.time.settle();
    assert.equal(again.expectCommit(retried).replayed, true);
  });
});
