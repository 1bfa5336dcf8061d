import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SILENT, type Logger } from '../../core/observe.ts';
import { RowView } from '../../core/row.ts';
import { ALL, DIRECT, hello } from './testing/talk.ts';
import { TestCluster } from './testing/test-cluster.ts';

const LIMITS = { shards: 4 } as const;
const HOUR_MS = 3_600_000;

/** Returns the leader of the direct conversation between Ana and Bo. */
function leaderOf(cluster: TestCluster): number {
  return cluster.leaders()[cluster.node(1).store.map.shardOf(DIRECT)] ?? 0;
}

async function say(cluster: TestCluster, from: number, count: number): Promise<void> {
  for (let number = from; number < from + count; number++) {
    const gateway = cluster.node(leaderOf(cluster)).gateway();
    const request = gateway.command(hello(number));
    await cluster.until(() => gateway.answer(request) !== undefined);
    assert.equal(gateway.committed(request).sequence, number);
  }
}

describe('clocks of several nodes', () => {
  for (const offMs of [HOUR_MS, -HOUR_MS, 700]) {
    it(`a node that is ${offMs} ms off leads no shard, is reported, and timestamps no messages for other nodes`, async () => {
      const warnings: unknown[] = [];
      const log: Logger = { ...SILENT, warn: (text, fields) => warnings.push([text, fields]) };
      const cluster = await TestCluster.started(3, { limits: LIMITS, log });
      await say(cluster, 1, 3);
      const wrong = leaderOf(cluster);
      // The clock is trusted at startup, whereas a later jump would take a minute to be accepted.
      cluster.node(wrong).time.wallOffsetMs = offMs;
      cluster.kill(wrong);
      await cluster.revive(wrong);
      await cluster.until(() => cluster.leaders().every((one) => one !== undefined));
      await cluster.advance(15_000);
      assert.ok(!cluster.leaders().includes(wrong), 'it leads');
      assert.deepEqual(warnings.filter(isOfClock), [
        [
          "this node's clock is wrong: other nodes lead its shards until it is corrected",
          { node: wrong, aheadMs: offMs },
        ],
      ]);
      await say(cluster, 4, 3);
      const { store, time } = cluster.node(leaderOf(cluster));
      const rows = await cluster.settled(store.reads.rows(DIRECT, ALL));
      const timeMs = new RowView(rows.at(-1)?.row ?? new Uint8Array(0)).timeMs;
      assert.ok(Math.abs(timeMs - time.nowMs()) < 500, `${timeMs - time.nowMs()} ms`);
      cluster.node(wrong).time.wallOffsetMs = 0;
      await cluster.advance(30_000);
      assert.ok(cluster.leaders().includes(wrong), 'it leads again');
    });
  }
});

function isOfClock(warning: unknown): boolean {
  return JSON.stringify(warning).includes('clock');
}
