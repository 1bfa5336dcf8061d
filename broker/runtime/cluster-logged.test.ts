import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BODY_KIND } from '../../core/commands/row.ts';
import type { LogPage } from './journal/log-page.ts';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { DIRECT } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';

describe('a reader of a shard’s log', () => {
  it('resumes at the exact position, regardless of the current leader or when each replica was flushed', async () => {
    const cluster = await TestCluster.create(3, { limits: { shards: 4 } });
    const found: number[] = [];
    let position = { after: 0, epoch: 0 };
    const poll = async (): Promise<void> => {
      const { reads } = cluster.node(getDirectLeader(cluster)).store;
      const filter = { kinds: 1 << BODY_KIND.message, marks: false };
      let page: LogPage | undefined;
      void reads.readLog(reads.getShard(DIRECT), { ...filter, ...position }).then((read) => {
        page = read;
      });
      await cluster.until(() => page !== undefined);
      assert.ok(page !== undefined);
      found.push(...page.rows.map(({ sequence }) => sequence));
      position = { after: page.through, epoch: reads.epoch };
    };
    await sendMessages(cluster, 1, 7);
    await poll();
    for (let turn = 0; turn < 4; turn++) {
      await sendMessages(cluster, 8 + turn * 10, 4);
      await poll();
      await sendMessages(cluster, 12 + turn * 10, 6);
      // Each replica has its own flush cycle, and only some of the cycles complete within this delay.
      await cluster.advance(300 + turn * 350);
      const killed = getDirectLeader(cluster);
      cluster.kill(killed);
      await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
      await poll();
      await cluster.revive(killed);
    }
    assert.deepEqual(
      found,
      Array.from({ length: 47 }, (_, i) => i + 1),
    );
  });
});
