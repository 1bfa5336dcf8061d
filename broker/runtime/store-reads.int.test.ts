import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ByteReader } from '../../core/bytes.ts';
import { directConversationRaw, groupConversationRaw } from '../../core/ids.ts';
import { decodeReceipts } from '../../core/wire/link-payload.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import { testId, buildMarkCommand } from '../conversation/test-kit.ts';
import { SHARD_PART } from './flush/shard-meta.ts';
import {
  ALL_ROWS,
  ANA,
  BO,
  DIRECT,
  createGroup,
  buildMessage,
  getBodies,
  removeMember,
  readUnreadCount,
  sendMany,
} from './testing/test-commands.ts';
import { readHandles } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

function getStoredBytes(node: TestNode): string {
  return [...node.medium.getContents().values()]
    .map((value) => Buffer.from(value).toString('latin1'))
    .join('');
}

describe('store reads', () => {
  it('visit no shard to report the epoch once it is known', async () => {
    const { store } = await TestNode.create();
    assert.equal(store.reads.epoch, store.options.settings.epoch);
    let visits = 0;
    for (const { machine } of store.units) {
      const { settings } = machine;
      const get = (): typeof settings => {
        visits++;
        return settings;
      };
      Object.defineProperty(machine, 'settings', { get });
    }
    assert.deepEqual([store.reads.epoch, visits], [store.options.settings.epoch, 0]);
  });

  it('see a commit that preceded the request (R143, case 19)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const shard = node.store.map.getShard(DIRECT);
    for (let n = 1; n <= 5; n++) {
      const request = gateway.command(buildMessage(n));
      await node.time.settle();
      const { index, sequence } = gateway.expectCommit(request);
      const readAt = await node.until(node.store.reads.readIndex(shard));
      assert.ok(readAt >= index);
      assert.ok(node.store.reads.getAppliedIndex(shard) >= readAt);
      const view = await node.until(node.store.reads.loadConversation(DIRECT));
      assert.equal(view?.head, sequence);
    }
  });

  it('return the same unread counts and markers after a restart, flushed or not (case 43)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([
      [11, ANA],
      [12, BO],
    ]);
    sendMany(gateway, 1, 30);
    await node.time.settle();
    gateway.command(buildMarkCommand(DIRECT, BO, { read: 12 }));
    await node.time.settle();
    const receipts = gateway.getRecords(RECORD.receipts).map(({ payload }) => {
      const input = new ByteReader(payload);
      return { handles: readHandles(input), said: decodeReceipts(input) };
    });
    assert.deepEqual(
      receipts.map(({ handles, said: decoded }) => [handles, decoded.is]),
      [
        [[12], 'me'],
        [[11], 'peer'],
      ],
    );
    const [mine] = receipts;
    assert.ok(mine?.said.is === 'me');
    assert.deepEqual([mine.said.unreadCount, mine.said.readThrough, mine.said.head], [18, 12, 30]);
    await node.restart();
    assert.equal(await readUnreadCount(node, BO), 18);
    await node.waitForFlush();
    await node.restart();
    assert.equal(await readUnreadCount(node, BO), 18);
    assert.equal(await readUnreadCount(node, ANA), 0);
    const again = node.connectGateway();
    again.command(buildMarkCommand(DIRECT, BO, { read: 20 }));
    await node.time.settle();
    assert.equal(await readUnreadCount(node, BO), 10);
  });

  it('find no deleted body in the stored blocks or in any response (case 36)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1, { text: 'the-secret-one' }));
    gateway.command(buildMessage(2, { text: 'harmless' }));
    await node.waitForFlush();
    assert.ok(getStoredBytes(node).includes('the-secret-one'));
    gateway.command(
      buildMessage(3, { bodyKind: BODY_KIND.edit, target: 1, text: 'the-secret-edit', flags: 0 }),
    );
    await node.waitForFlush();
    assert.ok(getStoredBytes(node).includes('the-secret-edit'));
    const gone = gateway.command(
      buildMessage(4, { bodyKind: BODY_KIND.delete, target: 1, text: '' }),
    );
    await node.time.settle();
    assert.equal(gateway.expectCommit(gone).sequence, 4);
    const check = async (): Promise<void> => {
      const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
      assert.deepEqual(getBodies(rows), ['', 'harmless', '', '']);
      assert.ok(new RowView(rows[0]?.row ?? new Uint8Array(0)).has(ROW_FLAG.redacted));
      assert.ok(decodeOverlay(rows[0]?.overlay ?? new Uint8Array(0)).deleted);
      const changed = await node.until(
        node.store.reads.changed(DIRECT, { above: 2, through: 4, limit: 10, bytesMax: 1000 }),
      );
      assert.deepEqual(
        changed.rows.map(({ sequence }) => sequence),
        [1],
      );
      assert.deepEqual([changed.through, changed.isWhole], [4, true]);
    };
    await node.time.settle();
    await node.waitForFlush();
    await check();
    assert.ok(!getStoredBytes(node).includes('the-secret'));
    assert.ok(getStoredBytes(node).includes('harmless'));
    await node.restart();
    await check();
    // Old files still contain the text, which is recorded by a marker stored with the state.
    const lists = [...node.medium.getContents().keys()].filter(
      (key) => key.startsWith('s') && key.endsWith(String.fromCodePoint(SHARD_PART.erased)),
    );
    assert.equal(lists.length, 1);
  });

  it('see an edit immediately, after a flush and after a restart', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    sendMany(gateway, 1, 10);
    await node.waitForFlush();
    gateway.command(buildMessage(11, { bodyKind: BODY_KIND.edit, target: 4, text: 'edited' }));
    for (const settle of [
      () => node.time.settle(),
      () => node.waitForFlush(),
      () => node.restart(),
    ]) {
      await settle();
      const rows = await node.until(
        node.store.reads.readRows(DIRECT, { ...ALL_ROWS, from: 3, through: 5 }),
      );
      const changed = rows.map(({ overlay }) => Buffer.from(overlay).includes('edited'));
      assert.deepEqual(changed, [false, true, false]);
    }
  });

  it('list the conversations changed after an index, from memory and after a restart', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const shard = node.store.map.getShard(DIRECT);
    const others = Array.from({ length: 400 }, (_, i) => testId(1000 + i))
      .map((user) => ({ user, to: directConversationRaw(ANA, user) }))
      .filter(({ to }) => node.store.map.getShard(to) === shard);
    for (const { user, to } of others) gateway.command(buildMessage(1, { to, peer: user }));
    gateway.command(buildMessage(1));
    await node.time.settle();
    const since = node.store.reads.getAppliedIndex(shard);
    const changedOf = others[3];
    assert.ok(changedOf !== undefined);
    gateway.command(buildMessage(2, { to: changedOf.to, peer: changedOf.user }));
    gateway.command(buildMarkCommand(DIRECT, BO, { read: 1 }));
    await node.time.settle();
    const ids = new Uint8Array([...others.flatMap(({ to }) => [...to]), ...DIRECT]);
    const countChanges = async (sinceIndex: number): Promise<number> => {
      const question = { shard, sinceIndex, conversations: ids, user: ANA };
      const answer = await node.until(node.store.reads.findChangedConversations(question));
      assert.equal(answer.changed.length / 16, answer.timesMs.length);
      assert.ok(answer.timesMs.every((timeMs) => timeMs > 1_600_000_000_000));
      assert.ok(answer.askedAtIndex >= since + 2);
      return answer.changed.length / 16;
    };
    for (const restart of [false, true, true]) {
      if (restart) {
        await node.waitForFlush();
        await node.restart();
      }
      assert.equal(await countChanges(since), 2);
      assert.equal(await countChanges(0), others.length + 1);
      assert.equal(await countChanges(node.store.reads.getAppliedIndex(shard)), 0);
    }
  });

  it('return the same pages of rows from the tail, blocks and merged blocks (R162)', async () => {
    const node = await TestNode.create({ limits: { hotTailBytesMax: 1, flushIntervalMs: 100 } });
    const gateway = node.connectGateway();
    const expected: string[] = [];
    for (let i = 1; i <= 90; i++) {
      gateway.command(buildMessage(i));
      expected.push(`hello ${i}`);
      // Each message is flushed separately, so there are as many blocks as rows.
      await node.time.advance(170);
    }
    const readAll = async (): Promise<void> => {
      const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
      assert.deepEqual(getBodies(rows), expected);
      const page = await node.until(
        node.store.reads.readRows(DIRECT, { from: 1, through: 60, limit: 50, newest: true }),
      );
      assert.deepEqual(getBodies(page), expected.slice(10, 60));
      const at = new RowView(rows[41]?.row ?? new Uint8Array(0)).timeMs;
      assert.equal(await node.until(node.store.reads.findSequenceAt(DIRECT, at)), 42);
    };
    await readAll();
    assert.ok((node.store.blockReads?.blocksRead ?? 0) >= 80);
    gateway.command(buildMessage(91));
    expected.push('hello 91');
    await node.time.advance(600);
    assert.ok((node.store.flusher?.merges ?? 0) > 50);
    await node.restart();
    await readAll();
    assert.ok((node.store.blockReads?.blocksRead ?? 100) < 40);
  });

  it('find rows in the right 30-day bucket when one flush spans two buckets (R162)', async () => {
    const limits = { hotTailBytesMax: 1, flushIntervalMs: 3_600_000 };
    const node = await TestNode.create({ limits });
    const gateway = node.connectGateway();
    sendMany(gateway, 1, 3);
    await node.time.settle();
    const monthMs = 31 * 24 * 3_600_000;
    node.time.wallOffsetMs = monthMs;
    // A wall clock jump is accepted after a minute.
    for (let n = 4; n <= 12; n++) {
      gateway.command(buildMessage(n));
      await node.time.advance(10_000);
    }
    assert.equal(node.store.flusher?.flushes, 0);
    await node.stop();
    await node.restart();
    const view = await node.until(node.store.reads.loadConversation(DIRECT));
    assert.equal(view?.buckets.length, 2);
    const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
    assert.deepEqual(
      getBodies(rows),
      Array.from({ length: 12 }, (_, i) => `hello ${i + 1}`),
    );
    const times = rows.map(({ row }) => new RowView(row).timeMs);
    assert.ok((times.at(-1) ?? 0) - (times[0] ?? 0) > monthMs);
  });

  it('reject a list request instead of omitting data committed before the request (R143)', async () => {
    const node = await TestNode.create();
    const requestId = testId(1, 6);
    const conversation = groupConversationRaw(ANA, requestId);
    node.connectGateway().command(createGroup(requestId, [BO]));
    await node.waitForFlush();
    await node.restart();
    await node.until(node.store.reads.loadConversation(conversation));
    const release = node.holdState();
    const gateway = node.connectGateway();
    const request = gateway.command(removeMember(conversation, BO));
    await node.time.settle();
    assert.ok(gateway.expectCommit(request).sequence > 0);
    const listed = node.store.reads.waitForDelivery(BO);
    const refused = assert.rejects(listed, { reason: 'SHARD_UNAVAILABLE' });
    await node.time.advance(3000);
    await refused;
    release();
    await node.until(node.store.reads.waitForDelivery(BO));
    const directory = await node.until(node.store.reads.loadDirectory(BO));
    assert.equal(directory?.open().length, 0);
  });
});
