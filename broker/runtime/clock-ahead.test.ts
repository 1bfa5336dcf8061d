import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { RowView } from '../../core/commands/row.ts';
import { ALL_ROWS, ANA, BO, DIRECT, buildMessage } from './testing/test-commands.ts';
import type { TestGateway } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

const HOUR_MS = 3_600_000;
const DAY_MS: number = 24 * HOUR_MS;

/** Creates a node whose clock was ahead when the first messages were written. Those messages may or may not have been flushed. */
async function setUpSkewedNode(aheadMs: number): Promise<{
  readonly node: TestNode;
  send(from: number, count: number): Promise<void>;
  times(): Promise<number[]>;
}> {
  const node = new TestNode();
  await node.start();
  let gateway: TestGateway;
  const send = async (from: number, count: number): Promise<void> => {
    for (let i = from; i < from + count; i++) {
      const request = gateway.command(buildMessage(i));
      await node.time.advance(30);
      assert.equal(gateway.expectCommit(request).sequence, i);
    }
  };
  const begin = async (offsetMs: number): Promise<void> => {
    node.time.wallOffsetMs = offsetMs;
    await node.restart();
    gateway = node.connectGateway();
    gateway.addRoutes([
      [11, ANA],
      [12, BO],
    ]);
  };
  await begin(0);
  await send(1, 3);
  await node.waitForFlush();
  await begin(aheadMs);
  await send(4, 3);
  await node.waitForFlush();
  await send(7, 1);
  await begin(0);
  const times = async (): Promise<number[]> => {
    const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
    return rows.map(({ row }) => new RowView(row).timeMs);
  };
  return { node, send, times };
}

describe('a server whose clock ran ahead', () => {
  it('stamps new messages with the current time again after a minute', async () => {
    const { node, send, times } = await setUpSkewedNode(2 * HOUR_MS);
    await node.time.advance(61_000);
    const beforeMs = node.time.nowMs();
    await send(8, 3);
    const late = (await times()).slice(7);
    assert.deepEqual(
      late,
      late.toSorted((a, b) => a - b),
    );
    for (const timeMs of late) assert.ok(timeMs >= beforeMs && timeMs <= node.time.nowMs());
  });

  it('serves all rows even when one month’s rows come both before and after another month’s', async () => {
    const { node, send, times } = await setUpSkewedNode(45 * DAY_MS);
    await node.time.advance(61_000);
    for (let i = 0; i < 12; i++) {
      await send(8 + i, 1);
      await node.waitForFlush();
    }
    await node.restart();
    // There are many small blocks, and the first read triggers a merge.
    for (let reads = 0; reads < 3; reads++) {
      const read = await times();
      assert.equal(read.length, 19);
      assert.deepEqual(
        read.map((timeMs) => timeMs > node.time.nowMs()),
        read.map((_, i) => i >= 3 && i < 7),
      );
      await node.waitForFlush();
      await node.restart();
    }
    const at = node.store.reads.findSequenceAt(DIRECT, node.time.nowMs());
    assert.equal(await node.until(at), 19);
  });
});
