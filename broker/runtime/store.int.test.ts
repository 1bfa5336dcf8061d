import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { text } from '../../core/bytes.ts';
import { directConversationRaw, groupConversationRaw } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { PREFIX, prefixRange } from '../../storage-engine/keys.ts';
import { MemoryStateStore } from '../../storage-engine/memory-state-store.ts';
import { decodeSparse, SPARSE } from '../../storage-engine/sparse.ts';
import { testId, buildMarkCommand } from '../conversation/test-kit.ts';
import {
  ALL_ROWS,
  ANA,
  BO,
  DIRECT,
  createGroup,
  buildMessage,
  readUnreadCount,
  sendMany,
} from './testing/test-commands.ts';
import { decodeRowRecord } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

function byNumber(a: number, b: number): number {
  return a - b;
}

describe('a single-node store', () => {
  it('creates the direct conversation on the first message, commits it as sequence 1 and delivers it to both users (R001, R140)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([
      [11, ANA],
      [12, BO],
    ]);
    const request = gateway.command(buildMessage(1));
    await node.time.settle();
    const commit = gateway.expectCommit(request);
    assert.equal(commit.sequence, 1);
    assert.equal(commit.queued, 0);
    const [row] = gateway.getRecords(RECORD.row);
    assert.ok(row !== undefined);
    const { handles, row: bytes } = decodeRowRecord(row);
    assert.deepEqual(handles.toSorted(byNumber), [11, 12]);
    assert.equal(text(new RowView(bytes).body), 'hello 1');
    const kinds = gateway.got.map(({ kind }) => kind);
    const notified = gateway.getRecords(RECORD.conversation).map(({ handle }) => handle);
    assert.deepEqual(notified.toSorted(byNumber), [11, 12]);
    assert.ok(kinds.lastIndexOf(RECORD.conversation) < kinds.indexOf(RECORD.row));
  });

  it('immediately rejects a command that arrives before recovery has finished', async () => {
    const node = new TestNode();
    const gateway = node.connectGateway();
    const request = gateway.command(buildMessage(1));
    await node.time.settle();
    assert.equal(gateway.expectRejection(request).reason, 'SHARD_UNAVAILABLE');
  });

  it('puts concurrent first messages from two users in one conversation with one order (R139, case 1)', async () => {
    const node = await TestNode.create();
    const a = node.connectGateway();
    const b = node.connectGateway();
    const fromAna = a.command(buildMessage(1));
    const fromBo = b.command(
      buildMessage(1, {
        from: BO,
        peer: ANA,
        outbox: testId(2, 7),
        clientMessageId: testId(77, 9),
      }),
    );
    await node.time.settle();
    assert.deepEqual(
      [a.expectCommit(fromAna).sequence, b.expectCommit(fromBo).sequence].toSorted(byNumber),
      [1, 2],
    );
  });

  it('preserves command order while a conversation is loading (R139, R141)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    sendMany(gateway, 1, 3);
    await node.waitForFlush();
    await node.restart();
    const cold = node.connectGateway();
    // Nothing is in memory yet, so all of these commands have to wait for the state to load.
    const requests = [
      cold.command(buildMessage(4)),
      cold.command(buildMessage(5, { bodyKind: BODY_KIND.edit, target: 2, text: 'edited' })),
      cold.command(buildMessage(6)),
      cold.command(buildMarkCommand(DIRECT, BO, { read: 3 })),
      cold.command(buildMessage(7)),
    ];
    await node.time.settle();
    assert.deepEqual(
      [0, 1, 2, 4].map((i) => cold.expectCommit(requests[i] ?? 0).sequence),
      [4, 5, 6, 7],
    );
    assert.equal(await readUnreadCount(node, BO), 3);
  });

  it('never decreases stamps, whatever the clock does, even across a restart', async () => {
    const node = await TestNode.create();
    const times: number[] = [];
    let peers = 0;
    const day = 24 * 3_600_000;
    for (const jump of [0, 31 * day, -day / 24, 0, 60 * day, 0]) {
      node.time.wallOffsetMs = jump;
      await node.restart();
      // Use a new conversation each time. In an existing one, the previous message's timestamp would already stop time
      // from going backwards.
      const peer = testId(50 + ++peers);
      const gateway = node.connectGateway();
      const to = directConversationRaw(ANA, peer);
      const request = gateway.command(buildMessage(1, { to, peer }));
      await node.time.advance(20);
      times.push(gateway.expectCommit(request).timeMs);
      // Some timestamps are in the stored state and others are in the log.
      if (peers % 2 === 0) await node.waitForFlush();
    }
    assert.deepEqual(times, times.toSorted(byNumber));
  });

  it('batches commands that arrive during a slow sync into one frame', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const made = gateway.command(buildMessage(1));
    await node.time.settle();
    const syncs = node.holdSyncs();
    const first = gateway.command(buildMessage(2));
    await node.time.settle();
    const { frames } = node.store.loop;
    const rest = [];
    for (let i = 3; i <= 30; i++) {
      rest.push(gateway.command(buildMessage(i)));
      await node.time.settle();
    }
    assert.equal(node.store.loop.frames, frames);
    syncs.release();
    await node.time.settle();
    assert.equal(node.store.loop.frames, frames + 1);
    assert.deepEqual(
      [made, first, ...rest].map((request) => gateway.expectCommit(request).sequence),
      Array.from({ length: 30 }, (_, i) => i + 1),
    );
  });

  it('delivers joins to the account logs, including those in flight during a crash', async () => {
    const node = await TestNode.create();
    const members = Array.from({ length: 40 }, (_, i) => testId(100 + i));
    for (let round = 0; round < 4; round++) {
      const gateway = node.connectGateway();
      const made = Array.from({ length: 5 }, (_, i) => testId(round * 10 + i, 6));
      for (const requestId of made) gateway.command(createGroup(requestId, members));
      if (round === 0) await node.time.settle();
      else for (let turn = 0; turn < round * 2; turn++) await new Promise(setImmediate);
      if (round === 2) await node.time.advance(1100);
      // An acknowledged command is durable, even if it has not reached its members' account logs yet.
      const known = made.filter((_, i) => gateway.findResponse(i + 1)?.kind === RECORD.commit);
      await node.restart();
      await node.time.advance(300);
      for (const user of [ANA, ...members]) {
        const directory = await node.until(node.store.reads.loadDirectory(user));
        const open = Buffer.from(directory?.open() ?? []).toString('hex');
        for (const requestId of known) {
          const id = Buffer.from(groupConversationRaw(ANA, requestId)).toString('hex');
          assert.ok(open.includes(id), `round ${round}`);
        }
      }
    }
  });

  it('answers in-flight commands and flushes on a clean stop, so the next start replays nothing', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const requests = sendMany(gateway, 1, 10);
    await new Promise(setImmediate);
    await node.time.settle();
    await node.stop();
    for (const request of requests) assert.ok(gateway.expectCommit(request).sequence > 0);
    assert.ok(gateway.isClosed);
    await node.restart();
    const unit = node.store.units[node.store.map.getShard(DIRECT)];
    assert.ok(unit !== undefined && unit.flushedIndex >= 10);
    const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
    assert.equal(rows.length, 10);
  });

  it('stores conversation and account state with sparse encoding', async () => {
    const node = await TestNode.create();
    sendMany(node.connectGateway(), 1, 10);
    await node.time.settle();
    await node.waitForFlush();
    await node.stop();
    const state = new MemoryStateStore({ medium: node.medium });
    await state.open();
    for (const prefix of [PREFIX.header, PREFIX.account]) {
      const entries = await state.range(prefixRange(Uint8Array.of(prefix)));
      assert.ok(entries.length > 0);
      for (const { value } of entries) {
        assert.equal(value[0], SPARSE);
        assert.ok(value.length < decodeSparse(value).length);
      }
    }
  });
});
