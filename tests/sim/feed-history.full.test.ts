// @covers broker/fanout/feed
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, encodeUuid, getSlot } from '../../core/ids.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { createCaseSwarm } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { Simulation } from './simulation.ts';

const SHARDS = 1024;
const MESSAGES = 400;

describe('a cluster with many shards', () => {
  it('drains a busy leader without resyncing gateways that have had no recent progress report', async () => {
    const swarm = createCaseSwarm({ seed: TEST_SEED, nodes: 5, shards: SHARDS, trace: undefined });
    const limits = { ...swarm.node.limits, tickMs: 200, flushIntervalMs: 60_000 };
    const connection = { ...swarm.node.connection, rateLimits: 'off' as const };
    const node = { ...swarm.node, limits, connection };
    const world = new Simulation({ ...swarm, users: 0, node });
    const { time, cluster, gateways } = world;
    const advance = (ms: number) => time.runUntil(time.nowMs + ms);
    const connect = (gateway: number) => {
      const device = new ScaleDevice(world, gateways[gateway] ?? assert.fail(), 'user');
      device.connect('list');
      return device;
    };
    const countResyncs = () => gateways.reduce((sum, { counters }) => sum + counters.resyncs, 0);
    world.start();
    await time.runUntil(60_000, () => cluster.isUp);
    await advance(2000);
    const [writer, reader] = [connect(0), connect(0)];
    for (let i = 0; i < 68; i++) connect(1 + (i % (gateways.length - 1)));
    await advance(1000);

    const shard = getSlot(directConversationRaw(writer.account.user, reader.account.user)) % SHARDS;
    const leader = cluster.getLeader(shard)?.store ?? assert.fail();
    // With hundreds of Links, each one receives a report only every few seconds.
    leader.gateways.reportProgress = () => undefined;
    for (let i = 0; i < MESSAGES; i++) {
      writer.send(`direct:${reader.account.userId}`, encodeUuid(world.random.uuid()), 'hello');
      await advance(2);
    }
    const before = countResyncs();
    leader.drain(true);
    const hasMoved = () => (cluster.getLeader(shard)?.store ?? leader) !== leader;
    await time.runUntil(time.nowMs + 60_000, hasMoved);
    await advance(1000);
    assert.ok(hasMoved());
    assert.deepEqual([countResyncs() - before, reader.rows, world.violations], [0, MESSAGES, []]);
  });
});
