import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { testId } from '../conversation/test-kit.ts';
import { ShardMap } from '../placement/shard-map.ts';
import {
  PENDING_LOADS_MAX,
  StoreReads,
  STORED_READS_MAX,
  type StoreReadsDependencies,
} from './store-reads.ts';
import {
  ALL_ROWS,
  ANA,
  DIRECT,
  buildMessage,
  getBodies,
  sendMany,
} from './testing/test-commands.ts';
import { TestNode } from './testing/test-node.ts';

describe('an overloaded store', () => {
  it('rejects commands with a retry time before proposing them when too many are in flight', async () => {
    const node = await TestNode.create({ limits: { uncommittedShardBytesMax: 8192 } });
    const gateway = node.connectGateway();
    const syncs = node.holdSyncs();
    const requests = sendMany(gateway, 1, 30);
    await node.time.settle();
    const refused = requests.filter((request) => gateway.findResponse(request) !== undefined);
    assert.ok(refused.length > 0 && refused.length < 30);
    for (const request of refused) {
      const error = gateway.expectRejection(request);
      assert.equal(error.reason, 'OVERLOADED');
      assert.ok((error.retryAfterMs ?? 0) > 0);
    }
    syncs.release();
    await node.time.settle();
    assert.equal(node.store.budget.bytes, 0);
    const accepted = requests.length - refused.length;
    const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
    assert.equal(rows.length, accepted);
    const retried = sendMany(gateway, accepted + 1, 5);
    await node.time.settle();
    for (const request of retried) assert.ok(gateway.expectCommit(request).sequence > 0);
  });

  it('starts the in-memory log at the point where the state is durable', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 50);
    await node.waitForFlush();
    const unit = node.store.units[node.store.map.getShard(DIRECT)];
    assert.ok(unit !== undefined && unit.flushedIndex > 50);
    assert.equal(unit.log.status.first, unit.flushedIndex + 1);
  });

  it('applies backpressure to senders instead of using more memory when the state store lags', async () => {
    const node = await TestNode.create({ limits: { flushBytesMax: 4096 } });
    const gateway = node.connectGateway();
    const first = sendMany(gateway, 1, 30);
    await node.time.settle();
    const release = node.holdState();
    await node.time.advance(2000);
    const requests: number[] = [];
    for (let round = 0; round < 60; round++) {
      requests.push(...sendMany(gateway, 31 + round * 10, 10));
      await node.time.settle();
    }
    assert.ok(node.store.hotTail.unflushedBytes < 3 * 4096);
    const last = gateway.expectRejection(requests.at(-1) ?? 0);
    assert.equal(last.reason, 'OVERLOADED');
    const accepted = requests.filter(
      (request) => gateway.findResponse(request)?.kind === RECORD.commit,
    );
    assert.ok(accepted.length > 50 && accepted.length < requests.length);
    release();
    await node.time.advance(2000);
    const head = first.length + accepted.length;
    const again = sendMany(gateway, head + 1, 5);
    await node.time.settle();
    assert.equal(gateway.expectCommit(again.at(-1) ?? 0).sequence, head + 5);
  });

  it('rejects disk reads beyond a limit during a burst, but still accepts commands', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 5);
    await node.waitForFlush();
    await node.restart();
    await node.until(node.store.reads.loadConversation(DIRECT));
    const release = node.holdState();
    const reads = Array.from({ length: STORED_READS_MAX + 10 }, () =>
      node.store.reads.readRows(DIRECT, ALL_ROWS).then(
        (rows) => rows.length,
        (error: unknown) => error,
      ),
    );
    const edit = buildMessage(6, { bodyKind: BODY_KIND.edit, target: 1, text: 'again', flags: 0 });
    const gateway = node.connectGateway();
    const request = gateway.command(edit);
    await node.time.settle();
    release();
    const ends = await node.until(Promise.all(reads));
    const refused = ends.filter((end) => end instanceof ParleyError);
    assert.equal(refused.length, 10);
    assert.ok(
      refused.every((error) => error.reason === 'OVERLOADED' && error.retryAfterMs === 500),
    );
    assert.equal(ends.filter((end) => end === 5).length, STORED_READS_MAX);
    assert.equal(node.store.budget.refused.queries, 10);
    assert.equal(gateway.expectCommit(request).sequence, 6);
    assert.equal((await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS))).length, 6);
  });

  it('rejects a read that needs a load while too many loads are queued', async () => {
    const rejections: string[] = [];
    const parts = {
      map: new ShardMap(1),
      shards: [{ machine: { isResident: () => false } }],
      residency: { waiting: PENDING_LOADS_MAX },
      budget: { countRejection: (kind: string) => rejections.push(kind) },
    };
    const reads = new StoreReads(parts as unknown as StoreReadsDependencies);
    await assert.rejects(reads.loadConversation(DIRECT), { reason: 'OVERLOADED' });
    assert.deepEqual(rejections, ['queries']);
  });

  it('slows down but loses nothing when memory is low', async () => {
    const limits = { residentBytesMax: 1, hotTailBytesMax: 1, blockCacheBytesMax: 1 };
    const node = await TestNode.create({ limits });
    const gateway = node.connectGateway();
    const peers = Array.from({ length: 30 }, (_, i) => testId(500 + i));
    for (let round = 1; round <= 4; round++) {
      const requests = peers.map((peer) =>
        gateway.command(buildMessage(round, { to: directConversationRaw(ANA, peer), peer })),
      );
      await node.waitForFlush();
      for (const request of requests) assert.equal(gateway.expectCommit(request).sequence, round);
    }
    assert.ok((node.store.residency?.evictions ?? 0) > 30);
    for (const peer of peers) {
      const to = directConversationRaw(ANA, peer);
      const rows = await node.until(node.store.reads.readRows(to, ALL_ROWS));
      assert.deepEqual(getBodies(rows), ['hello 1', 'hello 2', 'hello 3', 'hello 4']);
    }
  });

  it('loads each conversation once, not once per entry, when starting with little memory', async () => {
    const node = await TestNode.create({ limits: { shards: 1, residentBytesMax: 4096 } });
    const gateway = node.connectGateway();
    const peers = Array.from({ length: 100 }, (_, i) => testId(500 + i));
    const toAll = (clientSeq: number, more: Parameters<typeof buildMessage>[1] = {}): void => {
      for (const peer of peers)
        gateway.command(
          buildMessage(clientSeq, { to: directConversationRaw(ANA, peer), peer, ...more }),
        );
    };
    toAll(1);
    await node.waitForFlush();
    await node.waitForFlush();
    // Each edit must load its conversation and then the message.
    toAll(2, { bodyKind: BODY_KIND.edit, target: 1, text: 'again', flags: 0 });
    await node.time.advance(200);
    await node.restart();
    await node.waitForFlush();
    const loads = node.store.residency?.loads ?? 0;
    assert.ok(loads >= peers.length && loads < peers.length * 1.5, `${loads} loads`);
  });
});
