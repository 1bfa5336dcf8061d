// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER, type Logger } from '../../core/monitoring/observe.ts';
import { RowView } from '../../core/commands/row.ts';
import { ALL_ROWS, DIRECT, buildMessage } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';

const LIMITS = { shards: 4 } as const;
const HOUR_MS = 3_600_000;

/** Returns the leader of the direct conversation between Ana and Bo. */
function getLeader(cluster: TestCluster): number {
  return cluster.getLeaders()[cluster.node(1).store.map.getShard(DIRECT)] ?? 0;
}

async function sendMessages(cluster: TestCluster, from: number, count: number): Promise<void> {
  for (let number = from; number < from + count; number++) {
    const gateway = cluster.node(getLeader(cluster)).connectGateway();
    const request = gateway.command(buildMessage(number));
    await cluster.until(() => gateway.findResponse(request) !== undefined);
    assert.equal(gateway.expectCommit(request).sequence, number);
  }
}

describe('clocks of several nodes', () => {
  for (const offMs of [HOUR_MS, -HOUR_MS, 700]) {
    it(`a node that is ${offMs} ms off leads no shard, is reported, and timestamps no messages for other nodes`, async () => {
      const warnings: unknown[] = [];
      const log: Logger = { ...NOOP_LOGGER, warn: (text, fields) => warnings.push([text, fields]) };
      const cluster = await TestCluster.create(3, { limits: LIMITS, log });
      await sendMessages(cluster, 1, 3);
      const wrong = getLeader(cluster);
      // The clock is trusted immediately at startup, whereas a jump at runtime would take a minute to be accepted.
      cluster.node(wrong).time.wallOffsetMs = offMs;
      cluster.kill(wrong);
      await cluster.revive(wrong);
      await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
      await cluster.advance(15_000);
      assert.ok(!cluster.getLeaders().includes(wrong), 'it leads');
      assert.deepEqual(warnings.filter(isClockWarning), [
        [
          "this node's clock is wrong: other nodes lead its shards until it is corrected",
          { node: wrong, aheadMs: offMs },
        ],
      ]);
      await sendMessages(cluster, 4, 3);
      const { store, time } = cluster.node(getLeader(cluster));
      const rows = await cluster.settle(store.reads.readRows(DIRECT, ALL_ROWS));
      const timeMs = new RowView(rows.at(-1)?.row ?? new Uint8Array(0)).timeMs;
      assert.ok(Math.abs(timeMs - time.nowMs()) < 500, `${timeMs - time.nowMs()} ms`);
      cluster.node(wrong).time.wallOffsetMs = 0;
      await cluster.advance(30_000);
      assert.ok(cluster.getLeaders().includes(wrong), 'it leads again');
    });
  }
});

function isClockWarning(warning: unknown): boolean {
  return JSON.stringify(warning).includes('clock');
}
