// @requires linux
// @no-rerun
// @covers storage-engine/log-engines broker/runtime/log
/** Three nodes on PostgreSQL with a synchronous standby. Nodes and database servers are killed while users send messages. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { EngineCluster } from './engine-cluster.ts';
import { PostgresUnderTest, buildUrl } from './postgres-under-test.ts';

describe('three nodes with their logs in PostgreSQL', () => {
  const nodes = new EngineCluster();
  let servers: PostgresUnderTest[] = [];
  before(async () => {
    servers = await PostgresUnderTest.createPair();
    await nodes.start(buildUrl(servers));
  });
  after(async () => {
    await nodes.remove();
    await Promise.all(servers.map((server) => server.remove()));
  });

  /** Returns the total number of records ever appended to the primary. */
  async function appended(): Promise<number> {
    const rows = await servers[0]?.query('select sum(last)::int as records from parley_log.heads');
    return Number(rows?.[0]?.['records']);
  }

  it('deliver each message once and in order while nodes are killed, are frozen or lose their disks (R016)', async () => {
    const { cluster } = nodes;
    const [first, second, third] = cluster.nodes;
    assert.ok(first && second && third);
    const before = await appended();
    const faults: Parameters<typeof nodes.assertSurvives>[0] = [
      async () => {
        await cluster.kill(first);
        await cluster.waitForRestart(first);
      },
      // When the node resumes, it believes that it still owns shards that other nodes have since claimed.
      async (goesOn) => {
        process.kill(second.pid, 'SIGSTOP');
        try {
          await goesOn();
        } finally {
          process.kill(second.pid, 'SIGCONT');
        }
      },
      async () => {
        await cluster.kill(third);
        cluster.wipeDisk(third);
        await cluster.waitForRestart(third);
      },
      async () => {
        const killed = cluster.nodes;
        await Promise.all(killed.map((node) => cluster.kill(node)));
        await Promise.all(killed.map((node) => cluster.waitForRestart(node)));
      },
    ];
    await nodes.assertSurvives(IS_SOAK ? faults : faults.slice(1, 3));
    assert.ok((await appended()) > before + 100, 'the messages went through the engine');
  });

  it('lose no acknowledged message when the primary is killed and its standby is promoted', async () => {
    const failOver = async (): Promise<void> => {
      const [primary, standby] = servers;
      assert.ok(primary && standby);
      await primary.kill();
      await standby.promote();
      await primary.follow(standby);
      servers = [standby, primary];
    };
    const before = await appended();
    await nodes.assertSurvives(IS_SOAK ? [failOver, failOver] : [failOver]);
    assert.ok((await appended()) > before + 50, 'the messages went through the engine');
  });
});
